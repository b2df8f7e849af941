/* SPDX-License-Identifier: GPL-3.0-or-later */
/* When the synchronization repeats its hooks and starts `apply`. */
#include "installer/jobs/sync.h"
#include "postinstall/cluster/state.h"
#include "tests/unit/postinstall/cluster/members.h"

/* systemd's side of richtfest-apply.service, and the script for the hooks. */
struct node {
    rf_runner runner;
    const char *substate; /* NULL: systemctl fails */
    unsigned starts, rounds, arrivals;
    int hook_code;
};

static int systemctl(rf_runner *runner, const struct rf_command *command, struct rf_result *result, rf_error **err)
{
    (void)err;
    struct node *node = (struct node *)runner;
    assert_string_equal(command->argv[0], "systemctl");
    node->starts += strcmp(command->argv[1], "start") == 0;
    *result =
        (struct rf_result){.status = !node->substate, .out = rf_strdup(node->substate ?: ""), .err = rf_strdup("")};
    return 0;
}

static const struct rf_runner_ops systemd = {.name = "systemd", .run = systemctl};

/* Stores a bundle whose plan differs from that of all earlier ones. */
static void receive_bundle(void)
{
    static unsigned epoch;
    rf_autojson json_t *bundle = members_bundle("{}");
    rf_autofree char *directory = rf_format("%s" RF_STATE_CLUSTER, unit_scratch());
    rf_autofree char *path = rf_format("%s" RF_CLUSTER_BUNDLE, unit_scratch());
    json_object_set_new(bundle, "epoch", json_integer(++epoch));
    assert_int_equal(rf_make_dirs(directory, 0700, NULL), 0);
    assert_int_equal(json_dump_file(bundle, path, 0), 0);
}

static void hooks(struct rf_sync *sync)
{
    struct node *node = (struct node *)sync->runner;
    if (node->rounds++ < node->arrivals)
        receive_bundle();
    sync->code = node->hook_code;
}

static int say(rf_error *error)
{
    rf_autoerror rf_error *own = error;
    return rf_error_code(own);
}

static int follow(struct node *node)
{
    struct rf_sync sync = {.root = unit_scratch(), .runner = &node->runner, .say = say};
    rf_sync_follow(&sync, hooks);
    return sync.code;
}

static void hooks_repeat_for_each_bundle_that_arrives_meanwhile(void **state)
{
    (void)state;
    struct node node = {{&systemd}, .substate = "dead\n", .arrivals = 2};
    assert_int_equal(follow(&node), RF_OK);
    assert_int_equal(node.rounds, 3);
    assert_int_equal(node.starts, 1);
}

static void a_failed_hook_ends_the_loop_but_apply_starts(void **state)
{
    (void)state;
    struct node node = {{&systemd}, .substate = "dead\n", .arrivals = 2, .hook_code = RF_BAD_PROFILE};
    assert_int_equal(follow(&node), RF_BAD_PROFILE);
    assert_int_equal(node.rounds, 1);
    assert_int_equal(node.starts, 1);
}

static void a_change_waits_for_a_running_apply_and_is_tried_once(void **state)
{
    (void)state;
    struct node node = {{&systemd}, .substate = "start\n", .arrivals = 1};
    follow(&node);
    assert_int_equal(node.starts, 0);
    node.substate = "failed\n";
    follow(&node);
    assert_int_equal(node.starts, 1);
    follow(&node);
    assert_int_equal(node.starts, 1);
}

static void the_first_failure_is_the_exit_status(void **state)
{
    (void)state;
    struct node node = {{&systemd}, .arrivals = 1};
    assert_int_equal(follow(&node), RF_FAILED);
    node.hook_code = RF_BAD_PROFILE;
    assert_int_equal(follow(&node), RF_BAD_PROFILE);
    assert_true(rf_cluster_needs_apply(unit_scratch()));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hooks_repeat_for_each_bundle_that_arrives_meanwhile),
        cmocka_unit_test(a_failed_hook_ends_the_loop_but_apply_starts),
        cmocka_unit_test(a_change_waits_for_a_running_apply_and_is_tried_once),
        cmocka_unit_test(the_first_failure_is_the_exit_status),
    };
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
