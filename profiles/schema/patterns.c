/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Kinds of text in a profile. */
#include "profiles/schema/patterns.h"

#include "base/core/memory.h"
#include "profiles/values/sshkey.h"
#include "profiles/values/timezone.h"
#include "profiles/yaml/lookalike.h"
#include "profiles/yaml/text.h"

#include <arpa/inet.h>
#include <string.h>

#define LABEL "[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?" /* RFC 1123, 2.1; lower case, as names are compared here */
#define OCTET "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])"
#define ANY_LABEL "[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?"
#define HEX "[0-9A-Fa-f]"
#define LAN_ADDRESS OCTET "([.]" OCTET "){3}/([89]|[12][0-9]|30)"
#define PORTS "/[1-9][0-9]{0,4}(-[1-9][0-9]{0,4})?"
#define SPELT_PORTS "[Aa][Ll][Ll]|([Tt][Cc]|[Uu][Dd])[Pp]" PORTS "|[0-9-]+/([Tt][Cc]|[Uu][Dd])[Pp]"

/* Not 8.000 or 8,000, which have two readings. */
#define NUMBER "([0-9]+([.,]([0-9]{1,2}|[0-9]{4,}))?|(0[0-9]*|[0-9]{4,})[.,][0-9]{3})"
#define SIZE NUMBER "( |\u00A0|\u202F|\u2009)*([Bb]|[kmgtp]b|[KMGTPkmgtp](B|[Ii][Bb]?)?)"

static char *check_timezone(const char *text)
{
    return rf_timezone_mistake(RF_ZONEINFO_DIR, text);
}

static char *check_hostname(const char *text)
{
    const char *dot = strrchr(text, '.');
    const char *last = dot ? dot + 1 : text;
    if (strspn(last, "0123456789") == strlen(last)) /* RFC 1123, 2.1: it would read as an address */
        return rf_format("\"%s\" is not a host name; its last label must not be a number", text);
    return NULL;
}

/* A name, or an address: but what looks like an address must be one. */
static char *check_endpoint(const char *text)
{
    unsigned char address[4];
    return inet_pton(AF_INET, text, address) == 1 ? NULL : check_hostname(text);
}

static char *mistake_prefix(const char *text)
{
    unsigned char address[4];
    if (inet_pton(AF_INET, text, address) != 1)
        return NULL;
    return rf_format("\"%s\" has no prefix length; write for example \"10.20.0.0/24\"", text);
}

static char *mistake_lan_prefix(const char *text)
{
    unsigned char address[4];
    if (inet_pton(AF_INET, text, address) != 1)
        return NULL;
    return rf_format("\"%s\" has no prefix length; write for example \"%s/24\"", text, text);
}

static char *check_ports(const char *text)
{
    const char *slash = strchr(text, '/'), *dash = strchr(text, '-');
    unsigned long first = slash ? strtoul(slash + 1, NULL, 10) : 1, last = dash ? strtoul(dash + 1, NULL, 10) : first;
    if (first > 65535 || last > 65535)
        return rf_format("\"%s\": the highest port is 65535", text);
    return first > last ? rf_format("\"%s\": the lower port must come first", text) : NULL;
}

static char *check_port(const char *text)
{
    const char *host = strstr(text, "://") + 3;
    const char *end = host + strcspn(host, "/?#");
    for (const char *at = host; at < end; at++)
        if (*at == '@')
            host = at + 1;
    const char *colon = end;
    while (colon > host && *colon != ':' && *colon != ']')
        colon--;
    unsigned long port = *colon == ':' ? strtoul(colon + 1, NULL, 10) : 1;
    return port && port <= 65535 ? NULL : rf_format("not a valid URL; the port must be 1 to 65535");
}

const struct rf_pattern rf_pattern_node_id = {
    .name = "node id",
    .regex = "^[a-z]([a-z0-9-]{0,30}[a-z0-9])?$",
    .max = 32,
    .wants = "1 to 32 lower-case letters, digits and hyphens, starting with a letter and not ending with a hyphen",
};

const struct rf_pattern rf_pattern_hostname = {
    .name = "host name",
    .regex = "^" LABEL "([.]" LABEL ")*$",
    .max = 64, /* HOST_NAME_MAX of Linux: sethostname(2) takes no more */
    .wants = "dot-separated labels of letters, digits and hyphens, at most 64 characters in total",
    .check = check_hostname,
    .respell = rf_spell_host,
    .spellings = "^" RF_SPELT_LABEL "([.]" RF_SPELT_LABEL ")*[.]?$",
};

