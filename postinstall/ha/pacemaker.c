/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/pacemaker.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/ha/context.h"

#include <libxml/xpath.h>
#include <string.h>

#define NODE "/pacemaker-result/nodes/node[@name='%s']"
#define RESOURCE "/pacemaker-result/resources//resource[@id='%s']"

enum { STOP_SECONDS = 3 * RF_HA_SHUTDOWN_SECONDS };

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
    return rf_ha_same(text, "true");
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
                 "//rsc_location[@id='" RF_CIB_PIN "']",
                 volume, volume);
}

bool rf_pacemaker_eligible(const struct rf_pacemaker *pacemaker, const char *volume, const char *node)
{
    return holds(pacemaker->status,
                 "//node_attributes/node[@name='%s']/attribute[@name='master-" RF_CIB_DRBD "']/@value>0 and "
                 "not(//node_history/node[@name='%s']/resource_history[contains(@id,'%s')]"
                 "[@fail-count='INFINITY' or @fail-count>=@migration-threshold])",
                 node, volume, node, volume);
}

bool rf_pacemaker_fencer_ready(rf_runner *runner)
{
    rf_autofree char *devices = NULL;
    return rf_run_output(runner, RF_ARGV("stonith_admin", "--list-registered"), &devices, NULL) == 0 &&
           strstr(devices, "watchdog");
}

static int submit(rf_runner *runner, const char *const *argv, const xmlDoc *document, rf_error **err)
{
    rf_autofree char *text = rf_xml_text(document);
    const struct rf_command command = {.argv = argv, .input = text, .input_size = strlen(text)};
    rf_autoresult struct rf_result result = {0};
    return rf_run(runner, &command, &result, err);
}

int rf_pacemaker_merge(rf_runner *runner, const xmlDoc *fragment, rf_error **err)
{
    return submit(runner, RF_ARGV("cibadmin", "--modify", "--scope", "configuration", "--xml-pipe"), fragment, err);
}

int rf_pacemaker_add_constraint(rf_runner *runner, const xmlDoc *constraint, rf_error **err)
{
    return submit(runner, RF_ARGV("cibadmin", "--create", "--scope", "constraints", "--xml-pipe"), constraint, err);
}

int rf_pacemaker_remove_constraint(rf_runner *runner, const char *id, rf_error **err)
{
    rf_autofree char *path = rf_format("//constraints/*[@id='%s']", id);
    return rf_run_argv(runner, RF_ARGV("cibadmin", "--delete", "--xpath", path), err);
}

static int wait_stopped(rf_runner *runner, const char *id, rf_error **err)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    const double deadline = rf_now() + STOP_SECONDS;
    do {
        if (rf_pacemaker_read(runner, &pacemaker, err) < 0)
            return -1;
        if (!holds(pacemaker.status, "(" RESOURCE "|//clone[@id='%s']/resource)/@active='true'", id, id))
            return 0;
    } while (rf_ha_pause(deadline));
    return rf_fail(err, RF_FAILED, "Pacemaker has not stopped %s; see `crm_mon -1`", id);
}

int rf_pacemaker_stop(rf_runner *runner, const char *id, rf_error **err)
{
    rf_autofree char *pair = rf_format("%s-meta-target-role", id), *set = rf_format("%s-meta", id);
    if (rf_run_argv(runner,
                    RF_ARGV("crm_resource", "--resource", id, "--meta", "--set-name", set, "--nvpair", pair,
                            "--set-parameter", "target-role", "--parameter-value", "Stopped"),
                    err) < 0)
        return -1;
    return wait_stopped(runner, id, err);
}

int rf_pacemaker_remove(rf_runner *runner, const char *volume, rf_error **err)
{
    rf_autofree char *disk = rf_format(RF_CIB_DISK, volume);
    rf_autofree char *path = rf_format("(//resources|//constraints)/*[contains(@id,'%s')]", volume);
    if (rf_pacemaker_stop(runner, disk, err) < 0)
        return -1;
    return rf_run_argv(runner, RF_ARGV("cibadmin", "--delete-all", "--force", "--xpath", path), err);
}
