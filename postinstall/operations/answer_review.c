/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/answer_review.h"

#include "base/core/base64.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/xml.h"
#include "profiles/values/spelling.h"

#include <string.h>

/* The element after `node` in document order, or NULL. */
static xmlNode *next_element(xmlNode *node)
{
    xmlNode *next = xmlFirstElementChild(node);
    for (; !next && node && node->type == XML_ELEMENT_NODE; node = node->parent)
        next = xmlNextElementSibling(node);
    return next;
}

/* "" if `node` is NULL. */
static char *text_of(const xmlNode *node)
{
    rf_autosecret char *text = node ? (char *)xmlNodeGetContent(node) : NULL;
    return rf_spell_trimmed(text ?: "");
}

static bool is_encoded(const xmlNode *password)
{
    rf_autofree char *plain = text_of(rf_xml_child(password, "PlainText"));
    return strcasecmp(plain, "false") == 0 || strcmp(plain, "0") == 0;
}

/* Setup expects the password and then the element's name, as UTF-16LE in Base64. Both are ASCII. */
static char *encoded(const char *password, const char *element)
{
    rf_autosecret char *joined = rf_format("%s%s", password, element);
    const size_t length = strlen(joined);
    rf_autofree char *wide = rf_alloc(2 * length);
    for (size_t i = 0; i < length; i++)
        wide[2 * i] = joined[i];
    char *text = rf_base64_encode(wide, 2 * length);
    explicit_bzero(wide, 2 * length);
    return text;
}

char *rf_answer_insert_password(const char *text, const char *password)
{
    rf_autoxml xmlDoc *document = rf_xml_parse("answers", text, NULL);
    rf_autosecret char *changed = NULL;
    bool any = false;
    for (xmlNode *node = document ? rf_xml_root(document) : NULL; node; node = next_element(node)) {
        rf_autosecret char *value = text_of(rf_xml_child(node, "Value"));
        if (strcmp(value, RF_ANSWER_PASSWORD) != 0 || !is_encoded(node))
            continue;
        rf_autosecret char *hidden = encoded(password, (const char *)node->name);
        xmlNodeSetContent(rf_xml_child(node, "Value"), BAD_CAST hidden);
        any = true;
    }
    if (any)
        xmlDocDumpMemoryEnc(document, (xmlChar **)&changed, &(int){0}, "utf-8");
    return rf_replace(changed ?: text, RF_ANSWER_PASSWORD, password);
}

/* The value itself is never shown. */
static void review_password(json_t *warnings, const xmlNode *node)
{
    rf_autosecret char *value = text_of(rf_xml_child(node, "Value") ?: node);
    const long line = xmlGetLineNo(node);
    if (strstr(value, "${") || strstr(value, "<%"))
        json_array_append_new(warnings, json_sprintf("line %ld: the password is another tool's variable, and would be "
                                                     "set literally; write " RF_ANSWER_PASSWORD,
                                                     line));
    else if (!strstr(value, RF_ANSWER_PASSWORD) && xmlStrEqual(node->name, BAD_CAST "AdministratorPassword"))
        json_array_append_new(
            warnings,
            json_sprintf("line %ld: whoever has this file knows Administrator's password; write " RF_ANSWER_PASSWORD
                         " for a new one",
                         line));
}

json_t *rf_answer_warnings(const char *text, const struct rf_node_guest *guest)
{
    rf_autoxml xmlDoc *document = rf_xml_parse("answers", text, NULL);
    const char *zone = guest->recipe->local_clock ? guest->node->profile->node.timezone : "UTC";
    rf_autofree char *windows_zone = NULL;
    json_t *warnings = json_array();
    for (xmlNode *node = document ? rf_xml_root(document) : NULL; node; node = next_element(node)) {
        if (xmlStrEqual(node->name, BAD_CAST "Password") || xmlStrEqual(node->name, BAD_CAST "AdministratorPassword"))
            review_password(warnings, node);
        if (xmlStrEqual(node->name, BAD_CAST "TimeZone") && !windows_zone)
            windows_zone = text_of(node);
    }
    if (!windows_zone || !strstr(zone, "UTC") != !strstr(windows_zone, "UTC"))
        json_array_append_new(warnings,
                              json_sprintf("the guest's clock runs in %s, so Windows may start with the wrong time; "
                                           "set <TimeZone> to that zone, or set `node.timezone` and `clock: local`",
                                           zone));
    return warnings;
}