const struct rf_pattern rf_pattern_user = {
    .name = "user name",
    .regex = "^[a-z_]([a-z0-9_.-]*[a-z0-9_-])?$", /* Debian's NAME_REGEX (adduser.conf(5)), without capitals */
    .max = 32,                                    /* useradd(8) */
    .wants = "1 to 32 letters (a to z), digits, \".\", \"_\" and \"-\", starting with a letter or \"_\"",
};

const struct rf_pattern rf_pattern_ssh_key = {
    .name = "SSH public key",
    .regex = "^(ssh-|ecdsa-|sk-)[a-z0-9@.-]+ [A-Za-z0-9+/]+={0,2}( [^\n\r]*)?$",
    .max = 4096,
    .wants = "one line of a .pub file, for example \"ssh-ed25519 AAAA… name@place\"",
    .secret = true, /* a private key pasted by mistake */
    .mistake = rf_ssh_key_mistake,
    .check = rf_ssh_key_check,
    .respell = rf_ssh_key_respell,
    .spellings = "^(ssh-|ecdsa-|sk-)[a-z0-9@.-]+\\s+[A-Za-z0-9+/]+={0,2}([ \\t].*)?|" RF_RFC4716_BEGIN "[\\s\\S]*$",
};

const struct rf_pattern rf_pattern_timezone = {
    .name = "time zone",
    .regex = "^[A-Za-z]+(/[A-Za-z0-9_+-]+){0,2}$",
    .max = 64,
    .wants = "a name from the tz database, for example \"Europe/Berlin\" or \"UTC\"",
    .check = check_timezone,
};

const struct rf_pattern rf_pattern_subnet = {
    .name = "IPv4 subnet",
    .regex = "^" OCTET "([.]" OCTET "){3}/(3[0-2]|[12]?[0-9])$",
    .max = 18,
    .wants = "a network address and its prefix length, for example \"10.20.0.0/24\"",
    .mistake = mistake_prefix,
    .respell = rf_spell_network,
    .spellings = "^" OCTET "([.]" OCTET "){3}/(3[0-2]|[12]?[0-9])|" RF_SPELT_NETMASK "$",
};

const struct rf_pattern rf_pattern_address = {
    .name = "IPv4 address",
    .regex = "^" OCTET "([.]" OCTET "){3}$",
    .max = 15,
    .wants = "four numbers from 0 to 255, for example \"10.20.0.40\"",
};

const struct rf_pattern rf_pattern_lan_address = {
    .name = "IPv4 address with its prefix length",
    .regex = "^(dhcp|" LAN_ADDRESS ")$",
    .max = 18,
    .wants = "for example \"192.168.20.5/24\", or `dhcp`",
    .mistake = mistake_lan_prefix,
    .respell = rf_spell_network,
    .spellings = "^[Dd][Hh][Cc][Pp]|" LAN_ADDRESS "|" RF_SPELT_NETMASK "$",
};

const struct rf_pattern rf_pattern_pool = {
    .name = "pool name",
    .regex = "^[a-z]([a-z0-9-]{0,14}[a-z0-9])?$",
    .max = 16, /* it is part of the names of an array and of a partition */
    .wants = "1 to 16 letters, digits and hyphens, starting with a letter, for example \"bulk\"",
    .respell = rf_spell_lower,
    .spellings = "^[A-Za-z]([A-Za-z0-9-]{0,14}[A-Za-z0-9])?$",
};

const struct rf_pattern rf_pattern_bridge = {
    .name = "bridge name",
    .regex = "^[a-z]([a-z0-9-]{0,9}[a-z0-9])?$",
    .max = 11, /* with "rfb-" before it an interface's name: IFNAMSIZ, netdevice(7) */
    .wants = "1 to 11 letters, digits and hyphens, starting with a letter, for example \"lan\"",
    .respell = rf_spell_lower,
    .spellings = "^[A-Za-z]([A-Za-z0-9-]{0,9}[A-Za-z0-9])?$",
};

