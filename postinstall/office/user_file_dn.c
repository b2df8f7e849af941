/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/user_file_dn.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "profiles/values/spelling.h"

#include <ctype.h>
#include <string.h>

static bool is_component(const char *text)
{
    const char *end = text;
    while (isalpha((unsigned char)*end))
        end++;
    return end > text && *end == '=';
}

/* Reads one character, which may be escaped. */
static char next_character(const char **text)
{
    const char *in = *text;
    if (in[0] == '\\' && isxdigit((unsigned char)in[1]) && isxdigit((unsigned char)in[2])) {
        *text += 3;
        return (char)strtoul((const char[]){in[1], in[2], '\0'}, NULL, 16) ?: '?';
    }
    *text += in[0] == '\\' && in[1] ? 2 : 1;
    return (*text)[-1];
}

char *rf_dn_key(const char *name)
{
    unsigned char *key = rf_alloc(strlen(name) + 1), *out = key;
    while (*name) {
        if (*name == ',') {
            while (out > key && out[-1] == ' ')
                out--;
            *out++ = '\n'; /* unlike an escaped comma */
            name += 1 + strspn(name + 1, " ");
            continue;
        }
        const unsigned char byte = (unsigned char)next_character(&name);
        const bool capital = out > key && out[-1] == 0xC3 && byte >= 0x80 && byte <= 0x9E; /* À to Þ */
        *out++ = capital ? byte + 0x20 : (unsigned char)tolower(byte);
    }
    *out = '\0';
    return (char *)key;
}

char *rf_dn_common_name(const char *dn)
{
    rf_autofree char *name = rf_alloc(strlen(dn) + 1);
    char *out = name;
    for (const char *in = strchr(dn, '=') + 1; *in && *in != ',';)
        *out++ = next_character(&in);
    return rf_spell_trimmed(name);
}

static bool begins(const char *text, const char *type)
{
    return strncasecmp(text, type, strlen(type)) == 0;
}

static bool is_leaf(const char *component)
{
    return begins(component, "cn=") || begins(component, "uid=");
}

static bool is_suffix(const char *component)
{
    return begins(component, "dc=") || begins(component, "o=") || begins(component, "c=");
}

bool rf_dn_is(const char *text)
{
    if (is_leaf(text) || !is_component(text))
        return is_leaf(text);
    const char *last = strrchr(text, ',');
    return last && is_suffix(last + 1 + strspn(last + 1, " "));
}

/* Where the first distinguished name of a list ends. NULL for "CN=a,CN=b" or "CN=a, b", which may be one or two. */
static const char *end_of_dn(const char *at)
{
    const char *component = at;
    size_t leaves = 1;
    for (; *at && !strchr(";|\n", *at); next_character(&at)) {
        if (*at == ' ' && at > component && is_leaf(at + 1))
            break;
        if (*at != ',')
            continue;
        const char *next = at + 1 + strspn(at + 1, " ");
        if (strchr(";|\n", *next) || (is_suffix(component) && is_leaf(next)))
            break;
        if (!is_component(next))
            return NULL;
        leaves += is_leaf(next);
        component = next;
    }
    return leaves == 1 || is_suffix(component) ? at : NULL;
}

json_t *rf_dn_split(const char *list, size_t most)
{
    rf_autojson json_t *names = json_array();
    while (json_array_size(names) < most && *(list += strspn(list, ",;|\n\t "))) {
        const char *end = is_component(list) ? end_of_dn(list) : list + strcspn(list, ",;|\n");
        if (!end)
            return NULL;
        rf_autofree char *word = rf_format("%.*s", (int)(end - list), list), *name = rf_spell_trimmed(word);
        json_array_append_new(names, json_string_nocheck(name));
        list = end;
    }
    return RF_STEAL(names);
}
