/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the step makes, and what it never makes anew. */
#include "raid/disk/steps.h"
#include "raid/volume/encryption.h"
#include "raid/volume/key.h"
#include "raid/volume/steps.h"
#include "tests/unit/raid/luks.h"

static int apply(struct house *house, rf_error **err)
{
    return rf_step_encryption.apply(&house->env, &house->encryption, err);
}

static void applied(struct house *house)
{
    rf_error *error = NULL;
    if (apply(house, &error) < 0) {
        rf_autofree char *why = rf_error_text(error);
        fail_msg("%s", why);
    }
}

/* The volume key tells one header from the next. */
static char *identity(const struct house *house)
{
    return rf_strdup(house->table);
}

static enum rf_luks_content content_of(const struct house *house, bool *ret_used)
{
    rf_autoluks struct rf_luks_state state = {0};
    assert_int_equal(rf_luks_look(&house->encryption, &state, NULL), 0);
    *ret_used = state.used;
    return state.content;
}

static void a_blank_array(void **state)
{
    (void)state;
    struct house house;
    rf_autojson json_t *header = NULL;
    bool used = true;
    open_house(&house, RF_UNLOCK_TPM2);
    applied(&house);
    assert_int_equal(content_of(&house, &used), RF_LUKS_COMPLETE);
    assert_false(used);
    assert_int_equal(rf_luks_header(&house.runner, house.encryption.array, &header, NULL), 0);
    assert_null(json_object_get(json_object_get(header, "keyslots"), "0")); /* the run's own key is gone */
    assert_int_equal(json_object_size(json_object_get(header, "keyslots")), 2);
    close_house(&house);
}

/* Before anything is partitioned. */
static void a_key_that_can_not_be_had(void **state)
{
    (void)state;
    struct house house;
    rf_error *error = NULL;
    open_house(&house, RF_UNLOCK_TPM2);
    assert_int_equal(rf_step_try_keys.apply(&house.env, &house.encryption, &error), 0);
    house.away = true;
    assert_int_equal(rf_step_try_keys.apply(&house.env, &house.encryption, &error), -1);
    assert_error_has(error, "storage.encryption; nothing was written to this machine's disks: cannot seal and unseal a "
                            "key (tpm2): clevis exited with status 1");
    house.encryption.unlock = RF_UNLOCK_PASSPHRASE;
    assert_int_equal(rf_step_try_keys.apply(&house.env, &house.encryption, NULL), 0);
    close_house(&house);
}

/* Killed before the label: nothing can be in it. Complete and with its key: it is opened, and stays. */
static void after_a_kill(void **state)
{
    (void)state;
    struct house house;
    open_formatted_house(&house, RF_UNLOCK_TPM2);
    rf_autofree char *begun = identity(&house);
    applied(&house);
    rf_autofree char *made = identity(&house);
    assert_string_not_equal(made, begun);
    applied(&house);
    assert_string_equal(house.table, made);
    close_house(&house);
}

/* The key of an interrupted installation is a person's, or its server is gone: as good as blank, as long as no node has run on it. */
static void without_its_key(void **state)
{
    (void)state;
    static const struct {
        bool used, committed, anew;
    } rows[] = {{false, false, true}, {true, false, false}, {false, true, false}, {true, true, false}};
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        struct house house;
        rf_error *error = NULL;
        open_house(&house, RF_UNLOCK_PASSPHRASE);
        applied(&house);
        rf_autofree char *before = identity(&house);
        if (rows[i].used)
            assert_int_equal(rf_encryption_use(&house.env, &house.encryption, NULL), 0);
        house.encryption.committed = rows[i].committed;
        assert_int_equal(apply(&house, &error), rows[i].anew ? 0 : -1);
        assert_int_equal(strcmp(house.table, before) != 0, rows[i].anew);
        if (!rows[i].anew) {
            assert_int_equal(rf_error_code(error), RF_BAD_MACHINE);
            assert_error_has(
                error,
                "holds this node's data, and cannot be unlocked here (the recovery key must be entered manually");
        }
        close_house(&house);
    }
}

static void a_finished_nodes_header_that_is_gone(void **state)
{
    (void)state;
    struct house house;
    rf_error *error = NULL;
    open_house(&house, RF_UNLOCK_TPM2);
    house.encryption.committed = true;
    assert_int_equal(apply(&house, &error), -1);
    assert_int_equal(rf_error_code(error), RF_BAD_MACHINE);
    assert_error_has(error, "has lost its LUKS2 header (UUID 11111111");
    assert_null(house.table);
    close_house(&house);
}

static void data_that_is_not_encrypted(void **state)
{
    (void)state;
    struct house house;
    rf_error *error = NULL;
    open_house(&house, RF_UNLOCK_TPM2);
    rf_autorunner rf_runner *real = rf_runner_real();
    assert_int_equal(rf_run_argv(real, RF_ARGV("mkswap", house.encryption.array), NULL), 0);
    assert_int_equal(apply(&house, &error), -1);
    assert_error_has(error, "holds swap, which encrypting would destroy; it was not written. Remove "
                            "`storage.encryption`, or wipe all of this node's disks (run `sgdisk --zap-all`");
    assert_null(house.table);
    close_house(&house);
}

/* The run of a node says so, and what to do. */
static void a_node_that_is_locked(void **state)
{
    (void)state;
    struct house house;
    rf_error *error = NULL;
    open_formatted_house(&house, RF_UNLOCK_TPM2);
    assert_int_equal(rf_step_keys.probe(&house.env, &house.encryption, NULL), RF_PROBE_TODO);
    assert_int_equal(rf_step_keys.apply(&house.env, &house.encryption, &error), -1); /* this host has no such mapping */
    assert_error_has(error,
                     "which holds the guests' disks, is encrypted and locked; see `richtfest status` for the cause");
    close_house(&house);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_blank_array),
        cmocka_unit_test(a_key_that_can_not_be_had),
        cmocka_unit_test(after_a_kill),
        cmocka_unit_test(without_its_key),
        cmocka_unit_test(a_finished_nodes_header_that_is_gone),
        cmocka_unit_test(data_that_is_not_encrypted),
        cmocka_unit_test(a_node_that_is_locked),
    };
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
