/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest pool list, login, start, prune and forget. */
#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/tools/pool_mount.h"
#include "installer/cli/json_output.h"
#include "installer/cli/prompt.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "installer/status/disks.h"
#include "installer/status/pools.h"
#include "postinstall/admission/require.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/update.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/libvirt/storage/attached.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/operations/pool_connect.h"
#include "postinstall/sharing/orphans.h"
#include "postinstall/storage/image.h"
#include "raid/disk/arrays.h"
#include "raid/pool/separate.h"
#include "raid/pool/start.h"

#include <limits.h>
#include <string.h>

struct options {
    bool json, key, stale, adopt, yes;
};

typedef int pool_action(const struct rf_on_node *node, const char *pool, const struct options *options, rf_error **err);

static int list(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_autoonnode struct rf_on_node node = {0};
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    if (rf_on_node_look(&node, &error) < 0)
        return rf_say_error(error);
    rf_automachine rf_machine *machine = rf_disks_of_node();
    rf_autojson json_t *arrays = rf_arrays_json("", 0), *pools = rf_pools_json(node.profile, machine, arrays);
    rf_autofree char *text = rf_pools_text(pools);
    rf_pools_check_failover(pools, node.model);
    if (options.json)
        rf_print_json(RF_STEAL(pools) ?: json_array());
    else
        fputs(pools ? text : "This node has only the pool main.\n", stdout);
    return RF_OK;
}

static int with_pool(const struct rf_subcommand *self, int argc, char **argv, pool_action *action)
{
    struct options options = {0};
    rf_autoonnode struct rf_on_node node = {0};
    rf_autofree char *what = rf_format("richtfest %s", self->name);
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count != 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected one pool");
    if (strcmp(words[0], RF_MAIN_POOL) == 0)
        return rf_say_usage(self, "this command is for the pools in `storage.pools`, not for main");
    if (rf_on_node_open_alone(&node, what, &error) < 0 || action(&node, words[0], &options, &error) < 0)
        return rf_say_error(error);
    return RF_OK;
}

static int refuse_unknown(const char *pool, rf_error **err)
{
    return rf_fail(err, RF_FAILED, "this node has no pool '%s'; 'richtfest pool list' lists them", pool);
}

static int connect_pool(const struct rf_on_node *node, const struct rf_pool *pool, bool adopt, rf_error **err)
{
    struct rf_pool_usage usage;
    if (rf_pool_connect(node->profile, pool, adopt, err) < 0)
        return -1;
    if (rf_pool_usage("", pool->name, &usage, NULL) == 0 && usage.degraded)
        fprintf(stderr, "richtfest: warning: pool %s needs attention: %s\n", pool->name, usage.health);
    printf("pool %s is available; 'richtfest apply --node' starts its guests\n", pool->name);
    return 0;
}

static int log_in(const struct rf_on_node *node, const char *name, const struct options *options, rf_error **err)
{
    const struct rf_pool *pool = rf_profile_pool(node->profile, name);
    (void)options;
    if (!pool)
        return refuse_unknown(name, err);
    if (!pool->user)
        return rf_fail(err, RF_USAGE, "pool %s has no `user` in the profile, and so needs no password", name);
    rf_autosecret char *password = rf_ask_secret(pool->kind == RF_POOL_CEPH ? "Key: " : "Password: ");
    if (rf_pool_login(pool, password, err) < 0)
        return -1;
    if (!rf_pool_mounted(name))
        return connect_pool(node, pool, false, err);
    printf("the password is stored but untested: pool %s stays connected with the former one until a reboot\n", name);
    return 0;
}

static int unlock_disk(struct rf_step_env *env, const rf_layout *layout, const char *key, rf_error **err)
{
    if (!layout)
        return rf_fail(err, RF_FAILED, "none of the pool's disks is present");
    if (rf_separate_unlock(env, layout, key, err) < 0)
        return rf_wrap(err, "each disk has its own key, and one is still locked");
    puts("all its disks are unlocked; 'richtfest apply --node' starts the pool and renews their keys");
    return 0;
}

static int start_pool(const struct rf_on_node *node, const char *name, const struct options *options, rf_error **err)
{
    const struct rf_pool *pool = rf_profile_pool(node->profile, name);
    if (!pool)
        return refuse_unknown(name, err);
    if (rf_pool_is_local(pool) ? options->adopt : options->stale || (options->key && !rf_pool_has_disks(pool)))
        return rf_fail(err, RF_USAGE,
                       "--key and --stale are for pools on the node's disks, and --adopt for network pools");
    if (!rf_pool_is_local(pool) && !options->key)
        return connect_pool(node, pool, options->adopt, err);
    rf_autoproblems rf_problems problems = {0};
    rf_automachine rf_machine *machine = rf_disks_of_node();
    rf_autolayout rf_layout *layout = rf_pool_layout_present(node->profile, pool, machine, &problems);
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autosecret char *key = options->key ? rf_ask_secret("Recovery key: ") : NULL;
    struct rf_step_env env = {.runner = runner};
    if (problems.count)
        return rf_fail(err, RF_BAD_MACHINE, "%s", problems.items[0].text);
    if (key && !rf_pool_is_array(pool))
        return unlock_disk(&env, layout, key, err);
    if (rf_pool_start(&env, pool, layout, &(struct rf_pool_start){key, options->stale}, err) < 0)
        return -1;
    printf("pool %s is available; 'richtfest apply --node' renews its keys and starts its guests\n", name);
    return 0;
}

