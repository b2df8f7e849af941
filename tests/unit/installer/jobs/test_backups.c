/* SPDX-License-Identifier: GPL-3.0-or-later */
/* When the backup timer starts a job. */
#include "installer/jobs/backups.h"
#include "installer/run/node_lock.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/operation_record.h"
#include "tests/unit/postinstall/fixture.h"

#define OPEN(name)                                                                                                     \
    RF_CLEANUP(fixture_close) struct fixture name;                                                                     \
    fixture_open_with(&name, "  - {name: box, recipe: plain}\nbackup: {repository: /mnt/b, every: 1h}\n", NULL, NULL); \
    fixture_write(&name, RF_STATE_GUESTS "/box/settled.json", "{}", 0600);                                             \
    const struct rf_job job = {RF_JOB_BACKUP, name.model->guests};                                                     \
    (void)state

static bool may_start_during(const struct fixture *fixture, struct rf_job job, enum rf_operation operation)
{
    rf_autolock struct rf_lock claim = {0};
    assert_int_equal(rf_guest_claim(fixture->model, "box", operation, &claim, NULL), 0);
    return rf_backup_may_start(fixture->model, job);
}

static void a_claimed_guest_is_skipped_unless_it_is_only_replicated(void **state)
{
    OPEN(fixture);
    assert_true(rf_backup_is_due(fixture.model, job) && rf_backup_may_start(fixture.model, job));
    assert_false(may_start_during(&fixture, job, RF_OP_EXPORT));
    assert_false(may_start_during(&fixture, job, RF_OP_RESTORE));
    assert_true(may_start_during(&fixture, job, RF_OP_REPLICATE));
    assert_int_equal(rf_operation_begin(fixture.model, "box", RF_OP_RESTORE, NULL, NULL), 0);
    assert_false(rf_backup_may_start(fixture.model, job));
    assert_true(rf_backup_may_start(fixture.model, (struct rf_job){RF_JOB_NODE, NULL}));
}

static void nothing_starts_under_the_node_lock_and_no_test_before_a_backup(void **state)
{
    OPEN(fixture);
    rf_autolock struct rf_lock lock = {0};
    rf_autofree char *run = rf_node_path(fixture.model, RF_RUN_DIR);
    assert_false(rf_backup_may_start(fixture.model, (struct rf_job){RF_JOB_TEST, job.guest}));
    assert_int_equal(rf_node_lock_try(run, "richtfest apply", &lock, NULL), 1);
    assert_false(rf_backup_may_start(fixture.model, job));
}

static void a_job_is_overdue_from_its_first_agenda_and_reported_once(void **state)
{
    OPEN(fixture);
    size_t count;
    bool overdue;
    rf_autofree struct rf_job *jobs = rf_backup_agenda(fixture.model, &count);
    const time_t later = time(NULL) + 4 * 3600;
    assert_true(count && rf_job_saves(jobs[0].kind));
    assert_false(rf_backup_overdue_changed(fixture.model, job, time(NULL), &overdue));
    assert_true(rf_backup_overdue_changed(fixture.model, job, later, &overdue) && overdue);
    rf_job_note(fixture.model, job, "overdue", json_true());
    assert_false(rf_backup_overdue_changed(fixture.model, job, later, &overdue));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_claimed_guest_is_skipped_unless_it_is_only_replicated),
        cmocka_unit_test(nothing_starts_under_the_node_lock_and_no_test_before_a_backup),
        cmocka_unit_test(a_job_is_overdue_from_its_first_agenda_and_reported_once),
    };
    return cmocka_run_group_tests_name("installer/jobs/backups", tests, NULL, NULL);
}
