/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/pool_connect.h"

#include "base/core/config_file.h"
#include "base/core/ident.h"
#include "base/core/memory.h"
#include "base/tools/pool_mount.h"
#include "postinstall/ceph/deploy.h"
#include "postinstall/cluster/share.h"
#include "postinstall/cluster/update.h"
#include "postinstall/model/location.h"
#include "postinstall/model/logins.h"
#include "postinstall/model/record.h"
#include "postinstall/storage/ceph_client.h"
#include "postinstall/storage/pool.h"
#include "profiles/values/storage_names.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>

enum { FIRST_LANE = 80200 }; /* beside those of raid/pool/steps.c */

/* The record without its token. */
static json_t *settings_of(const rf_profile *profile, const struct rf_pool *asked)
{
    rf_autofree char *server = rf_pool_server(asked) ?: rf_strdup("the nodes' Ceph");
    rf_autofree char *group = asked->kind == RF_POOL_ISCSI ? rf_format(RF_POOL_GROUP "%s", asked->name) : NULL;
    const char *holder = asked->shared ? profile->cluster.id : profile->node.id;
    rf_autofree char *prefix = asked->kind == RF_POOL_CEPH ? rf_format("rf.%s.%s", holder, asked->name) : NULL;
    json_t *pool = json_pack("{s:i,s:s,s:s,s:s,s:s,s:s*,s:s*,s:s*,s:s*,s:s*,s:s*,s:s*,s:s*,s:o*}", "format", 1, "name",
                             asked->name, "kind", rf_pool_kind_name(asked->kind), "node", profile->node.id, "server",
                             server, "path", asked->path, "share", asked->share, "target", asked->target, "wwn",
                             asked->wwn, "ceph_pool", asked->ceph_pool, "user", asked->user, "group", group, "prefix",
                             prefix, "shared", asked->shared ? json_true() : NULL);
    if (rf_pool_is_own_ceph(asked))
        json_object_update_new(pool,
                               json_pack("{s:b,s:s,s:s}", "own", true, "ceph_pool", asked->name, "user", "admin"));
    return pool;
}

static char *login_path(const char *name, bool shared)
{
    return rf_replace(shared ? RF_STATE_DIR "/" RF_POOL_LOGINS : RF_STATE_DIR "/" RF_OWN_POOL_LOGINS, "*", name);
}

static int share_login(const char *path, const json_t *login, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    return cluster ? rf_login_submit(cluster, runner, path + strlen(RF_STATE_DIR "/"), login, err) : -1;
}

int rf_pool_login(const struct rf_pool *asked, const char *password, rf_error **err)
{
    rf_autofree char *path = login_path(asked->name, asked->shared), *server = rf_pool_server(asked);
    rf_autojson json_t *login = json_pack("{s:s,s:s,s:s}", "server", server, "user", asked->user, "password", password);
    if (!login || !*password)
        return rf_fail(err, RF_USAGE, "the password is empty, or is not UTF-8 text");
    if (asked->shared)
        return share_login(path, login, err);
    rf_autosecret char *text = rf_json_text(login);
    return rf_make_dirs(RF_STATE_DIR "/ca", 0700, err) < 0 ? -1 : rf_config_file_set("", path, text, 0600, err);
}

/* A changed profile must not send the password to another server. */
static int reach(const struct rf_pool *asked, const json_t *pool, rf_error **err)
{
    rf_autofree char *path = login_path(asked->name, asked->shared);
    rf_autojson json_t *login = asked->user ? rf_record_load_from(RF_REC_LOGIN, path, NULL) : NULL;
    const char *password = rf_json_string(login, "password");
    if (asked->user && (!password || !rf_json_is(login, "user", asked->user) ||
                        !rf_json_is(login, "server", rf_json_field(pool, "server"))))
        return rf_fail(err, RF_FAILED, "no password of %s is stored for this server; run 'richtfest pool login %s'",
                       asked->user, asked->name);
    return rf_pool_ops_of(pool)->remote->connect(pool, password, err);
}

static char *record_path(const char *name, const char *suffix)
{
    return rf_format(RF_STATE_POOLS "/%s.%s", name, suffix);
}

static int store(const char *name, const char *suffix, const char *text, rf_error **err)
{
    rf_autofree char *path = record_path(name, suffix);
    return rf_make_dirs(RF_STATE_POOLS, 0700, err) < 0 ? -1 : rf_config_file_set("", path, text, 0600, err);
}

