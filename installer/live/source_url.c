/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/live/source_url.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "image/medium/signers.h"
#include "postinstall/uplink/net_state.h"

#include <ctype.h>
#include <string.h>

static char *uplink_mac(const rf_machine *machine)
{
    const json_t *route = rf_net_default_route(machine->network, NULL, RF_IPV4);
    if (!route)
        route = rf_net_default_route(machine->network, NULL, RF_IPV6);
    const char *interface = rf_json_string(route, "interface");
    for (size_t i = 0; interface && i < machine->nics_count; i++)
        if (strcmp(machine->nics[i].name, interface) == 0)
            return rf_strdup(machine->nics[i].mac);
    if (interface) { /* a bond or VLAN, which has the address of one of its NICs */
        rf_autofree char *path = rf_format("/sys/class/net/%s/address", interface);
        return rf_read_line(path);
    }
    for (size_t i = 0; i < machine->nics_count; i++)
        if (machine->nics[i].carrier)
            return rf_strdup(machine->nics[i].mac);
    return NULL;
}

/* Colons are valid in a path and a query (RFC 3986, 3.3), and keep a MAC address readable. */
static char *percent_encode(const char *value)
{
    char *encoded = rf_strdup("");
    for (const unsigned char *c = (const unsigned char *)value; *c; c++)
        rf_append(&encoded, (*c < 128 && isalnum(*c)) || strchr("-._~:", *c) ? "%c" : "%%%02X", *c);
    return encoded;
}

int rf_source_url_expand(const char *url, const rf_machine *machine, char **ret_url, rf_error **err)
{
    rf_autofree char *mac = uplink_mac(machine);
    const struct {
        const char *placeholder, *value, *lack;
    } rows[] = {{"{mac}", mac, "no NIC has a link"},
                {"{serial}", machine->dmi_serial, "the firmware reports no serial number; use {mac} or {uuid}"},
                {"{uuid}", machine->dmi_uuid, "the firmware reports no system UUID; use {mac} or {serial}"}};
    rf_autosecret char *expanded = rf_strdup(url);
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        if (!strstr(url, rows[i].placeholder))
            continue;
        if (!rows[i].value || !*rows[i].value)
            return rf_fail(err, RF_BAD_MACHINE, "cannot fill in %s in the profile URL: %s", rows[i].placeholder,
                           rows[i].lack);
        rf_autosecret char *before = RF_STEAL(expanded), *value = percent_encode(rows[i].value);
        expanded = rf_replace(before, rows[i].placeholder, value);
    }
    *ret_url = RF_STEAL(expanded);
    return 0;
}

char *rf_source_url_signature(const char *url)
{
    const char *host = strstr(url, "://") + 3;
    const size_t end = strcspn(url, "?#");
    const bool has_path = host[strcspn(host, "/?#")] == '/';
    return rf_format("%.*s%s" RF_SIGNATURE_SUFFIX "%s", (int)end, url, has_path ? "" : "/", url + end);
}
