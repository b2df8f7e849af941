/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/boot/pool_support.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "image/medium/medium.h"
#include "postinstall/model/location.h"
#include "postinstall/storage/ceph_client.h"

#include <string.h>

#define POOL_PACKAGE "thin-provisioning-tools" /* every release with pools has it, and no earlier one */

/* Either the packages of an ISO's manifest, or the directory of a boot environment. */
struct system {
    const json_t *packages;
    const char *root;
};

static bool has(const struct system *system, const char *package)
{
    rf_autofree char *list = system->root ? rf_format("%s/var/lib/dpkg/info/%s.list", system->root, package) : NULL;
    return list ? rf_exists(list) : json_object_get(system->packages, package) != NULL;
}

/* NULL if the pool needs no optional part. The other nodes rely on this one's Ceph, even if it hosts no guest. */
static const char *optional_package(const char *name, bool has_guest)
{
    rf_autojson json_t *pool = rf_pool_load("", name);
    if (rf_ceph_is_own(pool))
        return "ceph-osd";
    if (has_guest && rf_pool_ops_of(pool) == &rf_pool_ceph)
        return "ceph-common";
    return has_guest && rf_pool_ops_of(pool) == &rf_pool_zfs ? "zfs-dkms" : NULL;
}

static int require(const struct system *system, rf_error **err)
{
    rf_autojson json_t *pools = rf_pool_facts("");
    const char *name;
    json_t *pool;
    json_object_foreach(pools, name, pool)
    {
        const char *guest = json_string_value(json_array_get(json_object_get(pool, "guests"), 0));
        const char *package = optional_package(name, guest);
        if (guest && !has(system, POOL_PACKAGE))
            return rf_fail(err, RF_BAD_MACHINE,
                           "that system has no storage pools, and %s has a disk in pool %s; first run "
                           "'richtfest guest move %s --pool main'",
                           guest, name, guest);
        if (package && !has(system, package))
            return rf_fail(
                err, RF_BAD_MACHINE,
                "that system lacks %s, which pool %s needs; use an ISO from 'richtfest image build --with %s'", package,
                name, rf_json_field(pool, "kind"));
    }
    return 0;
}

int rf_medium_require_pools(const char *medium, rf_error **err)
{
    rf_autojson json_t *manifest = rf_medium_manifest_at(medium);
    const json_t *packages = json_object_get(json_object_get(manifest, "packages"), "node");
    return packages ? require(&(struct system){.packages = packages}, err) : 0;
}

int rf_root_require_pools(const char *root, rf_error **err)
{
    return rf_exists(root) ? require(&(struct system){.root = root}, err) : 0;
}