/* A link would keep its name from a restored disk. Other files, such as the TPM state of a kept disk, stay. */
static int remove_links(const char *name, rf_error **err)
{
    rf_autofree char *directory = rf_format(RF_POOL_LINKS "/%s/" RF_POOL_IMAGES, name);
    rf_autodir DIR *entries = opendir(directory);
    for (const struct dirent *entry; entries && (entry = readdir(entries));)
        if (entry->d_type == DT_LNK && unlinkat(dirfd(entries), entry->d_name, 0) < 0)
            return rf_fail_errno(err, RF_FAILED, errno, "cannot remove %s/%s", directory, entry->d_name);
    return 0;
}

int rf_pool_forget(const char *name, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofree char *login = login_path(name, false);
    if (rf_pool_unmount(runner, name, err) < 0 || remove_links(name, err) < 0 || rf_remove_file(login, err) < 0)
        return -1;
    rf_pool_changed(name);
    return store(name, "json", NULL, err);
}

static bool has_consent(const rf_profile *profile, const struct rf_pool *asked)
{
    for (size_t i = 0; asked->wwn && i < profile->storage.foreign.wipe_count; i++)
        if (rf_wwn_equal(profile->storage.foreign.wipe[i], asked->wwn))
            return true;
    return false;
}

/* Adopting it would take the storage from a pool that is in use. */
static int refuse_own_pool(const json_t *pool, const char *found, rf_error **err)
{
    rf_autojson json_t *pools = rf_pool_facts("");
    const char *name;
    json_t *facts;
    json_object_foreach(pools, name, facts)
    {
        rf_autojson json_t *other = rf_pool_load("", name);
        if (*found && strcmp(name, rf_json_field(pool, "name")) != 0 &&
            strcmp(found, rf_json_field(other, "token")) == 0)
            return rf_fail(err, RF_FAILED, "the storage on %s is this node's pool %s; give each pool its own",
                           rf_json_field(pool, "server"), name);
    }
    return 0;
}

/* NAME.token keeps a new token until the record has it, so that a run after a kill recognizes the storage. */
static int take_ownership(json_t *pool, const json_t *known, bool adopt, bool consent, rf_error **err)
{
    const struct rf_remote_ops *ops = rf_pool_ops_of(pool)->remote;
    rf_autofree char *path = record_path(rf_json_field(pool, "name"), "token"), *pending = rf_read_line(path);
    rf_autofree char *found = ops->token(pool, err);
    char fresh[RF_UUID_TEXT];
    if (!found)
        return rf_wrap(err, "cannot reach %s", rf_json_field(pool, "server"));
    if (refuse_own_pool(pool, found, err) < 0)
        return -1;
    json_object_set_new(pool, "token",
                        json_string(pending && strcmp(pending, found) == 0 ? pending : rf_json_field(known, "token")));
    if (*found ? !adopt : known != NULL)
        return rf_pool_check_token(pool, found, err);
    rf_uuid_random(fresh);
    json_object_set_new(pool, "token", json_string(fresh));
    return store(rf_json_field(pool, "name"), "token", fresh, err) < 0 ? -1 : ops->mark(pool, found, consent, err);
}

/* All members derive the same token. A member that is new to the pool must not create it again if it had guests. */
static int share_ownership(json_t *pool, const json_t *known, bool adopt, bool consent, rf_error **err)
{
    const struct rf_remote_ops *ops = rf_pool_ops_of(pool)->remote;
    const char *name = rf_json_field(pool, "name");
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    rf_autofree char *purpose = rf_format("pool %s", name);
    rf_autofree char *token = cluster ? rf_cluster_secret(cluster, purpose, err) : NULL;
    if (!token)
        return -1;
    json_object_set_new(pool, "token", json_stringn(token, RF_UUID_TEXT - 1)); /* as long as any other */
    rf_autofree char *found = ops->token(pool, err);
    if (!found)
        return rf_wrap(err, "cannot reach %s", rf_json_field(pool, "server"));
    if (refuse_own_pool(pool, found, err) < 0)
        return -1;
    if (*found ? !adopt : known != NULL)
        return rf_pool_check_token(pool, found, err);
    if (!adopt && rf_cluster_pool_guest(cluster, name))
        return rf_fail(err, RF_FAILED,
                       "the storage is empty, but should hold %s; repair the server, or run 'richtfest pool start %s "
                       "--adopt' if the data is lost",
                       rf_cluster_pool_guest(cluster, name), name);
    return ops->mark(pool, found, consent, err);
}

static bool has_changed(const json_t *pool, const json_t *known)
{
    rf_autojson json_t *stored = json_deep_copy(known);
    json_object_del(stored, "token");
    return !json_equal(pool, stored);
}

