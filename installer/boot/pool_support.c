/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/boot/pool_support.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "image/medium/medium.h"
#include "postinstall/model/location.h"

#include <string.h>

#define POOL_PACKAGE "thin-provisioning-tools" /* every release with pools has it, and no earlier one */
#define CEPH_PACKAGE "ceph-common"

static int require(bool has_pools, bool has_ceph, rf_error **err)
{
    rf_autojson json_t *pools = rf_pool_facts("");
    const char *name;
    json_t *pool;
    json_object_foreach(pools, name, pool)
    {
        const char *guest = json_string_value(json_array_get(json_object_get(pool, "guests"), 0));
        if (guest && !has_pools)
            return rf_fail(err, RF_BAD_MACHINE,
                           "that system has no storage pools, and %s has a disk in pool %s; first run "
                           "'richtfest guest move %s --pool main'",
                           guest, name, guest);
        if (guest && !has_ceph && strcmp(rf_pool_text(pool, "kind"), "ceph") == 0)
            return rf_fail(err, RF_BAD_MACHINE,
                           "that system has no Ceph client, and %s has a disk in pool %s; use an ISO from "
                           "'richtfest image build --with ceph'",
                           guest, name);
    }
    return 0;
}

int rf_medium_require_pools(const char *medium, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_MEDIUM_MANIFEST_FILE, medium);
    rf_autojson json_t *manifest = rf_json_load(path, RF_MANIFEST_MAX, NULL);
    const json_t *packages = json_object_get(json_object_get(manifest, "packages"), "node");
    return packages ? require(json_object_get(packages, POOL_PACKAGE), json_object_get(packages, CEPH_PACKAGE), err)
                    : 0;
}

static bool is_installed(const char *root, const char *package)
{
    rf_autofree char *list = rf_format("%s/var/lib/dpkg/info/%s.list", root, package);
    return rf_exists(list);
}

int rf_root_require_pools(const char *root, rf_error **err)
{
    return rf_exists(root) ? require(is_installed(root, POOL_PACKAGE), is_installed(root, CEPH_PACKAGE), err) : 0;
}
