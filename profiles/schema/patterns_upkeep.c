/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/schema/patterns_upkeep.h"

#include "base/core/ip.h"
#include "base/core/memory.h"

#include <arpa/inet.h>
#include <string.h>

#define TIME "([01][0-9]|2[0-3]):[0-5][0-9]"
#define DAY "(Mon|Tue|Wed|Thu|Fri|Sat|Sun)"
#define EVERYONE "(0[.]0[.]0[.]0|::)/0"
#define HOST "([A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?|\\[[0-9A-Fa-f:]+\\])"

enum { WINDOW_MINUTES_MIN = 30, SHORT_PREFIX4 = 16, SHORT_PREFIX6 = 32, MAPPED_PREFIX = 96 };

static char *check_source(const char *text)
{
    if (strcmp(text, RF_SOURCE_VPN) == 0 || strcmp(text, RF_SOURCE_LOCALHOST) == 0 || rf_ip_family(text))
        return NULL;
    return rf_format("\"%s\" is not a valid IP address or network", text);
}

/* The network that `ip` is in, without its prefix length. Returns false if `ip` has no host bits. */
static bool network_of(struct rf_ip ip, char ret_text[INET6_ADDRSTRLEN])
{
    bool host_bits = false;
    for (unsigned bit = ip.prefix; bit < 8 * (ip.family == RF_IPV6 ? 16U : 4U); bit++) {
        const unsigned char mask = (unsigned char)(0x80 >> bit % 8);
        host_bits |= (ip.bytes[bit / 8] & mask) != 0;
        ip.bytes[bit / 8] &= (unsigned char)~mask;
    }
    inet_ntop(ip.family == RF_IPV6 ? AF_INET6 : AF_INET, ip.bytes, ret_text, INET6_ADDRSTRLEN);
    return host_bits;
}

/* A host's address with its LAN's prefix is common. With a much shorter prefix, a digit is missing. */
static char *deprecated_source(const char *text)
{
    struct rf_ip ip;
    char address[INET6_ADDRSTRLEN];
    if (!rf_ip_parse(text, &ip))
        return NULL;
    if (ip.prefix >= MAPPED_PREFIX && rf_ip_overlap(text, "::ffff:0:0/96"))
        return rf_format("\"%s\" is an IPv4-mapped address, which matches no client; write \"%s/%u\"", text,
                         inet_ntop(AF_INET, ip.bytes + MAPPED_PREFIX / 8, address, sizeof(address)),
                         ip.prefix - MAPPED_PREFIX);
    if (ip.prefix < (ip.family == RF_IPV6 ? SHORT_PREFIX6 : SHORT_PREFIX4) && network_of(ip, address))
        return rf_format("\"%s\" admits all of %s/%u; correct the prefix length, or write that network", text, address,
                         ip.prefix);
    return NULL;
}

static char *check_public_source(const char *text)
{
    return check_source(text) ?: deprecated_source(text);
}

static char *check_window(const char *text)
{
    struct rf_window window;
    if (rf_window_parse(text, &window) && window.minutes >= WINDOW_MINUTES_MIN)
        return NULL;
    return rf_format("\"%s\" is too short; a window lasts at least %d minutes", text, WINDOW_MINUTES_MIN);
}

static char *check_server(const char *text)
{
    const char *colon = strrchr(text + strlen("smtps:"), ':');
    const long port = colon && !strchr(colon, ']') ? strtol(colon + 1, NULL, 10) : 1;
    return port <= 65535 ? NULL : rf_strdup("the port must be between 1 and 65535");
}

const struct rf_pattern rf_pattern_source = {
    .name = "source address",
    .regex = "^(vpn|localhost|[0-9A-Fa-f:.]+(/[1-9][0-9]{0,2})?|" EVERYONE ")$",
    .max = 49,
    .wants = "an IP address, a network such as \"198.51.100.0/24\", `vpn` or `localhost`",
    .check = check_source,
    .deprecated = deprecated_source,
    .respell = rf_spell_network,
    .spellings = "^(vpn|localhost|[0-9A-Fa-f:.]+(/[1-9][0-9]{0,2})?|" EVERYONE ")|" RF_SPELT_NETMASK
                 "|VPN|Vpn|LOCALHOST|Localhost$",
};

