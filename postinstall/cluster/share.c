/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/share.h"

#include "base/core/ident.h"
#include "base/core/memory.h"
#include "postinstall/cluster/backup_keys.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/cluster/update.h"

enum { SUBMIT_SECONDS = 300 };

int rf_alert_secret_publish(const char *root, rf_runner *runner, const char *channel, const char *secret,
                            rf_error **err)
{
    char login[RF_UUID_TEXT];
    rf_autocluster rf_cluster *cluster = rf_cluster_load(root, NULL);
    if (!cluster || !rf_sections_followed(root, "monitoring"))
        return 0;
    rf_uuid_random(login);
    rf_autojson json_t *patch =
        json_pack("{s:{s:{s:{s:s,s:s}}}}", "secrets", "alerts", channel, "secret", secret, "login", login);
    if (!patch)
        return rf_fail(err, RF_USAGE, "the secret is not UTF-8");
    const struct rf_cluster_update update = {.patch = patch, .minority = true};
    return rf_cluster_update(cluster, runner, &update, err) < 0 ? -1 : 1;
}

int rf_backup_keys_submit(const rf_cluster *cluster, rf_runner *runner, const char *directory, bool replace,
                          rf_error **err)
{
    rf_autojson json_t *keys = rf_backup_keys_read(directory, err), *version = NULL;
    if (!keys)
        return -1;
    rf_autojson json_t *args = json_pack("{s:O,s:b}", "keys", keys, "replace", replace);
    const struct rf_rpc_call call = {"backup-keys", args, SUBMIT_SECONDS};
    if (rf_rpc(cluster, runner, cluster->leader, &call, &version, err) < 0)
        return rf_wrap(err, "cannot store the backup keys on the leader");
    return rf_cluster_pull(cluster, runner, cluster->leader, version, err);
}

int rf_verb_backup_keys(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    const rf_cluster *cluster = request->cluster;
    rf_autofree char *lock_path = rf_format("%s" RF_BACKUP_KEYS_LOCK, cluster->root);
    rf_autolock struct rf_lock lock = {0};
    if (cluster->leader != cluster->self)
        return rf_fail(err, RF_FAILED, "this node is no longer the leader; try again");
    if (rf_lock_take(lock_path, "richtfest cluster", NULL, NULL, &lock, NULL, err) < 0 ||
        rf_backup_keys_accept(cluster->root, request->args, err) < 0 ||
        rf_cluster_share(cluster, request->runner, err) < 0)
        return -1;
    rf_autojson json_t *bundle = rf_cluster_bundle_read(cluster->root, err);
    *ret_result = rf_bundle_version(bundle);
    return bundle ? 0 : -1;
}