/* A guest's missing disk may be among the orphans, under another name or without its link. */
static int require_disks(const rf_node_model *model, const char *pool, rf_error **err)
{
    rf_autojson json_t *facts = rf_pool_facts("");
    const json_t *guests = json_object_get(json_object_get(facts, pool), "guests");
    int result = rf_profile_pool(model->profile, pool)->shared ? rf_sharing_require_files(model, pool, err) : 0;
    for (size_t i = 0; result == 0 && i < json_array_size(guests); i++) {
        const char *guest = json_string_value(json_array_get(guests, i));
        result = rf_require(model, guest, RF_DO_PRUNE, err);
    }
    return result < 0 ? rf_wrap(err, "nothing is deleted while a guest of this pool lacks a disk") : 0;
}

/* An outdated bundle would lack a guest that another member has created since. */
static int fetch_placement(const rf_cluster *cluster, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autojson json_t *answers = NULL;
    if (rf_cluster_sync(cluster, runner, &answers, err) < 0 || rf_cluster_majority(cluster, answers, NULL, err) < 0)
        return rf_wrap(err, "nothing is deleted from a shared pool without the cluster");
    return 0;
}

/* Removes what is in use from `orphans`. Fails if the rest cannot be deleted safely. */
static int confirm_orphans(const rf_node_model *model, const char *pool, json_t *orphans, rf_error **err)
{
    if (rf_images_remove_attached(model->libvirt, orphans, err) < 0 || require_disks(model, pool, err) < 0)
        return -1;
    return rf_profile_pool(model->profile, pool)->shared ? rf_sharing_ask_members(model->cluster, pool, orphans, err)
                                                         : 0;
}

static int prune_pool(const struct rf_on_node *node, const char *pool, const struct options *options, rf_error **err)
{
    if (!rf_profile_pool(node->profile, pool))
        return refuse_unknown(pool, err);
    if (options->yes && rf_profile_pool(node->profile, pool)->shared &&
        (rf_pool_require("", pool, err) < 0 || fetch_placement(node->model->cluster, err) < 0))
        return -1;
    rf_autojson json_t *orphans = rf_pool_orphans(pool, err), *record = rf_pool_load("", pool);
    if (!orphans)
        return -1;
    if (confirm_orphans(node->model, pool, orphans, err) < 0) {
        for (size_t i = 0; i < json_array_size(orphans); i++)
            printf("keeping %s\n", json_string_value(json_array_get(orphans, i)));
        return -1;
    }
    for (size_t i = 0; i < json_array_size(orphans); i++) {
        const char *path = json_string_value(json_array_get(orphans, i));
        const bool unlinked = rf_starts_with(path, "/dev/");
        if (options->yes && (unlinked ? rf_pool_remove_volume(record, path, err) : rf_image_remove(path, err)) < 0)
            return -1;
        printf("%s %s\n", options->yes ? "deleted" : "would delete", path);
    }
    if (!json_array_size(orphans))
        printf("every image in pool %s belongs to a guest\n", pool);
    else if (!options->yes)
        puts("After a reinstallation, these may be the only copies. Add --yes to delete them.");
    return 0;
}

static int check_lost(const char *pool, const json_t *guests, bool confirmed, rf_error **err)
{
    for (size_t i = 0; i < json_array_size(guests); i++) {
        const char *guest = json_string_value(json_array_get(guests, i));
        if (rf_pool_available("", pool))
            return rf_fail(err, RF_FAILED, "pool %s works and has a disk of %s; move or delete that guest", pool,
                           guest);
        if (rf_domain_process(guest))
            return rf_fail(err, RF_FAILED, "%s still runs; power it off with 'sudo virsh destroy %s'", guest, guest);
        if (!confirmed)
            return rf_fail(err, RF_FAILED, "%s has a disk in pool %s; add --yes if the pool is lost for good", guest,
                           pool);
    }
    return 0;
}

