/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/memory.h"
#include "postinstall/import/ovf.h"

#include <libxml/parser.h>
#include <string.h>

RF_GUARD(xmlParserCtxt, xmlFreeParserCtxt);

/* Xen Orchestra does not escape a VM's description. */
static char *escape_ampersands(const char *text)
{
    static const char *const entities[] = {"amp;", "lt;", "gt;", "quot;", "apos;", "#"};
    char *escaped = rf_alloc(strlen(text) * strlen("&amp;") + 1), *end = escaped;
    for (; *text; text++) {
        bool bare = *text == '&';
        for (size_t i = 0; bare && i < RF_COUNT(entities); i++)
            bare = !rf_starts_with(text + 1, entities[i]);
        *end++ = *text;
        end = bare ? stpcpy(end, "amp;") : end;
    }
    return escaped;
}

/* Version 0.9 has <Section xsi:type="ovf:DiskSection_Type"> for <DiskSection>. libxml2 limits the depth. */
static void rename_sections(xmlNode *parent)
{
    for (xmlNode *node = xmlFirstElementChild(parent); node; node = xmlNextElementSibling(node)) {
        const char *name = (const char *)node->name;
        rf_autofree char *type =
            strcmp(name, "Section") && strcmp(name, "Content") ? NULL : rf_xml_attribute(node, "type");
        if (!type)
            continue;
        type[strcspn(type, "_")] = '\0';
        xmlNodeSetName(node, (const xmlChar *)(strchr(type, ':') ? strchr(type, ':') + 1 : type));
        rename_sections(node);
    }
}

/* Without XML_PARSE_NOENT and XML_PARSE_DTDLOAD, libxml2 loads no entity or DTD. */
static xmlDoc *parse(const char *text, size_t size, int options, rf_error **err)
{
    RF_CLEANUP(rf_guard_xmlParserCtxt) xmlParserCtxt *parser = xmlNewParserCtxt();
    options |= XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING;
    rf_autoxml xmlDoc *document = xmlCtxtReadMemory(parser, text, (int)size, "ovf", NULL, options);
    const xmlError *error = xmlCtxtGetLastError(parser);
    if (!document || !rf_xml_root(document))
        rf_fail(err, RF_FAILED,
                "the OVF is not well-formed XML (line %d); export it again, or name the disk files instead",
                error ? error->line : 1);
    else if (document->intSubset)
        rf_fail(err, RF_FAILED, "the OVF has a DOCTYPE, which could declare external entities; remove it");
    else
        return RF_STEAL(document);
    return NULL;
}

/* XenCenter declares UTF-16 and writes UTF-8. Real UTF-16 has a zero in its first four bytes. */
xmlDoc *rf_ovf_document(const char *text, size_t size, rf_error **err)
{
    if (size > RF_OVF_MAX) {
        rf_fail(err, RF_FAILED, "the OVF is too large for a descriptor");
        return NULL;
    }
    rf_autofree char *narrow = rf_format("%.*s", (int)size, text), *escaped = escape_ampersands(narrow);
    const bool wide = strlen(narrow) < 4;
    narrow[strcspn(narrow, ">")] = '\0';
    const int options = strcasestr(narrow, "utf-16") ? XML_PARSE_IGNORE_ENC : 0;
    xmlDoc *document = wide ? parse(text, size, 0, err) : parse(escaped, strlen(escaped), options, err);
    if (document)
        rename_sections(rf_xml_root(document));
    return document;
}