const struct rf_pattern rf_pattern_open = {
    .name = "port",
    .regex = "^(all|(tcp|udp)" PORTS ")$",
    .max = 15,
    .wants = "for example \"tcp/443\", \"udp/5060-5070\" or \"all\"",
    .check = check_ports,
    .respell = rf_spell_port,
    .spellings = "^" SPELT_PORTS "$",
};

const struct rf_pattern rf_pattern_public_port = {
    .name = "port",
    .regex = "^(tcp|udp)" PORTS "$",
    .max = 15,
    .wants = "for example \"tcp/25\", \"udp/10000-20000\" or `{port: tcp/2222, to: 22}`",
    .check = check_ports,
    .respell = rf_spell_port,
    .spellings = "^([Tt][Cc]|[Uu][Dd])[Pp]" PORTS "|[0-9-]+/([Tt][Cc]|[Uu][Dd])[Pp]$",
};

const struct rf_pattern rf_pattern_lan_open = {
    .name = "port",
    .regex = "^(all|" RF_OPEN_RECIPE "|(tcp|udp)" PORTS ")$",
    .max = 15,
    .wants = "for example \"tcp/443\", \"udp/5060-5070\", \"" RF_OPEN_RECIPE "\" or \"all\"",
    .check = check_ports,
    .respell = rf_spell_port,
    .spellings = "^[Rr][Ee][Cc][Ii][Pp][Ee]|" SPELT_PORTS "$",
};

const struct rf_pattern rf_pattern_endpoint = {
    .name = "host name or IPv4 address",
    .regex = "^" LABEL "([.]" LABEL ")*$",
    .max = 253, /* RFC 1035, 2.3.4 */
    .wants = "the name or address that peers connect to, for example \"vpn.musterkunde.example\" or \"203.0.113.10\"",
    .check = check_endpoint,
    .respell = rf_spell_host,
    .spellings = "^" RF_SPELT_LABEL "([.]" RF_SPELT_LABEL ")*[.]?$",
};

const struct rf_pattern rf_pattern_email = {
    .name = "e-mail address",
    .regex = "^[A-Za-z0-9._%+-]{1,64}@" LABEL "([.]" LABEL ")+$",
    .max = 254, /* RFC 5321, 4.5.3.1.3 */
    .wants = "for example \"ops@msp.example\"",
    .respell = rf_spell_email,
    .spellings = "^[A-Za-z0-9._%+-]{1,64}@" RF_SPELT_DOMAIN "|"
                 "[^<@]*<[^<>@]+@[^<>@]+>$",
};

const struct rf_pattern rf_pattern_vpn_key = {
    .name = "WireGuard public key",
    .regex = "^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$", /* 32 bytes: the last two bits of the last digit are zero */
    .max = 44,
    .wants = "the 44 characters that `wg pubkey` prints",
    .secret = true, /* a private key looks the same */
};

const struct rf_pattern rf_pattern_mac = {
    .name = "MAC address",
    .regex = "^[0-9a-fA-F]{2}(:[0-9a-fA-F]{2}){5}$",
    .max = 17,
    .wants = "six pairs of hexadecimal digits, for example \"52:54:00:12:34:56\"",
    .respell = rf_spell_mac,
    .spellings = "^" HEX "{2}((:" HEX "{2}){5}|(-" HEX "{2}){5})|" HEX "{4}([.-]?" HEX "{4}){2}$",
};

const struct rf_pattern rf_pattern_url = {
    .name = "URL",
    .regex = "^https?://([!-.0-;=A-~]+@)?([A-Za-z0-9.-]+|\\[[0-9A-Fa-f:.]+\\])(:[0-9]{1,5})?([/?#][!-~]*)?$",
    .max = 2048,
    .wants = "a complete http or https URL, for example \"https://hooks.msp.example/richtfest\"",
    .secret = true, /* hooks carry their token in the path */
    .check = check_port,
};

const struct rf_pattern rf_pattern_sha256 = {
    .name = "SHA-256 checksum",
    .regex = "^[0-9a-f]{64}$",
    .max = 64,
    .wants = "the 64 hexadecimal digits that `sha256sum` prints",
    .respell = rf_spell_lower,
    .spellings = "^" HEX "{64}$",
};