/* Kept disks, and those of other virtual machines. Only its link tells which volume such a disk is. */
static int refuse_remaining(const json_t *record, const char *pool, rf_error **err)
{
    const bool available = rf_pool_available("", pool);
    const bool files = available && !rf_pool_ops_of(record)->volumes && !rf_pool_shared(record);
    rf_autofree char *pattern = rf_format("%s/%s/" RF_POOL_IMAGES "/*", available ? RF_POOLS_DIR : RF_POOL_LINKS, pool);
    rf_autofree char *list = NULL;
    for (rf_autolisting found = rf_list_matches(pattern); rf_listing_next(&found);) {
        char volume[PATH_MAX] = "";
        const bool link = readlink(found.path, volume, sizeof(volume) - 1) > 0;
        if (link || files)
            rf_append(&list, "%s%s", list ? ", " : "", found.name);
        if (link)
            rf_append(&list, " (%s)", volume);
    }
    return list ? rf_fail(err, RF_FAILED, "pool %s still has %s; add --yes to give that up", pool, list) : 0;
}

/* No record names the target of a move until its end. */
static int refuse_moves(const rf_node_model *model, rf_error **err)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        rf_autofree char *mover = rf_claim_holder(model, model->guests[i].asked->name, RF_OP_MOVE);
        if (mover)
            return rf_fail(err, RF_FAILED, "%s may be writing to this pool; try again when that has ended", mover);
    }
    return 0;
}

static int forget_pool(const struct rf_on_node *node, const char *pool, const struct options *options, rf_error **err)
{
    rf_autojson json_t *facts = rf_pool_facts("");
    const json_t *guests = json_object_get(json_object_get(facts, pool), "guests");
    rf_autojson json_t *record = rf_pool_load("", pool);
    if (!guests)
        return refuse_unknown(pool, err);
    if (refuse_moves(node->model, err) < 0 || check_lost(pool, guests, options->yes, err) < 0 ||
        (!options->yes && refuse_remaining(record, pool, err) < 0))
        return -1;
    for (size_t i = 0; i < json_array_size(guests); i++) {
        const char *guest = json_string_value(json_array_get(guests, i));
        if (rf_location_drop("", guest, pool, err) < 0)
            return -1;
        printf("%s lacks a disk now; restore it with 'richtfest backup restore %s'\n", guest, guest);
    }
    if (rf_pool_forget(pool, err) < 0)
        return -1;
    printf("pool %s is forgotten; nothing was written to its disks\n", pool);
    if (rf_pool_ops_of(record)->volumes)
        puts("Its volumes stay connected until a reboot. Reboot before you reuse its name or its iSCSI target.");
    return 0;
}

static int login(const struct rf_subcommand *self, int argc, char **argv)
{
    return with_pool(self, argc, argv, log_in);
}

static int start(const struct rf_subcommand *self, int argc, char **argv)
{
    return with_pool(self, argc, argv, start_pool);
}

static int prune(const struct rf_subcommand *self, int argc, char **argv)
{
    return with_pool(self, argc, argv, prune_pool);
}

static int forget(const struct rf_subcommand *self, int argc, char **argv)
{
    return with_pool(self, argc, argv, forget_pool);
}

static const struct rf_option list_known[] = {RF_OPTION_FLAG(struct options, json, "json", "print all details as JSON"),
                                              {0}};
static const struct rf_option start_known[] = {
    RF_OPTION_FLAG(struct options, key, "key", "read the pool's recovery key from standard input"),
    RF_OPTION_FLAG(struct options, stale, "stale",
                   "start it from disks that had dropped out, and lose the later writes"),
    RF_OPTION_FLAG(struct options, adopt, "adopt", "take its storage over from a node that is gone for good"),
    {0}};
static const struct rf_option prune_known[] = {
    RF_OPTION_FLAG(struct options, yes, "yes", "delete them instead of listing them"),
    {0}};
static const struct rf_option forget_known[] = {
    RF_OPTION_FLAG(struct options, yes, "yes", "give up the guests' disks in it"),
    {0}};

const struct rf_subcommand rf_cmd_pool_list = {
    .name = "pool list",
    .usage = "[--json]",
    .summary = "list the node's further storage pools",
    .options = list_known,
    .run = list,
};

const struct rf_subcommand rf_cmd_pool_login = {
    .name = "pool login",
    .usage = "POOL",
    .summary = "store the password or Ceph key of a network pool, and connect it",
    .help = "Reads it from the terminal or standard input. It applies only to the pool's present server and user.\n",
    .run = login,
};

const struct rf_subcommand rf_cmd_pool_start = {
    .name = "pool start",
    .usage = "POOL [--key] [--stale] [--adopt]",
    .summary = "start or connect a pool that does not start automatically",
    .options = start_known,
    .run = start,
};

const struct rf_subcommand rf_cmd_pool_prune = {
    .name = "pool prune",
    .usage = "POOL [--yes]",
    .summary = "list or delete the images in a pool that belong to no guest",
    .options = prune_known,
    .run = prune,
};

const struct rf_subcommand rf_cmd_pool_forget = {
    .name = "pool forget",
    .usage = "POOL [--yes]",
    .summary = "give up a lost pool, so that it can be created again and its guests restored",
    .options = forget_known,
    .run = forget,
};
