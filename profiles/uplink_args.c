/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/uplink_args.h"

#include "base/core/ip.h"
#include "base/core/memory.h"
#include "profiles/schema/patterns_uplink.h"
#include "profiles/yaml/text.h"

#include <arpa/inet.h>
#include <string.h>

#define BLANKS " \t\n"
#define DIGITS "0123456789"
#define IP_SYNTAX "ip=ADDRESS::GATEWAY:PREFIX::NIC:none, with IPv6 addresses in brackets, or ip=dhcp"

struct parser {
    struct rf_uplink_args *args;
    json_t *macs;          /* name -> MAC address, from ifname= */
    const char *interface; /* named by ip= */
    const char *parent;    /* named by vlan= */
};

/* Cuts the next colon-separated field off *rest, without the brackets of an IPv6 address. "" after the last. */
static char *next_field(char **rest)
{
    char *field = *rest, *close = *field == '[' ? strchr(field, ']') : NULL;
    char *end = strchrnul(close ? close : field, ':');
    *rest = *end ? end + 1 : end;
    *end = '\0';
    if (!close || close + 1 != end)
        return field;
    *close = '\0';
    return field + 1;
}

static int check(const struct rf_pattern *pattern, const char *text, rf_error **err)
{
    rf_autofree char *problem = rf_pattern_check(pattern, text);
    return problem ? rf_fail(err, RF_USAGE, "%s", problem) : 0;
}

static void set(char **target, const char *text)
{
    char *copy = rf_strdup(text);
    free(*target);
    *target = copy;
}

static void append(struct rf_texts *list, const char *text)
{
    *(char **)rf_array_add(&list->items, &list->count, sizeof(*list->items)) = rf_strdup(text);
}

static int append_ip(struct rf_texts *list, const char *text, rf_error **err)
{
    if (!*text)
        return 0;
    append(list, text);
    return check(&rf_pattern_ip, text, err);
}

static int parse_number(const char *text, const char *what, unsigned min, unsigned max, unsigned *ret, rf_error **err)
{
    const unsigned long number = strtoul(text, NULL, 10);
    if (text[strspn(text, DIGITS)] || number < min || number > max)
        return rf_fail(err, RF_USAGE, "the %s must be a number from %u to %u", what, min, max);
    *ret = (unsigned)number;
    return 0;
}

/* "[MTU][:MAC]" at the end of ip= and bond=. */
static int parse_mtu(struct rf_uplink *uplink, const char *mtu, const char *mac, rf_error **err)
{
    if (*mac)
        return rf_fail(err, RF_USAGE, "changing the MAC address is not supported; select a NIC with ifname=NAME:MAC");
    return *mtu ? parse_number(mtu, "MTU", RF_MTU_MIN, RF_MTU_MAX, &uplink->mtu, err) : 0;
}

static int parse_prefix(const char *mask, bool six, unsigned *ret, rf_error **err)
{
    struct in_addr dotted;
    if (six || inet_pton(AF_INET, mask, &dotted) != 1)
        return parse_number(six && !*mask ? "64" : mask, "prefix length", 1, six ? 128 : 32, ret, err);
    const uint32_t hosts = ~ntohl(dotted.s_addr);
    *ret = 32 - (unsigned)__builtin_popcount(hosts);
    return *ret && !(hosts & (hosts + 1)) ? 0 : rf_fail(err, RF_USAGE, "%s is not a netmask", mask);
}

/* The first address of a family is its primary address. */
static int add_address(struct rf_uplink *uplink, const char *ip, const char *mask, const char *gateway, rf_error **err)
{
    const bool six = rf_ip_family(ip) == RF_IPV6;
    char **primary = six ? &uplink->address6 : &uplink->address, **router = six ? &uplink->gateway6 : &uplink->gateway;
    unsigned prefix = 0;
    if (!rf_ip_family(ip))
        return rf_fail(err, RF_USAGE, "expected " IP_SYNTAX);
    if (check(&rf_pattern_ip, ip, err) < 0 || parse_prefix(mask, six, &prefix, err) < 0 ||
        (*gateway && check(&rf_pattern_ip, gateway, err) < 0))
        return -1;
    if (*gateway && (rf_ip_family(gateway) != rf_ip_family(ip) || rf_ip_equal(gateway, ip)))
        return rf_fail(err, RF_USAGE, "%s cannot be the gateway of %s", gateway, ip);
    if (*gateway && *router && !rf_ip_equal(gateway, *router))
        return rf_fail(err, RF_USAGE, "the uplink already has the gateway %s", *router);
    rf_autofree char *address = rf_format("%s/%u", ip, prefix);
    if (*primary)
        append(&uplink->extra_addresses, address);
    else
        set(primary, address);
    if (*gateway && rf_ip_family(*primary))
        set(router, gateway);
    return 0;
}