const struct rf_pattern rf_pattern_public_source = {
    .name = "source address",
    .regex = "^(vpn|[0-9A-Fa-f:.]+(/[1-9][0-9]{0,2})?|" EVERYONE ")$",
    .max = 49,
    .wants = "an IP address, a network such as \"198.51.100.0/24\", or `vpn`",
    .check = check_public_source,
    .respell = rf_spell_network,
    .spellings = "^(vpn|[0-9A-Fa-f:.]+(/[1-9][0-9]{0,2})?|" EVERYONE ")|" RF_SPELT_NETMASK "|VPN|Vpn$",
};

const struct rf_pattern rf_pattern_join_source = {
    .name = "source address",
    .regex = "^([0-9A-Fa-f:.]+(/[1-9][0-9]{0,2})?|" EVERYONE ")$",
    .max = 49,
    .wants = "an IP address, or a network such as \"192.0.2.0/24\"",
    .check = check_source,
    .deprecated = deprecated_source,
    .respell = rf_spell_network,
    .spellings = "^([0-9A-Fa-f:.]+(/[1-9][0-9]{0,2})?|" EVERYONE ")|" RF_SPELT_NETMASK "$",
};

const struct rf_pattern rf_pattern_time = {
    .name = "time of day",
    .regex = "^" TIME "$",
    .max = 5,
    .wants = "\"HH:MM\", for example \"04:30\"",
    .respell = rf_spell_time,
    .spellings = "^" RF_SPELT_TIME "$",
};

const struct rf_pattern rf_pattern_window = {
    .name = "maintenance window",
    .regex = "^(" DAY "(," DAY ")* )?" TIME "-" TIME "$",
    .max = 39,
    .wants = "optional days and a time range, for example \"Sat,Sun 03:00-05:00\"",
    .check = check_window,
    .respell = rf_spell_window,
    .spellings = "^[^0-9]*" RF_SPELT_TIME " *(-|–|to|bis) *" RF_SPELT_TIME "$",
};

const struct rf_pattern rf_pattern_smtp_server = {
    .name = "mail server URL",
    .regex = "^smtps?://" HOST "(:[1-9][0-9]{0,4})?$",
    .max = 270,
    .wants = "\"smtp://HOST:587\" or \"smtps://HOST:465\", without a user name or password",
    .secret = true,
    .check = check_server,
    .respell = rf_spell_smtp,
    .spellings = "^([Ss][Mm][Tt][Pp][Ss]?://)?" HOST "(:[0-9]+)?$",
};

const struct rf_pattern rf_pattern_smtp_user = {
    .name = "login name",
    .regex = "^[!-~]+$",
    .max = 254,
    .wants = "printable ASCII characters without spaces",
};

static const struct rf_pattern webhook_name = {
    .name = "webhook name",
    .regex = "^[a-z]([a-z0-9-]{0,30}[a-z0-9])?$",
    .max = 32,
    .wants = "lower-case letters, digits and hyphens, for example \"ops\"; the URL does not belong in the profile",
    .secret = true,
    .respell = rf_spell_lower,
    .spellings = "^[A-Za-z][A-Za-z0-9-]*$",
};

static const struct rf_choice formats[] = {{"slack", RF_WEBHOOK_SLACK},
                                           {"discord", RF_WEBHOOK_DISCORD},
                                           {"teams", RF_WEBHOOK_TEAMS},
                                           {"text", RF_WEBHOOK_TEXT},
                                           {NULL, 0}};

static const struct rf_field webhook_rows[] = {
    {.name = "name",
     .type = &rf_type_text,
     .offset = offsetof(struct rf_webhook, name),
     .required = true,
     .pattern = &webhook_name,
     .help = "The name under which `richtfest alerts login` stores the webhook's URL.",
     .example = "ops"},
    {.name = "format",
     .type = &rf_type_choice,
     .offset = offsetof(struct rf_webhook, format),
     .fallback = "slack",
     .choices = formats,
     .help = "The request body: `slack` (also Mattermost, Rocket.Chat and Google Chat), `discord`, `teams` (an "
             "Adaptive Card) or plain `text` (ntfy).",
     .example = "slack"},
};

const struct rf_table rf_webhook_table = {webhook_rows, RF_COUNT(webhook_rows), sizeof(struct rf_webhook), 0, 0};
