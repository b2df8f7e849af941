/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/addresses.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <string.h>

static void release(struct ifaddrs **list)
{
    if (*list)
        freeifaddrs(*list);
}

static bool is_card(const struct ifaddrs *entry)
{
    return !(entry->ifa_flags & IFF_LOOPBACK) && entry->ifa_addr;
}

static bool is_global(const struct ifaddrs *entry)
{
    if (!is_card(entry))
        return false;
    if (entry->ifa_addr->sa_family == AF_INET) {
        const struct sockaddr_in *address = (const void *)entry->ifa_addr;
        return (ntohl(address->sin_addr.s_addr) >> 16) != 0xa9fe; /* 169.254/16: RFC 3927 */
    }
    if (entry->ifa_addr->sa_family == AF_INET6) {
        const struct sockaddr_in6 *address = (const void *)entry->ifa_addr;
        return !IN6_IS_ADDR_LINKLOCAL(&address->sin6_addr);
    }
    return false;
}

static char *addresses_in(const struct ifaddrs *list, const char *name, int family)
{
    char *text = NULL, host[NI_MAXHOST];
    for (const struct ifaddrs *entry = list; entry; entry = entry->ifa_next)
        if (is_global(entry) && strcmp(entry->ifa_name, name) == 0 && entry->ifa_addr->sa_family == family &&
            getnameinfo(entry->ifa_addr, family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6),
                        host, sizeof(host), NULL, 0, NI_NUMERICHOST) == 0)
            rf_append(&text, "%s%s", text ? " " : "", host);
    return text;
}

static char *address_of(const struct ifaddrs *list, const char *name)
{
    char *text = addresses_in(list, name, AF_INET);
    return text ? text : addresses_in(list, name, AF_INET6);
}

char *rf_addresses_text(void)
{
    RF_CLEANUP(release) struct ifaddrs *list = NULL;
    char *text = NULL;
    if (getifaddrs(&list) < 0)
        return rf_strdup("cannot read the IP addresses");
    for (const struct ifaddrs *entry = list; entry; entry = entry->ifa_next) {
        if (!is_card(entry) || entry->ifa_addr->sa_family != AF_PACKET)
            continue;
        rf_autofree char *address = address_of(list, entry->ifa_name);
        rf_autofree char *hardware = rf_format("/sys/class/net/%s/device", entry->ifa_name);
        if (!address && !rf_exists(hardware)) /* a guest's end of a bridge is nobody's card */
            continue;
        const char *none = entry->ifa_flags & IFF_RUNNING ? "no address yet" : "no carrier (cable?)";
        rf_append(&text, "%s%s %s", text ? ", " : "", entry->ifa_name, address ? address : none);
    }
    return text ? text : rf_strdup("no NIC found");
}

static bool any_global(void)
{
    RF_CLEANUP(release) struct ifaddrs *list = NULL;
    if (getifaddrs(&list) < 0)
        return false;
    for (const struct ifaddrs *entry = list; entry; entry = entry->ifa_next)
        if (is_global(entry))
            return true;
    return false;
}

bool rf_addresses_wait(unsigned seconds)
{
    double deadline = rf_now() + seconds;
    while (!any_global()) {
        if (rf_now() > deadline)
            return false;
        usleep(100000); /* a DHCP lease comes within a second or two: back-off would cost more than looking */
    }
    return true;
}
