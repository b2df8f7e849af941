/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/root_health.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/engine/encryption.h"
#include "installer/run/addresses.h"
#include "raid/disk/arrays.h"
#include "raid/volume/key.h"

#include <string.h>

enum { ADDRESS_SECONDS = 60 };

/* An array that has lost members does its work; that is its disks' matter and not this root's. */
static int check_arrays(const char *sysroot, rf_error **err)
{
    rf_autojson json_t *arrays = rf_arrays_json(sysroot, 0);
    if (json_array_size(arrays) < 2)
        return rf_fail(err, RF_FAILED, "only %zu of the node's two arrays are active", json_array_size(arrays));
    for (size_t i = 0; i < json_array_size(arrays); i++) {
        const json_t *array = json_array_get(arrays, i);
        const char *state = rf_json_string(array, "state");
        if (strcmp(state, "inactive") == 0 || strcmp(state, "broken") == 0)
            return rf_fail(err, RF_FAILED, "array %s is %s", rf_json_string(array, "name"), state);
    }
    return 0;
}

static int check_mounted(const char *sysroot, const char *path, rf_error **err)
{
    rf_autofree char *where = rf_format("%s%s", sysroot, path);
    return rf_is_mounted(where) ? 0 : rf_fail(err, RF_FAILED, "nothing is mounted at %s", path);
}

int rf_root_health_disks(const char *sysroot, rf_error **err)
{
    /* What waits for a person, or for a server elsewhere, would wait in any other root, too. */
    const bool locked = rf_encryption_locked(sysroot);
    if (check_arrays(sysroot, err) < 0 || (!locked && check_mounted(sysroot, RF_POOL_DIR, err) < 0))
        return -1;
    return check_mounted(sysroot, RF_STATE_DIR, err);
}

int rf_root_health_keys(rf_runner *runner, const char *sysroot, enum rf_unlock unlock, rf_error **err)
{
    const struct rf_layout_encryption encryption = {.unlock = unlock};
    struct rf_step_env env = {.runner = runner};
    if (unlock != RF_UNLOCK_TPM2 || !rf_encryption_locked(sysroot) || rf_keys_try(&env, &encryption, err) == 0)
        return 0;
    return rf_wrap(err, "the encrypted storage is locked and this boot environment cannot use the TPM");
}

/* The daemon does not run while the images volume is locked; its program and libraries must still load. */
static int check_libvirt(rf_runner *runner, const char *sysroot, rf_error **err)
{
    if (rf_encryption_locked(sysroot))
        return rf_run_argv(runner, RF_ARGV("libvirtd", "--version"), err);
    return rf_run_argv(runner, RF_ARGV("virsh", "--connect", "qemu:///system", "version", "--daemon"), err);
}

int rf_root_health(rf_runner *runner, const char *sysroot, enum rf_unlock unlock, rf_error **err)
{
    if (rf_root_health_disks(sysroot, err) < 0 || rf_root_health_keys(runner, sysroot, unlock, err) < 0)
        return -1;
    if (rf_run_argv(runner, RF_ARGV("systemctl", "is-active", "--quiet", "ssh.service"), err) < 0)
        return rf_wrap(err, "SSH is not running");
    if (check_libvirt(runner, sysroot, err) < 0)
        return rf_wrap(err, "libvirt is not responding");
    if (!rf_addresses_wait(ADDRESS_SECONDS))
        return rf_fail(err, RF_FAILED, "no NIC has a reachable IP address");
    return 0;
}
