/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/route_monitor.h"

#include "postinstall/libvirt/libvirt.h"
#include "postinstall/network/host_route.h"

enum { CONNECT_SECONDS = 60, RESYNC_MS = 10000 };

struct monitor {
    const json_t *addresses;
    bool resync; /* periodically, because a recreated bridge loses its routes without an event */
};

/* Makes no call to the daemon, which holds the domain's lock for much of a migration's switchover. */
static int on_lifecycle(virConnectPtr connection, virDomainPtr domain, int event, int detail, void *data)
{
    (void)connection;
    struct monitor *monitor = data;
    const char *address = rf_json_string(monitor->addresses, virDomainGetName(domain));
    const bool runs = event == VIR_DOMAIN_EVENT_RESUMED ||
                      (event == VIR_DOMAIN_EVENT_STARTED && detail != VIR_DOMAIN_EVENT_STARTED_MIGRATED);
    const bool halts = event == VIR_DOMAIN_EVENT_SUSPENDED || event == VIR_DOMAIN_EVENT_STOPPED;
    if (address && (runs || halts) && rf_host_route_set(address, runs, NULL) < 0)
        monitor->resync = true; /* reports the error */
    return 0;
}

static void on_timer(int timer, void *data)
{
    (void)timer;
    ((struct monitor *)data)->resync = true;
}

static int resync(virConnectPtr connection, struct monitor *monitor, rf_error **err)
{
    rf_autojson json_t *wanted = json_object();
    rf_autofree virDomainPtr *domains = NULL;
    const int count = virConnectListAllDomains(connection, &domains, VIR_CONNECT_LIST_DOMAINS_RUNNING);
    if (count < 0)
        return rf_libvirt_fail(err, "cannot list the running guests");
    for (int i = 0; i < count; i++) {
        const char *address = rf_json_string(monitor->addresses, virDomainGetName(domains[i]));
        if (address)
            json_object_set_new(wanted, address, json_true());
        virDomainFree(domains[i]);
    }
    monitor->resync = false;
    return rf_host_routes_sync(wanted, err);
}

int rf_route_monitor(const char *uri, const json_t *addresses, rf_error **err)
{
    struct monitor monitor = {.addresses = addresses, .resync = true};
    if (virEventRegisterDefaultImpl() < 0)
        return rf_libvirt_fail(err, "cannot start libvirt's event loop");
    rf_autolibvirt rf_libvirt *libvirt = rf_libvirt_new(uri, CONNECT_SECONDS);
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    if (!connection)
        return -1;
    if (virConnectDomainEventRegister(connection, on_lifecycle, &monitor, NULL) < 0 ||
        virEventAddTimeout(RESYNC_MS, on_timer, &monitor, NULL) < 0)
        return rf_libvirt_fail(err, "cannot subscribe to guest events");
    do {
        if (monitor.resync && resync(connection, &monitor, err) < 0)
            return -1;
    } while (virEventRunDefaultImpl() == 0 && virConnectIsAlive(connection) == 1);
    return rf_fail(err, RF_FAILED, "lost the connection to libvirt");
}
