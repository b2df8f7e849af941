/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ceph/deploy.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/tools/pool_mount.h"
#include "postinstall/ceph/maintain.h"
#include "postinstall/ceph/monitor.h"
#include "postinstall/ceph/osd.h"
#include "postinstall/model/location.h"

#include <string.h>

enum { WAIT_SECONDS = 300, POLL_SECONDS = 5, FEWEST_GROUPS = 32, GROUPS_PER_OSD = 100 };

typedef int condition(const struct rf_ceph *ceph, rf_error **err);

static int await(const struct rf_ceph *ceph, condition *holds, double seconds, rf_error **err)
{
    for (const double deadline = rf_now() + seconds; rf_now() < deadline; sleep(POLL_SECONDS))
        if (holds(ceph, NULL) == 0)
            return 0;
    return holds(ceph, err);
}

static int has_quorum(const struct rf_ceph *ceph, rf_error **err)
{
    (void)ceph;
    return rf_ceph_tell(RF_ARGV("mon", "stat"), NULL, err) < 0
               ? rf_wrap(err, "two of Ceph's three monitors must be running")
               : 0;
}

static int check_osd(const json_t *osds, const char *uuid, const char *device, rf_error **err)
{
    for (size_t i = 0; i < json_array_size(osds); i++) {
        const json_t *osd = json_array_get(osds, i);
        if (rf_json_is(osd, "uuid", uuid))
            return rf_json_true(osd, "up")
                       ? 0
                       : rf_fail(err, RF_FAILED, "the OSD on %s is down; see 'journalctl -u ceph-osd@%s'", device,
                                 rf_json_field(osd, "id"));
    }
    return rf_fail(err, RF_FAILED, "the OSD on %s has been removed from Ceph; " RF_CEPH_WIPE, device);
}

static int osds_are_up(const struct rf_ceph *ceph, rf_error **err)
{
    rf_autojson json_t *osds = rf_ceph_osds(err), *local = osds ? rf_ceph_local_osds(ceph) : NULL;
    const char *uuid;
    json_t *device;
    json_object_foreach(local, uuid, device)
    {
        if (check_osd(osds, uuid, json_string_value(device), err) < 0)
            return -1;
    }
    return osds ? 0 : -1;
}

static unsigned groups_for(const json_t *osds)
{
    size_t working = 0;
    unsigned groups = FEWEST_GROUPS;
    for (size_t i = 0; i < json_array_size(osds); i++)
        working += rf_json_true(json_array_get(osds, i), "up");
    while (2 * groups * RF_CEPH_COPIES <= working * GROUPS_PER_OSD)
        groups *= 2;
    return groups;
}

/* Ceph's defaults are three copies on three hosts, and two for I/O. Several manager modules do not load on Debian 13. */
static int provide_pool(const struct rf_ceph *ceph, rf_error **err)
{
    const char *name = ceph->pool->name;
    rf_autojson json_t *osds = rf_ceph_osds(err),
                       *pools = osds ? rf_ceph_ask(RF_ARGV("osd", "pool", "ls", "detail"), err) : NULL;
    const json_t *pool = rf_json_find(pools, "pool_name", name);
    rf_autofree char *groups = rf_format("%u", groups_for(osds));
    if (!pools)
        return -1;
    if (json_object_size(json_object_get(pool, "application_metadata")))
        return rf_json_integer(pool, "pg_num_target", 0) >= groups_for(osds)
                   ? 0
                   : rf_ceph_tell(RF_ARGV("osd", "pool", "set", name, "pg_num", groups), NULL, err);
    if (rf_ceph_hosts(osds, "") < RF_CEPH_COPIES)
        return rf_fail(err, RF_FAILED, "Ceph has disks on only %zu of %d members; see 'richtfest status' on each",
                       rf_ceph_hosts(osds, ""), RF_CEPH_COPIES);
    if (rf_ceph_tell(RF_ARGV("health", "mute", "MGR_MODULE_DEPENDENCY", "--sticky"), NULL, err) < 0 ||
        rf_ceph_tell(RF_ARGV("osd", "pool", "create", name, groups), NULL, err) < 0)
        return -1;
    return rf_ceph_tell(RF_ARGV("osd", "pool", "application", "enable", name, "rbd"), NULL, err);
}

