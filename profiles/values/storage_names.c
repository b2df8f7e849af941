/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/values/storage_names.h"

#include "base/core/ip.h"
#include "base/core/memory.h"

#include <string.h>

#define DIGITS "0123456789"
#define WWN_DIGITS 16 /* at least */
#define HEX DIGITS "abcdef"

static const char *after(const char *text, const char *prefix)
{
    return rf_starts_with(text, prefix) ? text + strlen(prefix) : text;
}

static void remove_characters(char *text, const char *unwanted)
{
    char *out = text;
    for (; *text; text++)
        if (!strchr(unwanted, *text))
            *out++ = *text;
    *out = '\0';
}

/* multipath and udev put the designator's type in front: 3 for NAA, and 2 for EUI-64. */
char *rf_spell_wwn(const char *text)
{
    static const char *const links[] = {"/dev/disk/by-id/", "/dev/mapper/", "wwn-", "scsi-", "nvme-"};
    rf_autofree char *lower = rf_spell_lower(text);
    const char *name = lower;
    for (size_t i = 0; i < RF_COUNT(links); i++)
        name = after(name, links[i]);
    rf_autofree char *digits = rf_strdup(after(after(name, "naa."), "0x"));
    remove_characters(digits, " :-");
    const size_t length = strspn(digits, HEX);
    const bool prefix = strcmp(digits + length, "*") == 0;
    if (!length || (digits[length] && !prefix))
        return rf_strdup(name);
    const bool typed = strchr("23", *name) && (prefix ? *name == '3' : length == 17 || length == 33);
    return rf_format("0x%s", digits + typed);
}

char *rf_spell_lun_wwn(const char *text)
{
    return rf_spell_wwn(after(text, "eui."));
}

bool rf_wwn_equal(const char *left, const char *right)
{
    if (!left || !right)
        return false;
    rf_autofree char *one = rf_spell_lun_wwn(left), *other = rf_spell_lun_wwn(right);
    return strcmp(left, right) == 0 || (strlen(one) >= strlen("0x") + WWN_DIGITS && strcmp(one, other) == 0);
}

char *rf_spell_bus_path(const char *text)
{
    return rf_strdup(after(text, "/dev/disk/by-path/"));
}

/* The colon before the port, or the end of the text. */
static const char *host_end(const char *server)
{
    return server + (*server == '[' && strchr(server, ']') ? strcspn(server, "]") + 1 : strcspn(server, ":"));
}

char *rf_server_host(const char *server)
{
    const int brackets = *server == '[' && strchr(server, ']');
    return rf_format("%.*s", (int)(host_end(server) - server) - 2 * brackets, server + brackets);
}

unsigned rf_server_port(const char *server, unsigned fallback)
{
    return *host_end(server) == ':' ? (unsigned)strtoul(host_end(server) + 1, NULL, 10) : fallback;
}

/* iscsiadm appends the portal group: "192.0.2.52:3260,1". */
char *rf_spell_server(const char *text)
{
    if (rf_ip_family(text) == RF_IPV6 && !strchr(text, '/'))
        return rf_format("[%s]", text);
    const char *end = host_end(text), *group = *end == ':' ? strchr(end, ',') : NULL;
    const bool grouped = group && !group[1 + strspn(group + 1, DIGITS)];
    rf_autofree char *written = rf_format("%.*s", (int)(end - text), text), *host = rf_spell_host(written);
    return rf_format("%s%.*s", host, (int)(grouped ? (size_t)(group - end) : strlen(end)), end);
}

const char *rf_monitor_server(const char *monitor)
{
    return after(after(monitor, "v1:"), "v2:");
}

/* One address of `mon_host`, possibly with a bracket of its address vector. Without a port, Ceph tries both of its
 * protocols; the encrypted one would be missing for "HOST:6789". */
static char *spell_monitor(char *word)
{
    word += strncmp(word, "[v1:", 4) == 0 || strncmp(word, "[v2:", 4) == 0;
    const char *address = rf_monitor_server(word);
    char *end = (char *)host_end(address);
    if (rf_ip_family(address) != RF_IPV6 && *end == ':') {
        char *tail = end + 1 + strspn(end + 1, DIGITS);
        if (!tail[strspn(tail, "/]" DIGITS)]) /* the nonce, and the end of the vector */
            *tail = '\0';
        if (strcmp(end, ":3300") == 0 || strcmp(end, ":6789") == 0)
            *end = '\0';
    }
    rf_autofree char *server = rf_spell_server(address);
    return rf_format("%.*s%s", *host_end(server) ? (int)(address - word) : 0, word, server);
}

char *rf_spell_monitors(const char *text)
{
    rf_autofree char *copy = rf_strdup(strchr(text, '=') ? strchr(text, '=') + 1 : text), *list = rf_strdup(",");
    for (char *rest = copy, *word; (word = strsep(&rest, ",; \t\n"));) {
        rf_autofree char *monitor = spell_monitor(word), *listed = rf_format(",%s,", monitor);
        if (*monitor && !strstr(list, listed))
            rf_append(&list, "%s,", monitor);
    }
    return list[1] ? rf_format("%.*s", (int)strlen(list) - 2, list + 1) : rf_strdup(text);
}

char *rf_spell_share(const char *text)
{
    return rf_replace(text, "\\", "/");
}
