/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What `status` reports after a real repository or the job records have changed. */
#include "postinstall/backup/conflict.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/problems.h"
#include "postinstall/backup/rotation.h"
#include "postinstall/backup/schedule.h"
#include "postinstall/backup/survey.h"
#include "postinstall/model/lineage.h"
#include "tests/unit/error_match.h"
#include "tests/unit/postinstall/fixture.h"

enum { HOUR = 3600, DAY = 24 * HOUR };

#define JOBS RF_BACKUP_STATE "/jobs/"
#define CERTIFICATE "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
#define OPEN(name)                                                                                                     \
    RF_CLEANUP(fixture_close) struct fixture name;                                                                     \
    open_node(&name)

static void open_node(struct fixture *fixture)
{
    fixture_open_with(fixture,
                      "  - {name: large, recipe: plain}\n  - {name: small, recipe: plain}\n"
                      "backup: {repository: /replaced}\n",
                      NULL, rf_runner_real());
    free(fixture->profile->backup.repository);
    fixture->profile->backup.repository = rf_format("%s/repository", fixture->root);
    fixture_write(fixture, RF_BACKUP_KEYS "/password", "secret", 0600);
    fixture_write(fixture, RF_STATE_GUESTS "/large/settled.json", "{}", 0600);
    fixture_write(fixture, RF_POOL_DIR "/large.qcow2", "data", 0600);
}

static void restic(struct fixture *fixture, const char *const *arguments)
{
    rf_autofree char *keys = rf_node_path(fixture->model, RF_BACKUP_KEYS);
    rf_autorestic rf_restic *repository = rf_restic_new(fixture->profile, keys, NULL, NULL);
    assert_int_equal(rf_restic_run(repository, arguments, NULL, NULL), 0);
}

static void require_restic(void)
{
    if (system("restic version >/dev/null 2>&1") == 0)
        return;
    print_message("skipped: restic is not installed\n");
    skip();
}

static int survey(struct fixture *fixture, rf_error **err)
{
    rf_autobackup struct rf_backup backup = {.env = &fixture->env, .model = fixture->model};
    return rf_backup_open(&backup, RF_BACKUP_READ, err);
}

static void assert_problems(const struct fixture *fixture, time_t now, const char *expected)
{
    rf_autojson json_t *findings = rf_survey_findings(fixture->model);
    rf_autojson json_t *problems = rf_backup_problems(fixture->model, findings, now);
    rf_autofree char *keys = rf_strdup("");
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);
        rf_append(&keys, "%s%s%s", i ? " " : "", rf_json_string(problem, "key"),
                  json_is_true(json_object_get(problem, "fails")) ? "!" : "");
    }
    assert_string_equal(keys, expected);
}

static bool has_success(const struct fixture *fixture)
{
    rf_autojson json_t *record =
        rf_survey_record(fixture->model, (struct rf_job){RF_JOB_BACKUP, &fixture->model->guests[0]});
    return json_object_get(record, "success") != NULL;
}

static void the_repository_overrules_the_records(void **state)
{
    (void)state;
    require_restic();
    OPEN(fixture);
    restic(&fixture, RF_ARGV("init"));
    restic(&fixture, RF_ARGV("backup", "--tag=richtfest,guest=large", "--time=2200-01-01 00:00:00", RECIPES));
    fixture_write(&fixture, JOBS "backup.large.json", "{\"success\": {\"time\": 1000, \"snapshot\": \"aa\"}}", 0600);
    assert_true(has_success(&fixture));
    assert_int_equal(survey(&fixture, NULL), 0);
    assert_false(has_success(&fixture));
    assert_problems(&fixture, 0, "backup-repository/future! backup/large/missing! backup-repository/local");
    assert_false(rf_survey_due(fixture.model));

    rf_autojson json_t *aged = rf_survey_findings(fixture.model);
    json_object_set_new(aged, "time", json_integer(time(NULL) - HOUR));
    json_object_set_new(aged, "on_node", json_false()); /* as if other storage had been mounted there */
    rf_autofree char *text = rf_json_text(aged);
    rf_error *error = NULL;
    fixture_write(&fixture, RF_BACKUP_STATE "/survey.json", text, 0600);
    assert_true(rf_survey_due(fixture.model));
    assert_int_equal(survey(&fixture, &error), -1);
    assert_error_has(error, "the node's own file systems");
    assert_int_equal(rf_survey_accept_loss(fixture.model, NULL), 0);
    assert_problems(&fixture, 0, "backup-repository! backup-repository/future!");
}

