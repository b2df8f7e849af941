/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/refresh.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/activate.h"
#include "postinstall/cluster/announce.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/join.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/state.h"
#include "postinstall/cluster/update.h"
#include "postinstall/model/disks.h"
#include "postinstall/storage/image.h"

#include <string.h>

static bool is_removed(const char *root)
{
    rf_autojson json_t *bundle = rf_cluster_bundle_read(root, NULL);
    return bundle && !json_object_get(bundle, "members");
}

/* The others call a new member before its first plan has reached the step `firewall`, which replaces this rule. Each
 * call to a closed port would wait for its timeout. Without the table, nothing is blocked. */
static int open_port(rf_runner *runner, rf_error **err)
{
    rf_autofree char *port = rf_format("%d", RF_CLUSTER_SSH_PORT), *rule = rf_format("tcp dport %s accept", port);
    rf_autofree char *rules = NULL;
    if (rf_run_output(runner, RF_ARGV("nft", "list", "chain", "inet", "richtfest", "input"), &rules, NULL) < 0 ||
        strstr(rules, rule))
        return 0;
    return rf_run_argv(
        runner, RF_ARGV("nft", "add", "rule", "inet", "richtfest", "input", "tcp", "dport", port, "accept"), err);
}

int rf_cluster_listen(const char *root, rf_runner *runner, rf_error **err)
{
    if (rf_bundle_restore_ssh(root, err) < 0)
        return -1;
    if (is_removed(root))
        return rf_run_service(runner, RF_ARGV("systemctl", "stop", RF_CLUSTER_SSH_UNIT), err);
    if (rf_run_service(runner, RF_ARGV("systemctl", "start", RF_CLUSTER_SSH_UNIT), err) < 0)
        return -1;
    return open_port(runner, err);
}

/* A peer that refuses this node's key is running, and has replaced or removed it. */
static bool alone_in_pair(const rf_cluster *cluster, const json_t *answers)
{
    const json_t *peer = json_object_iter_value(json_object_iter((json_t *)answers));
    return cluster->members_count == 2 && rf_json_string(peer, "error") && !rf_rpc_key_refused(peer);
}

/* Any decision that was made without this node is known to at least one node of a majority. */
static int confirm(const char *root, const json_t *answers, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load(root, err);
    if (!cluster)
        return -1;
    if (rf_cluster_confirmed(cluster))
        return 0;
    if (rf_cluster_mark_alone(root, alone_in_pair(cluster, answers), err) < 0)
        return -1;
    if (rf_cluster_majority(cluster, answers, NULL, err) < 0)
        return rf_wrap(err, "the guests' placement is unconfirmed since this node booted");
    return rf_cluster_confirm(root, err);
}

static int refresh(const char *root, rf_runner *runner, json_t **ret_answers, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_CLUSTER_BUNDLE, root);
    if (rf_bundle_resume(root, err) < 0 || rf_cluster_join_stored(root, runner, err) < 0)
        return -1;
    if (!rf_exists(path))
        return 0;
    if (rf_cluster_listen(root, runner, err) < 0)
        return -1;
    if (is_removed(root))
        return 0;
    rf_autocluster rf_cluster *cluster = rf_cluster_load(root, err);
    if (!cluster || rf_cluster_sync(cluster, runner, ret_answers, err) < 0)
        return -1;
    if (rf_bundle_follow_sections(root, err) < 0 || confirm(root, *ret_answers, err) < 0)
        return -1;
    return rf_cluster_announce(root, runner, *ret_answers, err);
}

int rf_cluster_refresh(const char *root, rf_runner *runner, json_t **ret_answers, rf_error **err)
{
    rf_autojson json_t *answers = NULL;
    rf_autoerror rf_error *error = NULL;
    const int outcome = refresh(root, runner, &answers, &error);
    if (outcome < 0)
        rf_cluster_problem_record(root, error);
    if (ret_answers)
        *ret_answers = RF_STEAL(answers);
    if (err && error)
        *err = RF_STEAL(error);
    return outcome;
}

static int update_guest(const rf_cluster *cluster, rf_runner *runner, const char *name, const json_t *patch,
                        rf_error **err)
{
    rf_autojson json_t *expect =
        json_pack("{s:{s:{s:s?,s:n}}}", "guests", name, "node", rf_cluster_placement(cluster, name), "move");
    const struct rf_cluster_update update = {.patch = patch, .expect = expect, .minority = true};
    return rf_cluster_update(cluster, runner, &update, err);
}

int rf_cluster_report_restored(const rf_cluster *cluster, rf_runner *runner, rf_error **err)
{
    const char *name;
    json_t *guest;
    json_object_foreach(json_object_get(cluster->shared, "guests"), name, guest)
    {
        const char *host = rf_json_string(guest, "node");
        rf_autofree char *disk = rf_image_path(cluster->root, name, 0);
        if (json_object_get(guest, "lost") && host && strcmp(host, cluster->self->id) == 0 &&
            rf_image_reachable(disk) && rf_cluster_report_found(cluster, runner, name, err) < 0)
            return rf_wrap(err, "cannot record that %s has a disk again", name);
    }
    return 0;
}

int rf_cluster_report_found(const rf_cluster *cluster, rf_runner *runner, const char *name, rf_error **err)
{
    rf_autojson json_t *patch = json_pack("{s:{s:{s:n,s:n}}}", "guests", name, "lost", "restore");
    return update_guest(cluster, runner, name, patch, err);
}

int rf_cluster_forget_guest(const rf_cluster *cluster, rf_runner *runner, const char *name, rf_error **err)
{
    const char *former = rf_cluster_entry(cluster, name).former;
    rf_autojson json_t *patch = json_pack("{s:{s:n}}", "guests", name);
    if (former) /* it may still be running the guest */
        json_object_set_new(patch, "settings", json_pack("{s:{s:s}}", RF_CLUSTER_STALE, name, former));
    if (rf_cluster_guest(cluster, name) && update_guest(cluster, runner, name, patch, err) < 0)
        return rf_wrap(err, "%s is deleted here, but the cluster still lists it; repeat the command", name);
    return 0;
}

int rf_cluster_refuse_stale(const rf_cluster *cluster, const json_t *answers, rf_error **err)
{
    const char *name;
    json_t *entry;
    if (rf_cluster_confirmed(cluster) || rf_cluster_majority(cluster, answers, NULL, NULL) == 0)
        return 0;
    json_object_foreach(json_object_get(cluster->shared, "guests"), name, entry)
    {
        const char *standby = rf_guest_entry_of(entry).standby, *host = rf_guest_entry_of(entry).host;
        if (host && strcmp(host, cluster->self->id) == 0 && rf_cluster_member(cluster, standby) &&
            strcmp(standby, host) != 0 && !rf_rpc_result(answers, standby))
            return rf_fail(err, RF_BAD_MACHINE,
                           "this node has booted alone, and %s may have failed over to %s, which would then have its "
                           "newest disks; start that node, or run 'richtfest cluster confirm' to use the disks here",
                           name, standby);
    }
    return 0;
}
