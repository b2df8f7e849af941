/* SPDX-License-Identifier: GPL-3.0-or-later */
/* RFC 2849, as ldifde, ldapsearch and slapcat write it. */
#include "base/core/base64.h"
#include "base/core/memory.h"
#include "postinstall/office/rows.h"
#include "profiles/values/spelling.h"

#include <string.h>

bool rf_rows_are_ldif(const char *text)
{
    return strncasecmp(text, "dn:", 3) == 0 || strcasestr(text, "\ndn:");
}

/* Joins the next line with its continuations, in place. */
static char *unfold(char **rest, size_t *line)
{
    char *start = *rest, *in = start, *out = start;
    for (; *in && (*in != '\n' || (in[1] == ' ' && out > start)); in++) {
        if (*in == '\n') {
            in++;
            ++*line;
        } else {
            *out++ = *in;
        }
    }
    *rest = in + (*in == '\n');
    *out = '\0';
    ++*line;
    return start;
}

/* Values given by URL are never read, and translations ("sn;lang-ja") are left out. */
static void add_attribute(json_t *record, const char *name, const char *value)
{
    size_t size;
    if (*value == '<' || strchr(name, ';'))
        return;
    rf_autofree char *encoded = *value == ':' ? rf_spell_trimmed(value + 1) : NULL;
    rf_autofree char *decoded = encoded && *encoded ? rf_base64_decode(encoded, &size) : NULL;
    if (encoded && *encoded && !decoded)
        json_object_set_new(record, "problem", json_sprintf("the value of %s is not base64", name));
    rf_rows_add(record, name, encoded ? decoded ?: "" : value);
}

json_t *rf_rows_of_ldif(const char *text, rf_error **err)
{
    rf_autofree char *copy = rf_strdup(text);
    rf_autojson json_t *records = json_array();
    json_t *record = NULL;
    size_t next = 1;
    for (char *rest = copy; *rest;) {
        const size_t line = next;
        char *value = unfold(&rest, &next);
        const char *name = strsep(&value, ":");
        if (*name == '#' || *name == '-')
            continue;
        if (!value && name[strspn(name, " \t")]) {
            rf_fail(err, RF_BAD_PROFILE, "line %zu is not LDIF: expected \"attribute: value\"", line);
            return NULL;
        }
        if (!value || strcasecmp(name, "dn") == 0)
            record = value ? rf_rows_begin(records, line) : NULL;
        if (record)
            add_attribute(record, name, value);
    }
    return RF_STEAL(records);
}
