/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/pacemaker_state.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <libxml/xpath.h>
#include <string.h>

#define NODE "/pacemaker-result/nodes/node[@name='%s']"
#define RESOURCE "/pacemaker-result/resources//resource[@id='%s']"

/* The string value of an XPath expression; NULL if it is empty. The caller frees it. */
RF_PRINTF(2, 0) static char *evaluate(xmlDoc *document, const char *format, va_list arguments)
{
    rf_autofree char *expression = rf_format_list(format, arguments);
    xmlXPathContext *context = document ? xmlXPathNewContext(document) : NULL;
    xmlXPathObject *result = context ? xmlXPathEvalExpression((const xmlChar *)expression, context) : NULL;
    rf_autofree char *text = result ? (char *)xmlXPathCastToString(result) : NULL;
    xmlXPathFreeObject(result);
    xmlXPathFreeContext(context);
    return text && *text ? RF_STEAL(text) : NULL;
}

RF_PRINTF(2, 3) static char *value(xmlDoc *document, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *text = evaluate(document, format, arguments);
    va_end(arguments);
    return text;
}

/* For an expression that yields a boolean. */
RF_PRINTF(2, 3) static bool holds(xmlDoc *document, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    rf_autofree char *text = evaluate(document, format, arguments);
    va_end(arguments);
    return text && strcmp(text, "true") == 0;
}

static xmlDoc *ask(rf_runner *runner, const char *const *argv, rf_error **err)
{
    rf_autofree char *text = NULL;
    return rf_run_output(runner, argv, &text, err) < 0 ? NULL : rf_xml_parse(argv[0], text, err);
}

int rf_pacemaker_read(rf_runner *runner, struct rf_pacemaker *pacemaker, rf_error **err)
{
    rf_pacemaker_clear(pacemaker);
    pacemaker->config = ask(runner, RF_ARGV("cibadmin", "--query", "--scope", "configuration"), err);
    if (pacemaker->config)
        pacemaker->status = ask(runner, RF_ARGV("crm_mon", "--output-as=xml", "--inactive", "--fence-history=0"), err);
    return pacemaker->status ? 0 : rf_wrap(err, "cannot query Pacemaker");
}

void rf_pacemaker_clear(struct rf_pacemaker *pacemaker)
{
    xmlFreeDoc(RF_STEAL(pacemaker->status));
    xmlFreeDoc(RF_STEAL(pacemaker->config));
}

bool rf_pacemaker_quorate(const struct rf_pacemaker *pacemaker)
{
    return holds(pacemaker->status, "/pacemaker-result/summary/current_dc/@with_quorum='true'");
}

bool rf_pacemaker_fences(const struct rf_pacemaker *pacemaker)
{
    return holds(pacemaker->config, "//crm_config//nvpair[@name='stonith-enabled']/@value='true' and "
                                    "//crm_config//nvpair[@name='have-watchdog']/@value='true' and "
                                    "//crm_config//nvpair[@name='stonith-watchdog-timeout']/@value>0");
}

unsigned rf_pacemaker_fencing_wait(const struct rf_pacemaker *pacemaker)
{
    rf_autofree char *text = value(pacemaker->config, "//crm_config//nvpair[@name='stonith-watchdog-timeout']/@value");
    return text ? (unsigned)strtoul(text, NULL, 10) : 0;
}

bool rf_pacemaker_online(const struct rf_pacemaker *pacemaker, const char *node)
{
    return holds(pacemaker->status,
                 "boolean(" NODE "[@online='true' and @unclean='false' and @pending='false' and @standby='false' and "
                 "@shutdown='false' and @maintenance='false'])",
                 node);
}

bool rf_pacemaker_down(const struct rf_pacemaker *pacemaker, const char *node)
{
    return holds(pacemaker->status, "not(" NODE "[@online='true' or @unclean='true' or @pending='true'])", node);
}

bool rf_pacemaker_has(const struct rf_pacemaker *pacemaker, const char *id)
{
    return holds(pacemaker->config, "boolean(//*[@id='%s'])", id);
}

bool rf_pacemaker_contains(const struct rf_pacemaker *pacemaker, const xmlDoc *fragment)
{
    return pacemaker->config && rf_xml_contains(rf_xml_root(pacemaker->config), rf_xml_root(fragment));
}

char *rf_pacemaker_location(const struct rf_pacemaker *pacemaker, const char *id)
{
    return value(pacemaker->status, RESOURCE "[@role='Started' and @failed='false']/node/@name", id);
}

bool rf_pacemaker_promoted(const struct rf_pacemaker *pacemaker, const char *volume, const char *node)
{
    return holds(pacemaker->status, "//resource[@id='" RF_CIB_DRBD "'][@role='Promoted']/node/@name='%s'", volume,
                 node);
}

char *rf_pacemaker_fence_owner(const struct rf_pacemaker *pacemaker, const char *volume)
{
    return value(pacemaker->config, "//rsc_location[@id='" RF_CIB_FENCE "']//expression/@value", volume);
}

bool rf_pacemaker_unmanaged(const struct rf_pacemaker *pacemaker, const char *volume)
{
    return holds(pacemaker->status, "//resource[@id='" RF_CIB_GUEST "' or @id='" RF_CIB_DRBD "']/@managed='false'",
                 volume, volume);
}

bool rf_pacemaker_moving(const struct rf_pacemaker *pacemaker, const char *volume)
{
    return holds(pacemaker->config,
                 "//clone[@id='" RF_CIB_DISK "']//nvpair[@name='promoted-max']/@value>1 or "
                 "//rsc_location[@id='" RF_CIB_PIN "'] or "
                 "//primitive[@id='" RF_CIB_GUEST "']//nvpair[@name='" RF_CIB_MOVING "']/@value='true'",
                 volume, volume, volume);
}

bool rf_pacemaker_failed_on(const struct rf_pacemaker *pacemaker, const char *volume, const char *node)
{
    return holds(pacemaker->status,
                 "boolean(//node_history/node[@name='%s']/resource_history[contains(@id,'%s')]"
                 "[@fail-count='INFINITY' or @fail-count>=@migration-threshold])",
                 node, volume);
}

bool rf_pacemaker_eligible(const struct rf_pacemaker *pacemaker, const char *volume, const char *node)
{
    return holds(pacemaker->status,
                 "//node_attributes/node[@name='%s']/attribute[@name='master-" RF_CIB_DRBD "']/@value>0", node,
                 volume) &&
           !rf_pacemaker_failed_on(pacemaker, volume, node);
}

bool rf_pacemaker_fencer_ready(rf_runner *runner)
{
    rf_autofree char *devices = NULL;
    return rf_run_output(runner, RF_ARGV("stonith_admin", "--list-registered"), &devices, NULL) == 0 &&
           strstr(devices, "watchdog");
}

bool rf_pacemaker_active(const struct rf_pacemaker *pacemaker, const char *id)
{
    return holds(pacemaker->status, "(" RESOURCE "|//clone[@id='%s']/resource)/@active='true'", id, id);
}

bool rf_stack_started(void)
{
    return rf_exists(RF_STACK_STARTED);
}

bool rf_stack_node_down(rf_runner *runner, const char *node)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    return rf_stack_started() && rf_pacemaker_read(runner, &pacemaker, NULL) == 0 && rf_pacemaker_quorate(&pacemaker) &&
           rf_pacemaker_fences(&pacemaker) && rf_pacemaker_down(&pacemaker, node);
}