/* The families that a method, or a comma-separated list of methods, configures automatically; -1 if unknown. */
static int method_families(const char *list)
{
    static const struct rf_choice methods[] = {{"none", 0},
                                               {"off", 0},
                                               {"static", 0},
                                               {"dhcp", RF_IPV4},
                                               {"on", RF_IPV4},
                                               {"any", RF_IPV4},
                                               {"single-dhcp", RF_IPV4},
                                               {"dhcp6", RF_IPV6},
                                               {"auto6", RF_IPV6},
                                               {"either6", RF_IPV6}};
    const size_t length = strcspn(list, ",");
    for (size_t i = 0; i < RF_COUNT(methods); i++)
        if (strlen(methods[i].name) == length && strncmp(list, methods[i].name, length) == 0)
            return methods[i].value | (list[length] ? method_families(list + length + 1) : 0);
    return -1;
}

/* A static address that came first stays, as an extra address. */
static void set_automatic(struct rf_uplink *uplink, char **address, const char *gateway, const char *word)
{
    if (gateway)
        return;
    if (rf_ip_family(*address))
        append(&uplink->extra_addresses, *address);
    set(address, word);
}

static int use_method(struct parser *parser, const char *interface, const char *method, rf_error **err)
{
    struct rf_uplink *uplink = &parser->args->uplink;
    const int families = *method ? method_families(method) : 0;
    if (families < 0)
        return rf_fail(err, RF_USAGE, "unknown method; use none, dhcp, dhcp6 or auto6");
    if (*interface && parser->interface && strcmp(interface, parser->interface) != 0)
        return rf_fail(err, RF_USAGE, "another ip= names a different interface; configure the uplink only");
    if (*interface)
        parser->interface = interface;
    if (families & RF_IPV4)
        set_automatic(uplink, &uplink->address, uplink->gateway, "dhcp");
    if (families & RF_IPV6)
        set_automatic(uplink, &uplink->address6, uplink->gateway6, "auto");
    return 0;
}

/* After the method: "[MTU][:MAC]", or "DNS[:DNS[:NTP]]". */
static int parse_ip_tail(struct rf_uplink *uplink, char *rest, rf_error **err)
{
    const char *first = next_field(&rest);
    if (!strpbrk(first, ".:"))
        return parse_mtu(uplink, first, rest, err);
    if (append_ip(&uplink->dns, first, err) < 0 || append_ip(&uplink->dns, next_field(&rest), err) < 0 ||
        append_ip(&uplink->ntp, next_field(&rest), err) < 0)
        return -1;
    return *rest ? rf_fail(err, RF_USAGE, "too many fields; expected " IP_SYNTAX) : 0;
}

static int parse_ip(struct parser *parser, char *rest, rf_error **err)
{
    struct rf_uplink *uplink = &parser->args->uplink;
    const char *first = next_field(&rest), *second = next_field(&rest);
    if (method_families(first) >= 0 && !*second && !*rest)
        return use_method(parser, "", first, err);
    if (method_families(second) >= 0)
        return use_method(parser, first, second, err) < 0 ? -1 : parse_ip_tail(uplink, rest, err);
    const char *gateway = next_field(&rest), *mask = next_field(&rest);
    next_field(&rest); /* the host name comes from the profile */
    const char *interface = next_field(&rest), *method = next_field(&rest);
    if ((*first || !*method) && add_address(uplink, first, mask, gateway, err) < 0)
        return -1;
    return use_method(parser, interface, method, err) < 0 ? -1 : parse_ip_tail(uplink, rest, err);
}

static int parse_nameserver(struct parser *parser, char *rest, rf_error **err)
{
    return append_ip(&parser->args->uplink.dns, *rest == '[' ? next_field(&rest) : rest, err);
}

/* The ID is part of the name: "vlan0005", "vlan5", "eth0.5". */
static int parse_vlan(struct parser *parser, char *rest, rf_error **err)
{
    const char *name = next_field(&rest), *dot = strrchr(name, '.');
    const char *id = dot ? dot + 1 : strncmp(name, "vlan", 4) == 0 ? name + 4 : name;
    if (parser->parent)
        return rf_fail(err, RF_USAGE, "the uplink can have only one VLAN");
    parser->parent = rest;
    return parse_number(id, "VLAN ID in vlan=NIC.ID:NIC", 1, RF_VLAN_MAX, &parser->args->uplink.vlan, err);
}

/* By its name or number. */
static bool take_bond_choice(char **target, const struct rf_choice *choice, const char *text)
{
    for (; choice->name; choice++)
        if (strcmp(text, choice->name) == 0 || (text[0] == '0' + choice->value && !text[1])) {
            set(target, choice->name);
            return true;
        }
    return false;
}