const struct rf_pattern rf_pattern_server = {
    .name = "server URL",
    .regex = "^https?://([A-Za-z0-9.-]+|\\[[0-9A-Fa-f:.]+\\])(:[0-9]{1,5})?(/[A-Za-z0-9._~/-]*)?$",
    .max = 512,
    .wants = "an http or https URL without credentials, for example \"http://tang.msp.example\"",
    .secret = true, /* where one was written all the same */
    .check = check_port,
};

const struct rf_pattern rf_pattern_thumbprint = {
    .name = "thumbprint",
    .regex = "^[A-Za-z0-9_-]{43}$",
    .max = 43,
    .wants = "the 43 characters that `tang-show-keys` prints on the server",
};

/* No character that means something in Caddy's file, and one way only to write the folder that Caddy names after it. */
const struct rf_pattern rf_pattern_acme_directory = {
    .name = "directory URL",
    .regex = "^https://" LABEL "([.]" LABEL ")*(:[0-9]{1,5})?(/[A-Za-z0-9._~-]+)*/?$",
    .max = 253,
    .wants =
        "the https URL of the CA's ACME directory, for example \"https://ca.musterkunde.example/acme/acme/directory\"",
    .check = check_port,
};

static char *pasted(const char *text)
{
    rf_autofree char *why = rf_lookalike_pasted(text, true), *shown = rf_shown(text);
    return why ? rf_format("\"%s\" %s", shown, why) : NULL;
}

const struct rf_pattern rf_pattern_glob = {
    .name = "text",
    .regex = "^[^*]+[*]?$",
    .max = 128,
    .wants = "the exact text, optionally ending with the wildcard \"*\"",
    .deprecated = pasted,
};

/* Who consents to lose data says of which disks, one by one. */
static char *mistake_disk(const char *text)
{
    if (!strchr(text, '*'))
        return NULL;
    rf_autofree char *shown = rf_shown(text);
    return rf_format("\"%s\" may match several disks; write the full serial number of each disk", shown);
}

const struct rf_pattern rf_pattern_disk = {
    .name = "serial number or WWN",
    .regex =
        "^[!-)+-~]([ -)+-~]*[!-)+-~])?$", /* printable ASCII but "*", as raid/inventory/sysfs.c cleans what the hardware says */
    .max = 256,
    .wants = "the disk's serial or wwn as shown by `richtfest inventory`, for example \"S4EVNF0M123456\"",
    .mistake = mistake_disk,
};

const struct rf_pattern rf_pattern_guest = {
    .name = "guest name",
    .regex = "^" LABEL "$",
    .max = 63,
    .wants = "a host name label: at most 63 letters, digits and hyphens",
    .check = check_hostname,
    .respell = rf_spell_lower,
    .spellings = "^" ANY_LABEL "$",
};

const struct rf_pattern rf_pattern_guest_reference = {
    .name = "name of another guest",
    .regex = "^" LABEL "$",
    .max = 63,
    .wants = "the `name` of a guest in this profile",
    .respell = rf_spell_lower,
    .spellings = "^" ANY_LABEL "$",
};

const struct rf_pattern rf_pattern_peer = {
    .name = "peer name",
    .regex = "^" LABEL "$",
    .max = 63,
    .wants = "at most 63 letters, digits and hyphens, for example \"laptop-anna\"",
    .respell = rf_spell_lower,
    .spellings = "^" ANY_LABEL "$",
};

const struct rf_pattern rf_pattern_account = {
    .name = "account name",
    .regex = "^[a-z0-9][a-z0-9._-]{0,19}$",
    .max = 20,
    .wants = "at most 20 letters, digits, dots, hyphens and underscores, for example \"anna\"",
    .respell = rf_spell_lower,
    .spellings = "^[A-Za-z0-9][A-Za-z0-9._-]{0,19}$",
};

const struct rf_pattern rf_pattern_recipe = {
    .name = "recipe name",
    .regex = "^[a-z][a-z0-9-]*$",
    .max = 63,
    .wants = "lower-case letters, digits and hyphens, for example \"active-directory\"",
    .respell = rf_spell_lower,
    .spellings = "^[A-Za-z][A-Za-z0-9-]*$",
};

const struct rf_pattern rf_pattern_size = {.name = "size", .regex = "^" SIZE "$", .max = 32};

const struct rf_pattern rf_pattern_band = {
    .name = "size range",
    .regex = "^((>=|<=) *|" SIZE " *[.][.] *)?" SIZE "$",
    .max = 64,
};
