/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/share.h"

#include "base/core/ident.h"
#include "base/core/memory.h"
#include "postinstall/cluster/backup_keys.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/cluster/update.h"
#include "postinstall/model/logins.h"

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

/* A secret that is stored in the leader's files, which the bundle then carries to the members. */
struct secret_files {
    const char *verb;
    const char *lock; /* held until they are published; or NULL */
    int (*store)(const char *root, const json_t *args, rf_error **err);
};

static int store_login(const char *root, const json_t *args, rf_error **err)
{
    return rf_login_store(root, rf_json_string(args, "file") ?: "", json_object_get(args, "login"), err);
}

static const struct secret_files backup_keys = {RF_BACKUP_KEYS_VERB, RF_BACKUP_KEYS_LOCK, rf_backup_keys_accept};
static const struct secret_files logins = {RF_LOGIN_VERB, NULL, store_login};

static int serve(const struct secret_files *files, const struct rf_rpc_request *request, json_t **ret_version,
                 rf_error **err)
{
    const rf_cluster *cluster = request->cluster;
    rf_autofree char *lock_path = files->lock ? rf_format("%s%s", cluster->root, files->lock) : NULL;
    rf_autolock struct rf_lock lock = {0};
    if (cluster->leader != cluster->self)
        return rf_fail(err, RF_FAILED, "this node is no longer the leader; try again");
    if ((lock_path && rf_lock_take(lock_path, "richtfest cluster", NULL, NULL, &lock, NULL, err) < 0) ||
        files->store(cluster->root, request->args, err) < 0 || rf_cluster_share(cluster, request->runner, err) < 0)
        return -1;
    rf_autojson json_t *bundle = rf_cluster_bundle_read(cluster->root, err);
    *ret_version = rf_bundle_version(bundle);
    return bundle ? 0 : -1;
}

static int submit(const struct secret_files *files, const rf_cluster *cluster, rf_runner *runner, const json_t *args,
                  rf_error **err)
{
    rf_autojson json_t *version = NULL;
    if (cluster->leader != cluster->self)
        return rf_leader_ask(cluster, runner, files->verb, args, err);
    return serve(files, &(struct rf_rpc_request){.cluster = cluster, .runner = runner, .args = args}, &version, err);
}

int rf_backup_keys_submit(const rf_cluster *cluster, rf_runner *runner, const char *directory, bool replace,
                          rf_error **err)
{
    rf_autojson json_t *keys = rf_backup_keys_read(directory, err);
    if (!keys)
        return -1;
    rf_autojson json_t *args = json_pack("{s:O,s:b}", "keys", keys, "replace", replace);
    return submit(&backup_keys, cluster, runner, args, err) < 0 ? rf_wrap(err, "cannot share the backup keys") : 0;
}

int rf_login_submit(const rf_cluster *cluster, rf_runner *runner, const char *file, const json_t *login, rf_error **err)
{
    rf_autojson json_t *args = json_pack("{s:s,s:O}", "file", file, "login", login);
    return submit(&logins, cluster, runner, args, err);
}

int rf_verb_backup_keys(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return serve(&backup_keys, request, ret_result, err);
}

int rf_verb_store_login(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return serve(&logins, request, ret_result, err);
}
