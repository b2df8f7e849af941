/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ceph/monitor.h"

#include "base/core/config_file.h"
#include "postinstall/cluster/update.h"

#include <errno.h>
#include <string.h>

#define MONMAP RF_CEPH_RUN "/monmap"
#define KEYRING RF_CEPH_RUN "/mkfs.keyring"
#define ALL(daemon) "caps " daemon " = \"allow *\"\n"

/* Takes `change`. The view is renewed after a failure too, because another member may have been first. */
static int update(struct rf_ceph *ceph, json_t *change, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autojson json_t *patch = json_pack("{s:{s:{s:o}}}", "settings", "ceph", ceph->fsid, change);
    rf_autojson json_t *expect = json_pack("{s:{s:{s:O?}}}", "settings", "ceph", ceph->fsid, rf_ceph_settings(ceph));
    const int result =
        rf_cluster_update(ceph->cluster, runner, &(struct rf_cluster_update){.patch = patch, .expect = expect}, err);
    rf_cluster *fresh = rf_cluster_load("", result ? NULL : err);
    if (!fresh)
        return -1;
    rf_cluster_free(ceph->cluster);
    ceph->cluster = fresh;
    return result;
}

static bool is_chosen(const struct rf_ceph *ceph, const struct rf_cluster_member *member)
{
    for (size_t i = 0; member && i < RF_CEPH_COPIES; i++)
        if (rf_ceph_monitor(ceph, i) == member)
            return true;
    return false;
}

/* Those that have one stay. This node comes next, because it is known to be running. */
static json_t *choice(const struct rf_ceph *ceph)
{
    const rf_cluster *cluster = ceph->cluster;
    json_t *ids = json_array();
    for (size_t i = 0; rf_ceph_monitor(ceph, i); i++)
        json_array_append_new(ids, json_string(rf_ceph_monitor(ceph, i)->id));
    for (size_t i = 0; i < cluster->members_count && json_array_size(ids) < RF_CEPH_COPIES; i++) {
        const size_t index = ((size_t)(cluster->self - cluster->members) + i) % cluster->members_count;
        if (!is_chosen(ceph, &cluster->members[index]))
            json_array_append_new(ids, json_string(cluster->members[index].id));
    }
    return ids;
}

int rf_ceph_choose_monitors(struct rf_ceph *ceph, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    const char *founder = rf_json_string(rf_ceph_settings(ceph), "founder");
    const bool founds = !rf_ceph_settings(ceph) || (founder && !rf_cluster_member(ceph->cluster, founder));
    if (rf_ceph_monitor(ceph, RF_CEPH_COPIES - 1))
        return 0;
    if (ceph->cluster->members_count < RF_CEPH_COPIES)
        return rf_fail(err, RF_FAILED, "Ceph waits for %d members, and the cluster has %zu; let the others join",
                       RF_CEPH_COPIES, ceph->cluster->members_count);
    update(ceph, json_pack("{s:o,s:s*}", "monitors", choice(ceph), "founder", founds ? ceph->cluster->self->id : NULL),
           &error);
    rf_autofree char *why = rf_error_text(error);
    return why && !rf_ceph_monitor(ceph, RF_CEPH_COPIES - 1) ? rf_fail(err, RF_FAILED, "%s", why) : 0;
}

static char *own_address(const struct rf_ceph *ceph)
{
    return rf_format("[v2:%s:%u]", ceph->cluster->self->address, RF_CEPH_MONITOR_PORT);
}

