/* SPDX-License-Identifier: GPL-3.0-or-later */
/* When the node updates and reboots. */
#include "installer/jobs/update.h"
#include "postinstall/update/record.h"
#include "tests/unit/unit.h"

enum { HOUR = 3600, DAY = 24 * HOUR, MIDNIGHT = 20000 * DAY };

static const struct rf_updates updates = {.automatic = true, .at = (char *)"02:00", .window = (char *)"10:00-13:00"};

/* The timer's run at `hour`, in boot environment 1. */
static struct rf_update_timing timer(int hour, double uptime)
{
    setenv("TZ", "UTC", 1);
    tzset();
    return (struct rf_update_timing){.updates = &updates,
                                     .unattended = true,
                                     .root = unit_scratch(),
                                     .running = 1,
                                     .now = MIDNIGHT + hour * HOUR,
                                     .uptime = uptime};
}

static struct rf_update_timing by_hand(bool reboot)
{
    struct rf_update_timing timing = timer(18, 1);
    timing.unattended = false;
    timing.reboot = reboot;
    return timing;
}

/* NULL removes the file. */
static void put(const char *file, const char *text)
{
    rf_autofree char *path = rf_format("%s%s", unit_scratch(), file), *directory = rf_strdup(path);
    *strrchr(directory, '/') = '\0';
    assert_int_equal(rf_make_dirs(directory, 0700, NULL), 0);
    assert_int_equal(text ? rf_write_file(path, text, strlen(text), 0600, NULL) : rf_remove_file(path, NULL), 0);
}

static void the_timer_updates_once_on_schedule_and_not_just_after_a_boot(void **state)
{
    (void)state;
    rf_autojson json_t *done = json_pack("{s:i}", "succeeded", MIDNIGHT + 2 * HOUR);
    assert_true(rf_update_wanted(timer(3, HOUR), NULL));
    assert_false(rf_update_wanted(timer(3, HOUR - 1), NULL));
    assert_false(rf_update_wanted(timer(3, DAY), done));
    assert_false(rf_update_wanted(timer(18, DAY), NULL));
    assert_true(rf_update_wanted(by_hand(false), done));
}

static void the_timer_does_not_undo_a_rollback(void **state)
{
    (void)state;
    put(RF_UPDATE_MARK, "2\n");
    assert_false(rf_update_wanted(timer(3, DAY), NULL));
    assert_true(rf_update_wanted(by_hand(false), NULL));
    put(RF_UPDATE_MARK, NULL);
}

static void the_timer_leaves_the_cluster_only_in_the_window(void **state)
{
    (void)state;
    assert_false(rf_update_may_leave(timer(3, DAY)));
    assert_true(rf_update_may_leave(timer(11, DAY)));
    assert_true(rf_update_may_leave(by_hand(false)));
}

static void a_required_reboot_happens_once_per_window_or_on_request(void **state)
{
    (void)state;
    rf_autojson json_t *record = json_object();
    put("/run/reboot-required", "");
    assert_false(rf_update_reboot_wanted(timer(3, DAY), record));
    assert_true(rf_update_reboot_wanted(timer(12, DAY), record));
    assert_false(rf_update_reboot_wanted(timer(12, HOUR), record));
    assert_false(rf_update_reboot_wanted(by_hand(false), record));
    assert_true(rf_update_reboot_wanted(by_hand(true), record));
    assert_int_equal(rf_json_integer(record, "reboot_since", 0), MIDNIGHT + 3 * HOUR);
    put("/run/reboot-required", NULL);
    assert_false(rf_update_reboot_wanted(by_hand(true), record));
    assert_null(json_object_get(record, "reboot_since"));
}

static void the_record_says_since_when_updates_are_automatic(void **state)
{
    (void)state;
    rf_autojson json_t *record = json_pack("{s:s}", "postponed", "another member is updating");
    struct rf_update_timing later = timer(4, DAY);
    rf_update_begin(timer(3, DAY), record);
    rf_update_begin(later, record);
    assert_null(json_object_get(record, "postponed"));
    assert_int_equal(rf_json_integer(record, "since", 0), MIDNIGHT + 3 * HOUR);
    later.updates = &(struct rf_updates){.automatic = false};
    rf_update_begin(later, record);
    assert_null(json_object_get(record, "since"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_timer_updates_once_on_schedule_and_not_just_after_a_boot),
        cmocka_unit_test(the_timer_does_not_undo_a_rollback),
        cmocka_unit_test(the_timer_leaves_the_cluster_only_in_the_window),
        cmocka_unit_test(a_required_reboot_happens_once_per_window_or_on_request),
        cmocka_unit_test(the_record_says_since_when_updates_are_automatic),
    };
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
