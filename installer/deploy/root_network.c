/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/deploy/root_network.h"

#include "base/core/memory.h"
#include "installer/boot/boot_choice.h"
#include "postinstall/network/http_proxy.h"
#include "postinstall/uplink/uplink_config.h"

#include <string.h>

static bool same_settings(const struct rf_uplink_files *a, const struct rf_uplink_files *b)
{
    rf_autofree char *left = rf_uplink_files_macs(a), *right = rf_uplink_files_macs(b);
    return rf_uplink_file_equal(a, b, RF_FILE_SETTINGS) && strcasecmp(left ? left : "", right ? right : "") == 0;
}

/* Settings that never worked, such as those that were rolled back, are left to the node's own `apply`, which can roll
 * them back again. */
static struct rf_uplink_files keep_proven(const rf_profile *profile, const char *root)
{
    rf_autouplinkfiles struct rf_uplink_files former = rf_uplink_files_read(root);
    rf_autouplinkfiles struct rf_uplink_files files = rf_uplink_config(profile, &former);
    return rf_uplink_files_copy(former.text[RF_FILE_NIC] && !same_settings(&former, &files) ? &former : &files);
}

static struct rf_uplink_files files_for(const rf_deploy *deploy)
{
    rf_autofree char *root = rf_deploy_root(deploy, "");
    if (deploy->beside) {
        rf_autofree char *name = rf_format("/" RF_ROOTS_DIR "/%u", deploy->beside->running);
        rf_autofree char *running = rf_deploy_top(deploy, name);
        return keep_proven(deploy->profile, running);
    }
    if (rf_json_string(deploy->machine->network, "failure"))
        return keep_proven(deploy->profile, root);
    rf_autouplinkfiles struct rf_uplink_files live = rf_uplink_files_read(""), former = rf_uplink_files_read(root);
    /* A repair that is booted without ip= keeps what the installation was given. */
    const bool inherit = former.text[RF_FILE_BOOT_ARGS] && !live.text[RF_FILE_BOOT_ARGS];
    return rf_uplink_config(deploy->profile, inherit ? &former : &live);
}

bool rf_root_network_is_written(const rf_deploy *deploy)
{
    rf_autofree char *root = rf_deploy_root(deploy, "");
    rf_autouplinkfiles struct rf_uplink_files files = files_for(deploy), found = rf_uplink_files_read(root);
    return rf_uplink_files_equal(&files, &found) && rf_http_proxy_is_written(root, deploy->profile);
}

int rf_root_network_write(const rf_deploy *deploy, rf_error **err)
{
    rf_autofree char *root = rf_deploy_root(deploy, "");
    rf_autouplinkfiles struct rf_uplink_files files = files_for(deploy);
    return rf_uplink_files_write(root, &files, err) < 0 ? -1 : rf_http_proxy_write(root, deploy->profile, err);
}