static int is_active(const struct rf_ceph *ceph, rf_error **err)
{
    rf_autojson json_t *status = rf_ceph_ask(RF_ARGV("status"), err);
    const json_t *groups = json_object_get(status, "pgmap"), *states = json_object_get(groups, "pgs_by_state");
    bool active = rf_json_integer(groups, "num_pgs", 0) >= FEWEST_GROUPS;
    for (size_t i = 0; i < json_array_size(states); i++)
        active &= rf_starts_with(rf_json_field(json_array_get(states, i), "state_name"), "active");
    if (status && !active)
        return rf_fail(err, RF_FAILED, "some data of pool %s is unavailable; see 'sudo ceph status'", ceph->pool->name);
    return status ? 0 : -1;
}

/* One daemon's failure keeps no other from starting. Only a node without the pool waits long, because a run holds the
 * node lock. */
static int start(struct rf_ceph *ceph, rf_error **err)
{
    const bool connected = rf_pool_mounted(ceph->pool->name);
    int result = rf_ceph_start_monitor(ceph, err);
    rf_ceph_start_osds(ceph, false, NULL);
    if (await(ceph, has_quorum, connected ? 0 : WAIT_SECONDS, result ? NULL : err) < 0)
        return -1;
    result |= rf_ceph_remove_former(ceph->profile, result ? NULL : err);
    result |= rf_ceph_start_osds(ceph, true, result ? NULL : err);
    result |= rf_ceph_join_monitors(ceph, result ? NULL : err);
    result = result ?: await(ceph, osds_are_up, RF_SERVICE_SECONDS, err);
    result = result ?: await(ceph, rf_ceph_monitor_is_up, RF_SERVICE_SECONDS, err);
    if (await(ceph, provide_pool, connected ? 0 : WAIT_SECONDS, result ? NULL : err) < 0)
        return -1;
    return connected ? result : result | await(ceph, is_active, WAIT_SECONDS, result ? NULL : err);
}

/* The fsid derives from the name, so a renamed pool would be an empty Ceph. */
static int refuse_rename(const struct rf_ceph *ceph, rf_error **err)
{
    rf_autojson json_t *pools = rf_ceph_settings(ceph) ? NULL : rf_pool_facts("");
    for (void *at = json_object_iter(pools); at; at = json_object_iter_next(pools, at)) {
        const char *name = json_object_iter_key(at);
        rf_autojson json_t *record = rf_pool_load("", name);
        if (rf_ceph_is_own(record) && strcmp(name, ceph->pool->name) != 0)
            return rf_fail(err, RF_FAILED,
                           "the nodes' Ceph belongs to pool %s, which cannot be renamed; restore that name, or remove "
                           "the pool (" RF_DOCS "/how-to/ceph.md)",
                           name);
    }
    return 0;
}

static int apply(struct rf_step_env *env, const void *profile, rf_error **err)
{
    rf_autoceph struct rf_ceph ceph = {0};
    (void)env;
    if (!rf_exists("/usr/bin/ceph-osd"))
        return rf_fail(err, RF_FAILED, "this node has no Ceph; deploy an ISO from 'richtfest image build --with ceph'");
    if (rf_ceph_open(profile, &ceph, err) < 0 || refuse_rename(&ceph, err) < 0)
        return -1;
    const int chosen = rf_ceph_choose_monitors(&ceph, err);
    if (!rf_ceph_settings(&ceph) || rf_ceph_configure(&ceph, chosen ? NULL : err) < 0)
        return -1;
    return chosen | start(&ceph, chosen ? NULL : err);
}

const struct rf_step_ops rf_step_ceph = {.name = "ceph", .apply = apply};
