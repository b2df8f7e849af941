/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/update/schedule.h"
#include "tests/unit/unit.h"

enum { MINUTE = 60, HOUR = 3600, DAY = 24 * HOUR };

static const time_t saturday = 1795215600; /* 2026-11-21 00:00 in Berlin */

static void a_window_may_cross_midnight(void **state)
{
    (void)state;
    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    tzset();
    const struct rf_updates updates = {.window = (char *)"Wed,Sat 23:30-01:00"}, none = {0};
    const time_t opens = saturday + 23 * HOUR + 30 * MINUTE;
    assert_int_equal(rf_window_opened(&updates, opens - 1), 0);
    assert_int_equal(rf_window_opened(&updates, opens), opens);
    assert_int_equal(rf_window_opened(&updates, opens + 90 * MINUTE - 1), opens);
    assert_int_equal(rf_window_opened(&updates, opens + 90 * MINUTE), 0);
    assert_int_equal(rf_window_opened(&updates, saturday + 10 * MINUTE), 0); /* Friday has none */
    assert_int_equal(rf_window_opened(&updates, opens + 4 * DAY), opens + 4 * DAY);
    assert_int_equal(rf_window_opened(&none, opens), 0);
}

static void one_success_a_night_and_hourly_retries(void **state)
{
    (void)state;
    struct rf_updates updates = {.automatic = true, .at = (char *)"04:30", .window = (char *)"Sat 12:00-13:00"};
    const time_t at = saturday + 4 * HOUR + 30 * MINUTE, yesterday = at - DAY;
    assert_false(rf_update_due(&updates, yesterday, yesterday, at - 1));
    assert_true(rf_update_due(&updates, yesterday, yesterday, at));
    assert_false(rf_update_due(&updates, at, at, at + 2 * HOUR));
    assert_false(rf_update_due(&updates, yesterday, at, at + 10 * MINUTE));
    assert_true(rf_update_due(&updates, yesterday, at, at + HOUR));
    assert_false(rf_update_due(&updates, yesterday, at, at + 3 * HOUR));
    assert_true(rf_update_due(&updates, at, at, saturday + 12 * HOUR));
    assert_true(rf_update_due(&updates, at + 99 * DAY, at + 99 * DAY, at)); /* the clock was set back */
    updates.automatic = false;
    assert_false(rf_update_due(&updates, 0, 0, at));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_window_may_cross_midnight),
        cmocka_unit_test(one_success_a_night_and_hourly_retries),
    };
    return cmocka_run_group_tests_name("postinstall/update/schedule", tests, NULL, NULL);
}