static int bring_up(const rf_profile *profile, const struct rf_pool *asked, const json_t *known, bool adopt,
                    rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autojson json_t *pool = settings_of(profile, asked);
    const struct rf_pool_ops *ops = rf_pool_ops_of(pool);
    if (known && rf_pool_shared(known) != asked->shared)
        return rf_fail(err, RF_FAILED, "it cannot move between `storage.pools` and `cluster.pools`; add another pool");
    if (known && rf_pool_mounted(asked->name) && has_changed(pool, known))
        return rf_fail(err, RF_FAILED,
                       "it is connected with its former settings; reboot the node to use the new ones%s",
                       asked->user ? ", after 'richtfest pool login' if the server or user is new" : "");
    if (reach(asked, pool, err) < 0 ||
        (asked->shared ? share_ownership : take_ownership)(pool, known, adopt, has_consent(profile, asked), err) < 0)
        return -1;
    rf_autofree char *record = rf_json_text(pool);
    if (store(asked->name, "json", record, err) < 0 || store(asked->name, "token", NULL, err) < 0 ||
        ops->remote->activate(pool, err) < 0)
        return -1;
    return ops->volumes ? rf_pool_mount_links(runner, asked->name, err) : 0;
}

/* Storage that turns out to be the wrong one is not left mounted. */
int rf_pool_connect(const rf_profile *profile, const struct rf_pool *asked, bool adopt, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autojson json_t *known = rf_pool_load("", asked->name);
    const bool in_use = known && rf_pool_mounted(asked->name);
    if (!in_use && rf_pool_unmount(runner, asked->name, err) < 0)
        return -1;
    const int result = bring_up(profile, asked, known, adopt, err);
    if (result < 0 && !in_use)
        rf_pool_unmount(runner, asked->name, NULL);
    rf_pool_changed(asked->name);
    return result < 0 ? rf_wrap(err, "cannot connect pool %s", asked->name) : 0;
}

static const struct rf_pool *pool_of(const struct rf_step_env *env, const rf_profile *profile)
{
    return rf_profile_pool(profile, env->step->id + strlen("pool/"));
}

static enum rf_probe step_probe(struct rf_step_env *env, const void *profile, rf_error **err)
{
    const struct rf_pool *asked = pool_of(env, profile);
    rf_autojson json_t *pool = settings_of(profile, asked), *known = rf_pool_load("", asked->name);
    (void)err;
    return !has_changed(pool, known) && rf_pool_available("", asked->name) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int step_apply(struct rf_step_env *env, const void *profile, rf_error **err)
{
    return rf_pool_connect(profile, pool_of(env, profile), false, err);
}

/* It follows the steps of the pool's disks, also if they fail. Returns its id, which the caller frees. */
static char *add_ceph(const rf_profile *profile, const struct rf_pool *asked, bool available, rf_plan *plan)
{
    char *id = rf_format("pool/%s/ceph", asked->name);
    struct rf_step *step = rf_plan_add(plan, &rf_step_ceph, profile, RF_PHASE_NODE, id,
                                       "Pool %s: Start Ceph with the other members", asked->name);
    const char *last = NULL;
    for (const struct rf_step *earlier = plan->steps; earlier < step; earlier++)
        last = strncmp(earlier->id, id, strlen(id) - strlen("ceph")) == 0 ? earlier->id : last;
    rf_step_after(step, last, true);
    step->lane = FIRST_LANE + RF_POOLS_MAX;
    step->independent = true;
    step->done = available;
    return id;
}

void rf_pool_connect_steps(const rf_profile *profile, const json_t *facts, rf_plan *plan)
{
    static const struct rf_step_ops ops = {"pool-connect", step_probe, step_apply, NULL};
    for (size_t i = 0; i < profile->storage.pools_count; i++) {
        const struct rf_pool *asked = &profile->storage.pools[i];
        const json_t *known = json_object_get(facts, asked->name);
        rf_autofree char *id = rf_format("pool/%s", asked->name), *source = rf_pool_source(asked);
        const bool available = rf_json_true(known, "available");
        if (rf_pool_is_local(asked))
            continue;
        rf_autofree char *ceph = rf_pool_is_own_ceph(asked) ? add_ceph(profile, asked, available, plan) : NULL;
        struct rf_step *step = rf_plan_add(plan, &ops, profile, RF_PHASE_NODE, id, "Pool %s: Connect %s (%s)",
                                           asked->name, source ?: "it", rf_pool_kind_name(asked->kind));
        if (ceph)
            rf_step_after(step, ceph, true);
        step->lane = FIRST_LANE + (unsigned)i;
        step->independent = true;
        step->done = available;
        step->destroys = !known && has_consent(profile, asked) ? rf_format("any data on the LUN %s", asked->wwn) : NULL;
    }
}
