/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest pool list, login, start, prune and forget. */
#include "base/core/memory.h"
#include "base/tools/pool_mount.h"
#include "installer/cli/frame.h"
#include "installer/cli/prompt.h"
#include "installer/status/disks.h"
#include "installer/status/pools.h"
#include "postinstall/operations/pool_connect.h"
#include "postinstall/operations/pool_forget.h"
#include "postinstall/operations/pool_prune.h"
#include "postinstall/recovery/rule.h"
#include "postinstall/storage/image.h"
#include "raid/disk/arrays.h"
#include "raid/pool/separate.h"
#include "raid/pool/start.h"

struct options {
    bool key, stale, adopt, yes, discard_newer;
};

static int list(struct rf_call *call, rf_error **err)
{
    (void)err;
    rf_automachine rf_machine *machine = rf_disks_of_node();
    rf_autojson json_t *arrays = rf_arrays_json("", 0), *pools = rf_pools_json(call->node.profile, machine, arrays);
    rf_autofree char *text = rf_pools_text(pools);
    rf_pools_check_failover(pools, call->node.model);
    if (call->json)
        rf_print_json(RF_STEAL(pools) ?: json_array());
    else
        fputs(pools ? text : "This node has only the pool main.\n", stdout);
    return RF_OK;
}

static int check_pool(struct rf_call *call)
{
    if (rf_same(call->words[0], RF_MAIN_POOL))
        return rf_usage(call, "this command is for the pools in `storage.pools`, not for main");
    return 0;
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

static int log_in(struct rf_call *call, rf_error **err)
{
    const char *name = call->words[0];
    const struct rf_pool *pool = rf_profile_pool(call->node.profile, name);
    if (!pool)
        return rf_pool_fail_unknown(name, err);
    if (!pool->user)
        return rf_fail(err, RF_USAGE, "pool %s has no `user` in the profile, and so needs no password", name);
    rf_autosecret char *password = rf_ask_secret(pool->kind == RF_POOL_CEPH ? "Key: " : "Password: ");
    if (rf_pool_login(pool, password, err) < 0)
        return -1;
    if (!rf_pool_mounted(name))
        return connect_pool(&call->node, pool, false, err);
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

static int start_pool(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *name = call->words[0];
    const struct rf_pool *pool = rf_profile_pool(call->node.profile, name);
    if (!pool)
        return rf_pool_fail_unknown(name, err);
    if (rf_pool_is_local(pool) ? options->adopt : options->stale || (options->key && !rf_pool_has_disks(pool)))
        return rf_fail(err, RF_USAGE,
                       "--key and --stale are for pools on the node's disks, and --adopt for network pools");
    if (!rf_pool_is_local(pool) && !options->key)
        return connect_pool(&call->node, pool, options->adopt, err);
    rf_autoproblems rf_problems problems = {0};
    rf_automachine rf_machine *machine = rf_disks_of_node();
    rf_autolayout rf_layout *layout = rf_pool_layout_present(call->node.profile, pool, machine, &problems);
    rf_autosecret char *key = options->key ? rf_ask_secret("Recovery key: ") : NULL;
    struct rf_step_env env = {.runner = rf_call_runner(call)};
    if (problems.count)
        return rf_fail(err, RF_BAD_MACHINE, "%s", problems.items[0].text);
    if (key && !rf_pool_is_array(pool))
        return unlock_disk(&env, layout, key, err);
    if (rf_pool_start(&env, pool, layout, &(struct rf_pool_start){key, options->stale}, err) < 0)
        return -1;
    printf("pool %s is available; 'richtfest apply --node' renews its keys and starts its guests\n", name);
    return 0;
}

static int prune_pool(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const struct rf_pool_prune request = {call->words[0], options->yes, rf_pool_orphans, options->discard_newer};
    rf_autojson json_t *pruned = json_array(), *kept = json_array();
    if (!rf_profile_pool(call->node.profile, request.pool))
        return rf_pool_fail_unknown(request.pool, err);
    const int result = rf_pool_prune(rf_call_runner(call), call->node.model, &request, pruned, kept, err);
    for (size_t i = 0; i < json_array_size(kept); i++)
        printf("keeping %s\n", json_string_value(json_array_get(kept, i)));
    for (size_t i = 0; i < json_array_size(pruned); i++)
        printf("%s %s\n", options->yes ? "deleted" : "would delete", json_string_value(json_array_get(pruned, i)));
    if (result < 0)
        return -1;
    if (!json_array_size(pruned))
        printf("every image in pool %s belongs to a guest\n", request.pool);
    else if (!options->yes)
        puts("After a reinstallation, these may be the only copies. Add --yes to delete them.");
    return 0;
}

static int forget_pool(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_autojson json_t *affected = json_array();
    const int connected = rf_pool_give_up(call->node.model, call->words[0], options->yes, affected, err);
    for (size_t i = 0; i < json_array_size(affected); i++) {
        const char *guest = json_string_value(json_array_get(affected, i));
        printf("%s lacks a disk now; run 'richtfest guest recover %s'\n", guest, guest);
    }
    if (connected < 0)
        return -1;
    printf("pool %s is forgotten; nothing was written to its disks\n", call->words[0]);
    if (connected)
        puts("Its volumes stay connected until a reboot. Reboot before you reuse its name or its iSCSI target.");
    return 0;
}

#define ONE_POOL .words = {1, 1, "expected one pool"}, .check = check_pool, .access = RF_ACCESS_ALONE

const struct rf_subcommand rf_cmd_pool_list = {
    RF_COMMAND("pool list", "[--json]", list),
    .summary = "list the node's further storage pools",
    RF_ONLY_JSON("print all details as JSON"),
    .access = RF_ACCESS_LOOK,
    .effects = RF_READS_NODE,
};

const struct rf_subcommand rf_cmd_pool_login = {
    RF_COMMAND("pool login", "POOL", log_in),
    .summary = "store the password or Ceph key of a network pool, and connect it",
    .help = "Reads it from the terminal or standard input. It applies only to the pool's present server and user.\n",
    ONE_POOL,
    .effects = RF_CHANGES_NODE | RF_CHANGES_CLUSTER,
    .takes_secret = true,
};

const struct rf_subcommand rf_cmd_pool_start = {
    RF_COMMAND("pool start", "POOL [--key] [--stale] [--adopt]", start_pool),
    .summary = "start or connect a pool that does not start automatically",
    RF_OPTIONS(RF_FLAG(key, "key", "read the pool's recovery key from standard input"),
               RF_FLAG(stale, "stale", "start it from disks that had dropped out, and lose the later writes",
                       .effects = RF_DESTROYS_DATA),
               RF_FLAG(adopt, "adopt", "take its storage over from a node that is gone for good")),
    ONE_POOL,
    .effects = RF_CHANGES_NODE,
};

const struct rf_subcommand rf_cmd_pool_prune = {
    RF_COMMAND("pool prune", "POOL [--yes] [--discard-newer]", prune_pool),
    .summary = "list or delete the images in a pool that belong to no guest",
    RF_OPTIONS(RF_FLAG(yes, "yes", "delete them instead of listing them", .effects = RF_DESTROYS_DATA),
               RF_FLAG(discard_newer, RF_DISCARD_NEWER, "include images that may be a guest's newest data")),
    ONE_POOL,
    .effects = RF_CHANGES_NODE,
};

const struct rf_subcommand rf_cmd_pool_forget = {
    RF_COMMAND("pool forget", "POOL [--yes]", forget_pool),
    .summary = "give up a lost pool, so that it can be created again and its guests restored",
    RF_OPTIONS(RF_FLAG(yes, "yes", "give up the guests' disks in it", .effects = RF_DESTROYS_DATA)),
    ONE_POOL,
    .effects = RF_CHANGES_NODE,
};
