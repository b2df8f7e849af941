/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/ports.h"

#include "base/core/memory.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

static int set_up(const char *device, bool up, rf_error **err)
{
    struct ifreq request = {};
    snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", device);
    rf_autofd int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || ioctl(fd, SIOCGIFFLAGS, &request) < 0)
        return errno == ENODEV ? 0 : rf_fail_errno(err, RF_FAILED, errno, "cannot query interface %s", device);
    if (!(request.ifr_flags & IFF_UP) == !up)
        return 0;
    request.ifr_flags ^= IFF_UP;
    if (ioctl(fd, SIOCSIFFLAGS, &request) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot set interface %s %s", device, up ? "up" : "down");
    return 0;
}

int rf_ports_connect(const struct rf_node_guest *guest, bool connected, rf_error **err)
{
    if (set_up(guest->port, connected, err) < 0)
        return -1;
    return guest->bridge ? set_up(guest->lan_port, connected, err) : 0;
}
