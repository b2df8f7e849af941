/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The installer verifies a real repository, and marks the guests so that the first boot restores them. */
#include "installer/deploy/restore_guests.h"
#include "postinstall/backup/records.h"
#include "postinstall/backup/restic.h"
#include "postinstall/model/operation_record.h"
#include "tests/unit/installer/deploy.h"

#define IDENTITY(files)                                                                                                \
    "{\"richtfest_identity\": 1, \"node\": \"musterkunde-n1\", \"files\": {\"ssh/ssh_host_ed25519_key\": "             \
    "\"key\"" files "}}"

#define FORGED                                                                                                         \
    "{\"richtfest_identity\": 1, \"node\": \"musterkunde-n1\", \"files\": {\"ssh/ssh_host_ed25519_key\": \"forged\", " \
    "\"ca/key.pem\": \"forged\", \"vpn/node.key\": \"vpn\", \"vpn/old.peer\": \"forged\", \"vpn/later.peer\": "        \
    "\"peer\"}}"

static void save(const rf_restic *restic, const char *files, const char *tags, const char *when)
{
    rf_autochild struct rf_child child = {0};
    assert_int_equal(
        rf_restic_start(restic, RF_ARGV("backup", "--tag", tags, "--time", when, "."), files, false, &child, NULL), 0);
    assert_int_equal(rf_restic_finish(restic, &child, NULL), 0);
}

static void assert_marked(struct deployed *self, const json_t *snapshot)
{
    rf_autofree char *stored = rf_deploy_state(self->deploy, "");
    assert_int_equal(rf_restore_guests_mark(self->deploy, stored, NULL), 0);
    rf_autofree char *path = rf_format("%s/operations/%s.json", stored, self->profile->guests[0].name);
    rf_autojson json_t *record = rf_json_load(path, 4096, NULL);
    assert_true(rf_operation_scheduled(record));
    assert_string_equal(rf_json_string(record, "snapshot"), rf_json_string(snapshot, "id"));
}

static void verify(struct deployed *self, const char *identity, const char *refusal)
{
    struct rf_step_env env = {.runner = self->runner};
    rf_error *error = NULL;
    *self->deploy->identity = json_loads(identity, 0, NULL);
    assert_int_equal(rf_restore_guests_verify(&env, self->deploy, &error), refusal ? -1 : 0);
    if (!refusal)
        return;
    assert_error_has(error, refusal);
    assert_null(*self->deploy->identity);
}

static void every_guest_needs_a_backup(void **state)
{
    DEPLOYED(self, rf_runner_real());
    if (rf_run_argv(self.runner, RF_ARGV("restic", "version"), NULL) < 0) {
        print_message("skipped: restic is not installed\n");
        skip();
    }
    const char *exported =
        IDENTITY(", \"ca/backup/password\": \"secret\", \"vpn/node.key\": \"vpn\", \"vpn/old.peer\": \"pinned\"");
    struct rf_guest *guests = self.profile->guests;
    rf_autofree char *files = rf_format("%s/files", self.medium), *stored = rf_deploy_state(self.deploy, "");
    rf_autofree char *tags = rf_format("richtfest,node=musterkunde-n1,guest=%s,address=10.20.0.77", guests[0].name);
    self.profile->backup.repository = rf_format("%s/repository", self.medium);
    deployed_put(&self, "medium/files/password", "secret");
    deployed_put(&self, "medium/files/identity.json", FORGED);
    rf_autorestic rf_restic *restic = rf_restic_new(self.profile, files, NULL, NULL);
    assert_int_equal(rf_restic_run(restic, RF_ARGV("init"), NULL, NULL), 0);

    verify(&self, IDENTITY(""), "has no password for backup.repository");
    verify(&self, exported, "the repository has no backup of ");

    save(restic, files, tags, "2020-01-10 12:00:00");
    save(restic, files, tags, "2020-01-20 12:00:00");
    save(restic, files, tags, "2200-01-01 12:00:00");
    rf_autojson json_t *snapshots = rf_restic_snapshots(restic, false, NULL);
    for (size_t i = 1; i < self.profile->guests_count; i++)
        guests[i].backup = false;
    verify(&self, exported, NULL);
    const json_t *restored = json_object_get(*self.deploy->identity, "files");
    assert_string_equal(rf_json_string(restored, "vpn/later.peer"), "peer");
    assert_string_equal(rf_json_string(restored, "ca/backup/password"), "secret");
    assert_string_equal(rf_json_string(restored, "ssh/ssh_host_ed25519_key"), "key");
    assert_string_equal(rf_json_string(restored, "vpn/old.peer"), "pinned");
    assert_null(json_object_get(restored, "ca/key.pem"));

    assert_marked(&self, json_array_get(snapshots, 1));
    rf_autofree char *settled = rf_format("%s/guests/%s/settled.json", stored, guests[0].name);
    rf_autofree char *path = rf_format("%s/guests/%s/address", stored, guests[0].name), *address = rf_read_line(path);
    assert_true(rf_exists(settled));
    assert_string_equal(address, "10.20.0.77");

    json_decref(*self.deploy->identity);
    self.profile->node.restore.before = rf_strdup("2020-01-15");
    verify(&self, exported, NULL);
    assert_marked(&self, json_array_get(snapshots, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_guest_needs_a_backup)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