/* From MONMAP. The store gets its name only when it is complete. */
static int create_store(const struct rf_ceph *ceph, rf_error **err)
{
    rf_autofree char *partial = rf_format("%s.new", ceph->store);
    rf_autosecret char *own = rf_ceph_keyring(ceph, "mon.", ALL("mon"), err);
    rf_autosecret char *admin =
        own ? rf_ceph_keyring(ceph, "client.admin", ALL("mon") ALL("osd") ALL("mgr"), err) : NULL;
    rf_autosecret char *both = admin ? rf_format("%s%s", own, admin) : NULL;
    if (!both || rf_config_file_set("", KEYRING, both, 0600, err) < 0 || rf_remove_tree(partial, err) < 0 ||
        rf_make_dirs(partial, 0700, err) < 0 ||
        rf_pool_change(RF_ARGV("ceph-mon", "--mkfs", "--id", ceph->host, "--mon-data", partial, "--monmap=" MONMAP,
                               "--keyring=" KEYRING),
                       NULL, NULL, err) < 0 ||
        rf_pool_change(RF_ARGV("sync", "--file-system", partial), NULL, NULL, err) < 0)
        return -1;
    if (rename(partial, ceph->store) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", ceph->store);
    return rf_directory_flush(RF_POOL_DIR, err);
}

/* The role ends before the monitor first runs, so a rebuilt founder never begins an empty Ceph. */
static int found(struct rf_ceph *ceph, rf_error **err)
{
    rf_autofree char *address = own_address(ceph);
    if (!rf_exists(ceph->store) && (rf_pool_change(RF_ARGV("monmaptool", "--create", "--clobber", "--fsid", ceph->fsid,
                                                           "--addv", ceph->host, address),
                                                   RF_ARGV(MONMAP), NULL, err) < 0 ||
                                    create_store(ceph, err) < 0))
        return -1;
    return update(ceph, json_pack("{s:n}", "founder"), err);
}

int rf_ceph_start_monitor(struct rf_ceph *ceph, rf_error **err)
{
    if (!is_chosen(ceph, ceph->cluster->self))
        return 0;
    if (!rf_is_mounted(RF_POOL_DIR))
        return rf_fail(err, RF_FAILED, "Ceph's monitor is in " RF_POOL_DIR ", which is not mounted");
    if (rf_json_is(rf_ceph_settings(ceph), "founder", ceph->cluster->self->id) && found(ceph, err) < 0)
        return -1;
    return rf_exists(ceph->store) ? rf_ceph_start_daemon("mon", ceph->host, ceph->store, err) : 0;
}

static int start_manager(const struct rf_ceph *ceph, rf_error **err)
{
    const char *path = RF_CEPH_RUN "/mgr/keyring";
    rf_autofree char *entity = rf_format("mgr.%s", ceph->host);
    rf_autosecret char *keyring = rf_ceph_keyring(ceph, entity, "caps mon = \"allow profile mgr\"\n" ALL("osd"), err);
    if (!keyring || (!rf_exists(path) && rf_ceph_tell(RF_ARGV("auth", "import", "--in-file=-"), keyring, err) < 0) ||
        rf_config_file_set("", path, keyring, 0600, err) < 0)
        return -1;
    return rf_ceph_start_daemon("mgr", ceph->host, RF_CEPH_RUN "/mgr", err);
}

int rf_ceph_join_monitors(const struct rf_ceph *ceph, rf_error **err)
{
    if (!is_chosen(ceph, ceph->cluster->self) || !rf_is_mounted(RF_POOL_DIR))
        return 0;
    if (!rf_exists(ceph->store) &&
        (rf_ceph_tell(RF_ARGV("mon", "getmap", "--out-file=" MONMAP), NULL, err) < 0 || create_store(ceph, err) < 0))
        return -1;
    return start_manager(ceph, err) < 0 ? -1 : rf_ceph_start_daemon("mon", ceph->host, ceph->store, err);
}

int rf_ceph_monitor_is_up(const struct rf_ceph *ceph, rf_error **err)
{
    if (!is_chosen(ceph, ceph->cluster->self))
        return 0;
    rf_autojson json_t *status = rf_ceph_ask(RF_ARGV("quorum_status"), err);
    const json_t *names = json_object_get(status, "quorum_names");
    for (size_t i = 0; i < json_array_size(names); i++)
        if (strcmp(json_string_value(json_array_get(names, i)), ceph->host) == 0)
            return 0;
    if (!status)
        return -1;
    return rf_fail(err, RF_FAILED,
                   "this node's monitor is down; see 'journalctl -u ceph-mon@%s'. If its store is damaged, stop that "
                   "unit, delete %s, and apply again",
                   ceph->host, ceph->store);
}
