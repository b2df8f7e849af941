/* SPDX-License-Identifier: GPL-3.0-or-later */
/* When the periodic check trusts its probes, and what it reports. */
#include "installer/jobs/watch_guests.h"
#include "installer/run/node_lock.h"
#include "tests/unit/installer/jobs/events.h"
#include "tests/unit/postinstall/cluster/members.h"

static void probes_are_discarded_if_a_command_began_meanwhile(void **state)
{
    (void)state;
    automember struct member node = member_open("n1", "", NULL, unit_scratch());
    rf_autofree char *run = rf_node_path(node.model, RF_RUN_DIR);
    rf_autolock struct rf_lock command = {0};
    rf_autojson json_t *news = NULL;
    assert_int_equal(rf_node_lock_try(run, "test", &command, NULL), 1);
    assert_int_equal(rf_watch_judge(node.model, true, &news, NULL), 0);
    assert_null(news);
}

static void crashes_are_checked_during_a_long_command(void **state)
{
    (void)state;
    automember struct member node = member_open("n1", "", NULL, unit_scratch());
    rf_autofree char *run = rf_node_path(node.model, RF_RUN_DIR);
    rf_autolock struct rf_lock command = {0};
    rf_autojson json_t *news = NULL;
    assert_int_equal(rf_node_lock_try(run, "test", &command, NULL), 1);
    assert_int_equal(rf_watch_judge(node.model, false, &news, NULL), 1);
    assert_json(news, "[]");
}

static void the_lock_is_free_again_before_the_report(void **state)
{
    (void)state;
    automember struct member node = member_open("n1", "", NULL, unit_scratch());
    rf_autofree char *run = rf_node_path(node.model, RF_RUN_DIR);
    rf_autolock struct rf_lock command = {0};
    rf_autojson json_t *news = NULL;
    assert_int_equal(rf_watch_judge(node.model, true, &news, NULL), 1);
    assert_int_equal(rf_node_lock_try(run, "test", &command, NULL), 1);
}

static void each_change_becomes_an_event(void **state)
{
    (void)state;
    struct collector seen;
    rf_autoevents rf_events *events = collect(&seen);
    rf_autojson json_t *news = quoted("[{'guest': 'a', 'over': false, 'message': 'down'},"
                                      " {'guest': 'b', 'over': true, 'message': 'up'}]");
    rf_autojson json_t *renewals = quoted("[{'guest': 'a', 'over': false, 'message': 'expires'}]");
    rf_watch_emit(events, news, renewals);
    assert_string_equal(seen.text, "watch/a failed 3 down\nwatch/b done 0 up\nwatch/a/certificate failed 3 expires\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(probes_are_discarded_if_a_command_began_meanwhile),
        cmocka_unit_test(crashes_are_checked_during_a_long_command),
        cmocka_unit_test(the_lock_is_free_again_before_the_report),
        cmocka_unit_test(each_change_becomes_an_event),
    };
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