static void a_success_counts_only_for_its_repository_and_disk(void **state)
{
    (void)state;
    OPEN(fixture);
    fixture_write(&fixture, JOBS "backup.large.json", "{\"success\": {\"time\": 1000}}", 0600);
    fixture_write(&fixture, RF_BACKUP_STATE "/repository", "/srv/former", 0600);
    assert_false(has_success(&fixture));
    assert_true(rf_survey_due(fixture.model));
    fixture_write(&fixture, RF_BACKUP_STATE "/repository", fixture.profile->backup.repository, 0600);
    assert_true(has_success(&fixture));
    assert_int_equal(rf_lineage_begin(&fixture.model->guests[0], rf_lineage_named(NULL), NULL, NULL), 0);
    assert_false(has_success(&fixture));
}

static void lasting_weaknesses_become_warnings(void **state)
{
    (void)state;
    OPEN(fixture);
    fixture_write(&fixture, JOBS "backup.large.json",
                  "{\"success\": {\"time\": 1000, \"consistency\": \"crash-consistent\"}}", 0600);
    fixture_write(&fixture, JOBS "backup-node.json", "{\"since\": 1000}", 0600);
    fixture_write(&fixture, JOBS "backup-test.large.json", "{\"since\": 1000, \"skipped\": {\"time\": 1000}}", 0600);
    assert_problems(&fixture, DAY, "");
    assert_problems(&fixture, 13 * DAY, "backup/large/consistency backup-key");
    rf_autofree char *stored = rf_node_path(fixture.model, RF_STATE_DIR);
    rf_autofree char *password = rf_node_path(fixture.model, RF_BACKUP_KEYS "/password");
    assert_int_equal(unlink(password), 0); /* as on a locked node */
    assert_problems(&fixture, 13 * DAY, "backup/large/consistency");
    fixture_write(&fixture, RF_BACKUP_KEYS "/password", "secret", 0600);
    assert_int_equal(rf_backup_key_mark_imported(stored, "secret", NULL), 0);
    assert_problems(&fixture, 15 * DAY, "backup/large/consistency backup-test/large/overdue");
    fixture_write(&fixture, RF_BACKUP_KEYS "/retired.json", "{}", 0600);
    assert_problems(&fixture, DAY, "backup-key/old");
    fixture.profile->backup.read_only = true;
    assert_problems(&fixture, DAY, "backup-repository/read-only backup-key/old");
}

static void a_followers_revocation_spares_the_shared_password(void **state)
{
    (void)state;
    OPEN(fixture);
    struct rf_cluster_member members[2] = {0};
    rf_node_model follower = *fixture.model;
    follower.cluster = &(rf_cluster){.leader = &members[0], .self = &members[1]};
    fixture_write(&fixture, RF_BACKUP_OWN_KEYS "/password", "secret", 0600);
    assert_int_equal(rf_backup_revoke_passwords(&follower, NULL), 0);
    assert_false(rf_backup_password_revoked(&follower));
    assert_int_equal(rf_backup_keys_make_own(fixture.root, fixture.profile, NULL), 0);
    assert_true(rf_backup_password_revoked(&follower));
}

static void the_identity_and_small_guests_go_first(void **state)
{
    (void)state;
    OPEN(fixture);
    size_t count;
    rf_autofree char *order = NULL, *data = rf_format("%100000d", 0);
    fixture_write(&fixture, RF_POOL_DIR "/large.qcow2", data, 0600);
    fixture_write(&fixture, RF_POOL_DIR "/small.qcow2", "data", 0600);
    fixture_write(&fixture, RF_STATE_GUESTS "/small/settled.json", "{}", 0600);
    rf_autofree struct rf_job *jobs = rf_backup_jobs(fixture.model, &count);
    rf_backup_jobs_sort(jobs, count);
    for (size_t i = 0; i < count; i++) {
        rf_autofree char *id = rf_job_id(jobs[i]);
        rf_append(&order, " %s", id);
    }
    assert_string_equal(order, " backup-node backup/small backup/large backup-prune backup-check backup-test/large "
                               "backup-test/small");
}

