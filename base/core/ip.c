/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/ip.h"

#include "base/core/memory.h"

#include <arpa/inet.h>
#include <string.h>

bool rf_ip_parse(const char *text, struct rf_ip *ret)
{
    if (!text)
        return false;
    const char *slash = strchrnul(text, '/');
    rf_autofree char *address = rf_format("%.*s", (int)(slash - text), text);
    const bool six = strchr(address, ':') != NULL;
    const unsigned bits = six ? 128 : 32;
    *ret = (struct rf_ip){.family = six ? RF_IPV6 : RF_IPV4, .prefix = bits};
    if (inet_pton(six ? AF_INET6 : AF_INET, address, ret->bytes) != 1)
        return false;
    if (!*slash)
        return true;
    const size_t digits = strspn(slash + 1, "0123456789");
    ret->prefix = (unsigned)strtoul(slash + 1, NULL, 10);
    return digits >= 1 && digits <= 3 && !slash[1 + digits] && ret->prefix <= bits;
}

unsigned rf_ip_family(const char *text)
{
    struct rf_ip ip;
    return rf_ip_parse(text, &ip) ? ip.family : 0;
}

static bool same_leading_bits(const struct rf_ip *left, const struct rf_ip *right, unsigned bits)
{
    const unsigned whole = bits / 8, rest = bits % 8;
    return left->family == right->family && memcmp(left->bytes, right->bytes, whole) == 0 &&
           (!rest || (left->bytes[whole] ^ right->bytes[whole]) >> (8 - rest) == 0);
}

bool rf_ip_equal(const char *left, const char *right)
{
    struct rf_ip a, b;
    return rf_ip_parse(left, &a) && rf_ip_parse(right, &b) && same_leading_bits(&a, &b, 128);
}

bool rf_ip_overlap(const char *left, const char *right)
{
    struct rf_ip a, b;
    return rf_ip_parse(left, &a) && rf_ip_parse(right, &b) &&
           same_leading_bits(&a, &b, a.prefix < b.prefix ? a.prefix : b.prefix);
}

static bool is_outside(const char *text, const char *const *ranges, size_t count)
{
    struct rf_ip ip, range;
    if (!rf_ip_parse(text, &ip))
        return false;
    for (size_t i = 0; i < count; i++)
        if (rf_ip_parse(ranges[i], &range) && same_leading_bits(&ip, &range, range.prefix))
            return false;
    return true;
}

bool rf_ip_is_unicast(const char *text)
{
    static const char *const special[] = {"0.0.0.0/8", "127.0.0.0/8", "224.0.0.0/3", "::/127", "ff00::/8"};
    return is_outside(text, special, RF_COUNT(special));
}

bool rf_ip_is_public(const char *text)
{
    static const char *const local[] = {"10.0.0.0/8",     "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10",
                                        "169.254.0.0/16", "fc00::/7",      "fe80::/9"};
    return rf_ip_is_unicast(text) && is_outside(text, local, RF_COUNT(local));
}

bool rf_ip_is_loopback(const char *text)
{
    struct rf_ip ip;
    return rf_ip_parse(text, &ip) &&
           ((ip.prefix >= 8 && rf_ip_overlap(text, "127.0.0.0/8")) || (ip.prefix >= 127 && rf_ip_overlap(text, "::1")));
}
