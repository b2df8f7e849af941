/* SPDX-License-Identifier: GPL-3.0-or-later */
/* By ioctl, not by ip(8): this is on the critical path of a live migration. */
#include "postinstall/network/host_route.h"

#include "base/core/file.h"
#include "postinstall/model/node.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/route.h>
#include <string.h>
#include <sys/ioctl.h>

enum {
    METRIC = 7, /* identifies our routes, and wins over BIRD's 32 */
    TABLE_MAX = 16 << 20,
};

int rf_host_route_set(const char *address, bool present, rf_error **err)
{
    char bridge[] = RF_NETWORK_BRIDGE;
    struct sockaddr_in host = {.sin_family = AF_INET};
    /* The ioctl counts metrics from 1. */
    struct rtentry route = {.rt_flags = RTF_UP | RTF_HOST, .rt_metric = METRIC + 1, .rt_dev = bridge};
    if (inet_pton(AF_INET, address, &host.sin_addr) != 1)
        return rf_fail(err, RF_FAILED, "'%s' is not an IPv4 address", address);
    memcpy(&route.rt_dst, &host, sizeof(host));
    rf_autofd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && ioctl(fd, present ? SIOCADDRT : SIOCDELRT, &route) == 0)
        return 0;
    if (errno == EEXIST || errno == ESRCH || errno == ENODEV || errno == ENETDOWN)
        return 0;
    return rf_fail_errno(err, RF_FAILED, errno, "cannot %s the route to %s", present ? "add" : "remove", address);
}

static int remove_others(const json_t *wanted, rf_error **err)
{
    rf_autofree char *table = NULL;
    if (rf_read_file("/proc/net/route", TABLE_MAX, &table, NULL, err) < 0)
        return -1;
    for (char *rest = table; rest;) {
        char address[INET_ADDRSTRLEN];
        struct in_addr host;
        unsigned metric;
        if (sscanf(strsep(&rest, "\n"), RF_NETWORK_BRIDGE " %x %*x %*x %*u %*u %u", &host.s_addr, &metric) != 2)
            continue;
        inet_ntop(AF_INET, &host, address, sizeof(address));
        if (metric == METRIC && !json_object_get(wanted, address) && rf_host_route_set(address, false, err) < 0)
            return -1;
    }
    return 0;
}

int rf_host_routes_sync(const json_t *wanted, rf_error **err)
{
    const char *address;
    json_t *unused;
    json_object_foreach((json_t *)wanted, address, unused)
    {
        if (rf_host_route_set(address, true, err) < 0)
            return -1;
    }
    return remove_others(wanted, err);
}
