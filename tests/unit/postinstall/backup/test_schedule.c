/* SPDX-License-Identifier: GPL-3.0-or-later */
/* When jobs are due. */
#include "postinstall/backup/schedule.h"
#include "tests/unit/unit.h"

enum { HOUR = 3600, DAY = 24 * HOUR };

static const time_t two = 1772326800; /* 2026-03-01 02:00 in the zone that main sets */

static rf_profile profile = {.backup = {.at = "02:00", .every = "24h", .test = RF_TEST_WEEKLY}};

static bool due(enum rf_job_kind kind, time_t success, const char *other, time_t when, time_t now)
{
    rf_autojson json_t *record =
        json_pack("{s:{s:I},s:{s:I}}", "success", "time", (json_int_t)success, other, "time", (json_int_t)when);
    return rf_job_due(&profile, (struct rf_job){.kind = kind}, record, now);
}

static void a_backup_runs_once_a_day_and_is_retried_hourly(void **state)
{
    (void)state;
    assert_true(due(RF_JOB_BACKUP, 0, "none", 0, two - HOUR));
    assert_false(due(RF_JOB_BACKUP, two - DAY, "none", 0, two - 1));
    assert_true(due(RF_JOB_BACKUP, two - HOUR, "none", 0, two));
    assert_false(due(RF_JOB_BACKUP, two, "none", 0, two + 23 * HOUR));
    assert_false(due(RF_JOB_BACKUP, two - DAY, "failure", two, two + HOUR - 1));
    assert_true(due(RF_JOB_BACKUP, two - DAY, "failure", two, two + HOUR));
    assert_true(due(RF_JOB_BACKUP, two + 400 * DAY, "none", 0, two));
}

static void a_test_runs_weekly_and_is_retried_daily(void **state)
{
    (void)state;
    assert_false(due(RF_JOB_TEST, two + HOUR, "none", 0, two + 7 * DAY - 1));
    assert_true(due(RF_JOB_TEST, two + HOUR, "none", 0, two + 7 * DAY));
    assert_false(due(RF_JOB_TEST, 0, "failure", two, two + 5 * HOUR));
    assert_false(due(RF_JOB_TEST, 0, "skipped", two, two + 5 * HOUR));
    assert_true(due(RF_JOB_TEST, 0, "failure", two, two + DAY));
}

static void a_guest_that_never_had_a_backup_becomes_overdue(void **state)
{
    rf_autojson json_t *record = json_pack("{s:I}", "since", (json_int_t)two);
    (void)state;
    assert_false(rf_job_overdue(&profile, (struct rf_job){.kind = RF_JOB_BACKUP}, record, two + 36 * HOUR));
    assert_true(rf_job_overdue(&profile, (struct rf_job){.kind = RF_JOB_BACKUP}, record, two + 37 * HOUR));
}

static void an_interval_counts_from_the_daily_time(void **state)
{
    (void)state;
    profile.backup.every = "5h";
    assert_false(due(RF_JOB_BACKUP, two + 1, "none", 0, two + 5 * HOUR - 1));
    assert_true(due(RF_JOB_BACKUP, two + 1, "none", 0, two + 5 * HOUR));
    assert_true(due(RF_JOB_BACKUP, two + 20 * HOUR, "none", 0, two + DAY));
    assert_false(due(RF_JOB_PRUNE, two + 1, "none", 0, two + 5 * HOUR));
    profile.backup.every = "1h";
    assert_int_equal(rf_backup_overdue_hours(&profile, (struct rf_job){.kind = RF_JOB_BACKUP}), 3);
    profile.backup.every = "24h";
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_interval_counts_from_the_daily_time),
        cmocka_unit_test(a_backup_runs_once_a_day_and_is_retried_hourly),
        cmocka_unit_test(a_test_runs_weekly_and_is_retried_daily),
        cmocka_unit_test(a_guest_that_never_had_a_backup_becomes_overdue),
    };
    setenv("TZ", "CET-1", 1);
    tzset();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
