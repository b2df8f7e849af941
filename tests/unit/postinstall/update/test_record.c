/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/config_file.h"
#include "base/core/file.h"
#include "base/core/lock.h"
#include "base/core/memory.h"
#include "postinstall/update/record.h"
#include "postinstall/update/turn.h"
#include "tests/unit/unit.h"

enum { HOUR = 3600, DAY = 24 * HOUR };

/* The key of the only problem, or "". */
static void assert_problem(const char *window, time_t now, const char *key)
{
    const rf_profile profile = {.updates = {.automatic = true, .window = (char *)window}};
    rf_autojson json_t *status = rf_update_status(unit_scratch(), &profile, 1, now);
    const json_t *problems = json_object_get(status, "problems");
    assert_int_equal(json_array_size(problems), *key ? 1 : 0);
    assert_string_equal(rf_json_string(json_array_get(problems, 0), "key") ?: "", key);
}

static bool is_installing(void)
{
    rf_autojson json_t *status = rf_update_status(unit_scratch(), &(rf_profile){0}, 1, DAY);
    return json_is_true(json_object_get(status, "installing"));
}

static void a_killed_update_is_not_installing(void **state)
{
    (void)state;
    rf_autolock struct rf_lock lock = {0};
    rf_autojson json_t *record = json_pack("{s:i}", "unfinished", 1);
    rf_autofree char *directory = rf_format("%s" RF_RUN_DIR, unit_scratch()), *path = rf_format("%s/lock", directory);
    assert_int_equal(rf_update_record_save(unit_scratch(), record, NULL), 0);
    assert_int_equal(rf_make_dirs(directory, 0700, NULL), 0);
    assert_int_equal(rf_lock_try(path, "richtfest update", &lock, NULL), 1);
    assert_true(is_installing());
    rf_lock_release(&lock);
    assert_false(is_installing());
}

static void deferred_updates_wait_for_one_window(void **state)
{
    (void)state;
    rf_autojson json_t *record = json_pack("{s:[s],s:i}", "deferred", "corosync", "deferred_since", DAY);
    assert_int_equal(rf_update_record_save(unit_scratch(), record, NULL), 0);
    assert_problem("Sun 03:00-05:00", 8 * DAY, "");
    assert_problem("Sun 03:00-05:00", 10 * DAY, "update/stack");
    assert_problem(NULL, DAY, "update/stack");
}

static void a_turn_that_is_kept_for_an_hour_is_a_problem(void **state)
{
    (void)state;
    const time_t now = time(NULL);
    assert_int_equal(rf_turn_record(unit_scratch(), "waiting", json_string("no turn"), NULL), 0);
    assert_problem(NULL, now + DAY, "");
    /* As release cb1405d8 writes it. */
    assert_int_equal(
        rf_config_file_set(unit_scratch(), RF_STATE_DIR "/update-turn.json", "{\"watch/crm\": \"down\"}", 0600, NULL),
        0);
    assert_problem(NULL, now, "");
    assert_problem(NULL, now + 2 * HOUR, "update/turn");
    assert_int_equal(rf_turn_record(unit_scratch(), "waiting", json_string("resynchronizing"), NULL), 0);
    rf_autojson json_t *note = rf_turn_held(unit_scratch());
    assert_string_equal(rf_json_string(note, "watch/crm"), "down");
    assert_string_equal(json_string_value(rf_turn_detail(note, "waiting")), "resynchronizing");
    assert_problem(NULL, now + 2 * HOUR, "update/turn");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_killed_update_is_not_installing, unit_scratch_open, unit_scratch_close),
        cmocka_unit_test_setup_teardown(deferred_updates_wait_for_one_window, unit_scratch_open, unit_scratch_close),
        cmocka_unit_test_setup_teardown(a_turn_that_is_kept_for_an_hour_is_a_problem, unit_scratch_open,
                                        unit_scratch_close),
    };
    return cmocka_run_group_tests_name("postinstall/update/record", tests, NULL, NULL);
}