static int parse_bond(struct parser *parser, char *rest, rf_error **err)
{
    struct rf_uplink *uplink = &parser->args->uplink;
    next_field(&rest);
    char *members = next_field(&rest), *options = next_field(&rest);
    if (!*members || uplink->bond.members.count)
        return rf_fail(err, RF_USAGE, "expected one bond=NAME:NIC,NIC[:mode=MODE]");
    while (members)
        append(&uplink->bond.members, strsep(&members, ","));
    while (options) {
        const char *option = strsep(&options, ",");
        if (strncmp(option, "mode=", 5) == 0 && !take_bond_choice(&uplink->bond.mode, rf_bond_modes, option + 5))
            return rf_fail(err, RF_USAGE, "unknown bonding mode; use for example active-backup or 802.3ad");
        if (rf_starts_with(option, "xmit_hash_policy="))
            take_bond_choice(&uplink->bond.hash, rf_bond_hashes, strchr(option, '=') + 1);
    }
    return parse_mtu(uplink, rest, "", err);
}

static int parse_ifname(struct parser *parser, char *rest, rf_error **err)
{
    const char *name = next_field(&rest);
    json_object_set_new(parser->macs, name, json_string(rest));
    return check(&rf_pattern_mac, rest, err);
}

/* PXELINUX writes "01-aa-bb-cc-dd-ee-ff", with the hardware type in front. */
static int parse_bootif(struct parser *parser, char *rest, rf_error **err)
{
    rf_autofree char *mac = rf_replace(strlen(rest) == 20 ? rest + 3 : rest, "-", ":");
    set(&parser->args->nic, mac);
    return check(&rf_pattern_mac, mac, err);
}

static int parse_proxy(struct parser *parser, char *rest, rf_error **err)
{
    if (strchr(rest, '@'))
        return rf_fail(err, RF_USAGE,
                       "the kernel logs its arguments, so they must not hold credentials; embed the "
                       "profile and set network.proxy there");
    set(&parser->args->proxy, rest);
    return check(&rf_pattern_proxy, rest, err);
}

static const struct argument {
    const char *prefix;
    int (*parse)(struct parser *parser, char *value, rf_error **err);
} arguments[] = {
    {"ip=", parse_ip},
    {"nameserver=", parse_nameserver},
    {"vlan=", parse_vlan},
    {"bond=", parse_bond},
    {"ifname=", parse_ifname},
    {"BOOTIF=", parse_bootif},
    {"richtfest.proxy=", parse_proxy},
};

static const struct argument *argument_of(const char *word)
{
    for (size_t i = 0; i < RF_COUNT(arguments); i++)
        if (rf_starts_with(word, arguments[i].prefix))
            return &arguments[i];
    return NULL;
}

char *rf_uplink_args_filter(const char *cmdline, bool network)
{
    rf_autofree char *copy = rf_strdup(cmdline);
    char *text = rf_strdup(""), *rest = NULL;
    for (char *word = strtok_r(copy, BLANKS, &rest); word; word = strtok_r(NULL, BLANKS, &rest))
        if ((argument_of(word) != NULL) == network)
            rf_append(&text, "%s%s", *text ? " " : "", word);
    return text;
}

static void resolve_name(const struct parser *parser, char **name)
{
    const char *mac = *name ? rf_json_string(parser->macs, *name) : NULL;
    if (mac)
        set(name, mac);
}

static void finish(const struct parser *parser)
{
    struct rf_uplink *uplink = &parser->args->uplink;
    const char *nic = parser->parent ? parser->parent : parser->interface;
    if (nic && *nic)
        set(&parser->args->nic, nic);
    resolve_name(parser, &parser->args->nic);
    for (size_t i = 0; i < uplink->bond.members.count; i++)
        resolve_name(parser, &uplink->bond.members.items[i]);
    if (uplink->address6 && !uplink->address)
        set(&uplink->address, "none");
}

int rf_uplink_args_parse(const char *cmdline, struct rf_uplink_args *ret, rf_error **err)
{
    rf_autofree char *copy = rf_strdup(cmdline ? cmdline : "");
    rf_autojson json_t *macs = json_object();
    struct parser parser = {.args = ret, .macs = macs};
    char *rest = NULL;
    *ret = (struct rf_uplink_args){0};
    for (char *word = strtok_r(copy, BLANKS, &rest); word; word = strtok_r(NULL, BLANKS, &rest)) {
        const struct argument *argument = argument_of(word);
        if (!argument)
            continue;
        rf_autofree char *shown = rf_shown(argument->parse == parse_proxy ? argument->prefix : word);
        if (argument->parse(&parser, word + strlen(argument->prefix), err) < 0)
            return rf_wrap(err, "invalid kernel argument %s", shown);
    }
    finish(&parser);
    return 0;
}

static void free_texts(struct rf_texts *list)
{
    for (size_t i = 0; i < list->count; i++)
        free(list->items[i]);
    free(list->items);
}

void rf_uplink_args_clear(struct rf_uplink_args *args)
{
    struct rf_uplink *uplink = &args->uplink;
    free(uplink->address);
    free(uplink->gateway);
    free(uplink->address6);
    free(uplink->gateway6);
    free(uplink->bond.mode);
    free(uplink->bond.hash);
    free_texts(&uplink->extra_addresses);
    free_texts(&uplink->dns);
    free_texts(&uplink->ntp);
    free_texts(&uplink->bond.members);
    free(args->nic);
    free(args->proxy);
    *args = (struct rf_uplink_args){0};
}