static void a_guest_with_backups_is_created_only_after_a_confirmation(void **state)
{
    (void)state;
    require_restic();
    OPEN(fixture);
    restic(&fixture, RF_ARGV("init"));
    const struct rf_node_guest *guest = &fixture.model->guests[1];
    rf_autobackup struct rf_backup backup = {.env = &fixture.env, .model = fixture.model};
    rf_error *error = NULL;
    restic(&fixture, RF_ARGV("backup", "--tag=richtfest,guest=small", RECIPES));
    assert_int_equal(rf_step_disk_unless_backed_up.apply(&fixture.env, guest, &error), -1);
    assert_error_has(error, "backups of another disk named small");
    assert_int_equal(rf_backup_open(&backup, RF_BACKUP_READ, NULL), 0);
    assert_int_equal(rf_conflict_confirm(&backup, guest, NULL), 1);
    assert_int_equal(rf_conflict_refuse(&backup, guest, NULL), 0);
}

static void an_export_carries_the_lineage_only_to_the_same_guest(void **state)
{
    (void)state;
    OPEN(fixture);
    const struct rf_node_guest *large = &fixture.model->guests[0], *small = &fixture.model->guests[1];
    rf_autofree char *disk = rf_format("%s/large.qcow2", fixture.root);
    fixture_write(&fixture, RF_STATE_GUESTS "/small/settled.json", "{}", 0600);
    assert_int_equal(rf_lineage_export(fixture.model, "large", disk, 0, NULL), 0);
    const struct rf_lineage exported = rf_lineage_of(large);
    assert_int_equal(rf_lineage_begin(large, rf_lineage_named(NULL), NULL, NULL), 0);
    assert_int_equal(rf_lineage_begin(small, rf_lineage_of_export(small, disk), NULL, NULL), 0);
    const struct rf_lineage recreated = rf_lineage_of(large), renamed = rf_lineage_of(small);
    assert_string_not_equal(recreated.id, exported.id);
    assert_string_not_equal(renamed.id, exported.id);
    assert_int_equal(rf_lineage_begin(large, rf_lineage_of_export(large, disk), NULL, NULL), 0);
    const struct rf_lineage imported = rf_lineage_of(large);
    assert_string_equal(imported.id, exported.id);
    assert_true(imported.inherits && !recreated.inherits && !renamed.inherits);
}

static int store_authority(struct fixture *fixture, const char *content, rf_error **err)
{
    rf_autofree char *keys = rf_node_path(fixture->model, RF_BACKUP_KEYS);
    rf_autofree char *line = rf_format("RESTIC_CACERT=%s/given.pem\n", fixture->root);
    rf_autojson json_t *given = rf_backup_credentials_parse(line, RF_QUOTES_REMOVE, NULL);
    fixture_write(fixture, "/given.pem", content, 0600);
    return rf_backup_credentials_store(keys, given, err);
}

static void a_private_ca_is_copied_but_never_its_key(void **state)
{
    (void)state;
    OPEN(fixture);
    rf_error *error = NULL;
    assert_int_equal(store_authority(&fixture, CERTIFICATE, NULL), 0);
    assert_int_equal(store_authority(&fixture, CERTIFICATE "-----BEGIN PRIVATE KEY-----\n", &error), -1);
    assert_error_has(error, "only PEM certificates");
    rf_autofree char *copy = fixture_read(&fixture, RF_BACKUP_KEYS "/" RF_BACKUP_CA);
    assert_string_equal(copy, CERTIFICATE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_repository_overrules_the_records),
        cmocka_unit_test(a_success_counts_only_for_its_repository_and_disk),
        cmocka_unit_test(lasting_weaknesses_become_warnings),
        cmocka_unit_test(a_followers_revocation_spares_the_shared_password),
        cmocka_unit_test(the_identity_and_small_guests_go_first),
        cmocka_unit_test(a_guest_with_backups_is_created_only_after_a_confirmation),
        cmocka_unit_test(an_export_carries_the_lineage_only_to_the_same_guest),
        cmocka_unit_test(a_private_ca_is_copied_but_never_its_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
