/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/volume/key.h"
#include "tests/unit/raid/luks.h"

static void renew(struct house *self)
{
    rf_error *error = NULL;
    if (rf_keys_renew(&self->env, &self->encryption, &error) < 0) {
        rf_autofree char *why = rf_error_text(error);
        fail_msg("%s", why);
    }
}

/* "tpm2 recovery" and how many slots there are. */
static char *keys_of(struct house *self)
{
    rf_autojson json_t *header = NULL;
    char *text = NULL;
    const char *number;
    json_t *token;
    assert_int_equal(rf_luks_header(&self->runner, self->encryption.array, &header, NULL), 0);
    json_object_foreach(json_object_get(header, "tokens"), number, token)
    {
        const struct rf_key_ops *ops = rf_key_of(token);
        assert_int_equal(json_array_size(json_object_get(token, "keyslots")), 1);
        rf_append(&text, "%s ", ops ? ops->name : "?");
    }
    rf_append(&text, "%zu", json_object_size(json_object_get(header, "keyslots")));
    return text;
}

static void each_way_of_unlocking(void **state)
{
    (void)state;
    static const struct {
        enum rf_unlock unlock;
        const char *keys;
        int opens;
    } rows[] = {
        {RF_UNLOCK_TPM2, "tpm2 recovery 2", 0},
        {RF_UNLOCK_TANG, "tang recovery 2", 0},
        {RF_UNLOCK_PASSPHRASE, "recovery 1", -1},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        struct house house;
        rf_error *error = NULL;
        bool good = false;
        open_formatted_house(&house, rows[i].unlock);
        renew(&house);
        assert_int_equal(rf_luks_remove_slot(&house.env, &house.encryption, "0", NULL), 0);
        rf_autofree char *keys = keys_of(&house);
        assert_string_equal(keys, rows[i].keys);
        assert_int_equal(rf_keys_look(&house.env, &house.encryption, &good, NULL), 0);
        assert_true(good);
        assert_int_equal(rf_keys_open(&house.env, &house.encryption, &error), rows[i].opens);
        if (rows[i].opens < 0) {
            assert_int_equal(rf_error_code(error), RF_BAD_MACHINE);
            assert_error_has(error, "the recovery key must be entered manually");
        }
        close_house(&house);
    }
}

static void a_repetition_changes_nothing(void **state)
{
    (void)state;
    struct house house;
    rf_autojson json_t *before = NULL, *after = NULL;
    open_formatted_house(&house, RF_UNLOCK_TPM2);
    renew(&house);
    assert_int_equal(rf_luks_header(&house.runner, house.encryption.array, &before, NULL), 0);
    renew(&house);
    assert_int_equal(rf_luks_header(&house.runner, house.encryption.array, &after, NULL), 0);
    assert_true(json_equal(before, after));
    close_house(&house);
}

/* Another way, another admin: new keys, and the old ones do not open it any more. What a person added stays. */
static void what_the_profile_changed(void **state)
{
    (void)state;
    struct house house;
    rf_autojson json_t *header = NULL;
    bool good = true;
    open_formatted_house(&house, RF_UNLOCK_TPM2);
    renew(&house);
    assert_int_equal(rf_luks_header(&house.runner, house.encryption.array, &header, NULL), 0);
    rf_autofree char *sealed = rf_strdup(rf_key_sealed(header));
    house.encryption.unlock = RF_UNLOCK_TANG;
    rf_append(&house.encryption.recipients, "%s", an_admin);
    assert_int_equal(rf_keys_look(&house.env, &house.encryption, &good, NULL), 0);
    assert_false(good);
    renew(&house);
    rf_autofree char *keys = keys_of(&house);
    assert_string_equal(keys, "tang recovery 3"); /* the third is KEY */
    rf_autojson json_t *after = NULL;
    assert_int_equal(rf_luks_header(&house.runner, house.encryption.array, &after, NULL), 0);
    assert_string_not_equal(rf_key_sealed(after), sealed);
    close_house(&house);
}

/* Nothing is taken away before there is something better. */
static void a_server_that_is_away(void **state)
{
    (void)state;
    struct house house;
    rf_error *error = NULL;
    bool good = true;
    open_formatted_house(&house, RF_UNLOCK_TANG);
    renew(&house);
    house.away = true;
    assert_int_equal(rf_keys_look(&house.env, &house.encryption, &good, NULL), 0);
    assert_false(good);
    assert_int_equal(rf_keys_renew(&house.env, &house.encryption, &error), -1);
    assert_error_has(error, "Error communicating with server http://tang.example");
    assert_int_equal(rf_keys_open(&house.env, &house.encryption, &error), -1);
    assert_int_equal(rf_error_code(error), RF_FAILED);
    assert_error_has(error, "tang: clevis exited with status 1: Error communicating");
    house.away = false;
    assert_int_equal(rf_keys_open(&house.env, &house.encryption, NULL), 0);
    rf_autofree char *keys = keys_of(&house);
    assert_string_equal(keys, "tang recovery 3");
    close_house(&house);
}

/* An admin has left while the server is away: the recovery key is another one all the same, and the server's stays for when it comes back. */
static void another_admin_while_the_server_is_away(void **state)
{
    (void)state;
    struct house house;
    rf_error *error = NULL;
    rf_autojson json_t *before = NULL, *after = NULL;
    open_formatted_house(&house, RF_UNLOCK_TANG);
    renew(&house);
    assert_int_equal(rf_luks_header(&house.runner, house.encryption.array, &before, NULL), 0);
    rf_append(&house.encryption.recipients, "%s", an_admin);
    house.away = true;
    assert_int_equal(rf_keys_renew(&house.env, &house.encryption, &error), -1);
    assert_error_has(error, "cannot seal a key (tang): ");
    assert_int_equal(rf_luks_header(&house.runner, house.encryption.array, &after, NULL), 0);
    assert_string_not_equal(rf_key_sealed(after), rf_key_sealed(before));
    rf_autofree char *keys = keys_of(&house);
    assert_string_equal(keys, "tang recovery 3");
    /* and another way of unlocking takes the old one away only when it is there */
    house.encryption.unlock = RF_UNLOCK_TPM2;
    assert_int_equal(rf_keys_renew(&house.env, &house.encryption, NULL), -1);
    rf_autofree char *still = keys_of(&house);
    assert_string_equal(still, "tang recovery 3");
    close_house(&house);
}

/* `cryptsetup luksChangeKey` leaves the token where it is, with a key that opens nothing any more. The person's own stays. */
static void a_key_that_a_person_changed(void **state)
{
    (void)state;
    struct house house;
    rf_autojson json_t *header = NULL;
    bool good = true;
    open_formatted_house(&house, RF_UNLOCK_TANG);
    renew(&house);
    assert_int_equal(rf_luks_header(&house.runner, house.encryption.array, &header, NULL), 0);
    const json_t *token = json_object_get(json_object_get(header, "tokens"), "0");
    const char *key = rf_json_string(json_object_get(token, "jwe"), "ciphertext"); /* see clevis() in luks.h */
    rf_autofree char *old = rf_format("%s/old", unit_scratch()), *own = rf_format("%s/own", unit_scratch());
    assert_int_equal(rf_write_file(old, key, strlen(key), 0600, NULL), 0);
    assert_int_equal(rf_write_file(own, "my own", 6, 0600, NULL), 0);
    assert_int_equal(
        rf_run_argv(house.real,
                    RF_ARGV("cryptsetup", "luksChangeKey", "--batch-mode", "--pbkdf", "pbkdf2",
                            "--pbkdf-force-iterations", "1000", "--key-file", old, house.encryption.array, own),
                    NULL),
        0);
    assert_int_equal(rf_keys_look(&house.env, &house.encryption, &good, NULL), 0);
    assert_false(good);
    renew(&house);
    rf_autofree char *keys = keys_of(&house);
    assert_string_equal(keys, "recovery tang 4"); /* beside KEY and the person's */
    assert_int_equal(rf_keys_open(&house.env, &house.encryption, NULL), 0);
    assert_int_equal(rf_luks_open(&house.env, &house.encryption, "my own", NULL), 0);
    close_house(&house);
}

/* Whatever a run that is killed between two commands leaves in the header, the next one takes away: there are 32 slots, and years of runs. */
static void a_run_that_was_killed_leaves_no_slot(void **state)
{
    (void)state;
    bool killed = true;
    for (unsigned life = 1; killed; life++) {
        struct house house;
        open_formatted_house(&house, RF_UNLOCK_TPM2);
        renew(&house);
        rf_append(&house.encryption.recipients, "%s", an_admin);
        house.life = life;
        killed = rf_keys_renew(&house.env, &house.encryption, NULL) < 0;
        house.life = 0;
        assert_int_equal(rf_keys_open(&house.env, &house.encryption, NULL), 0);
        renew(&house);
        rf_autofree char *keys = keys_of(&house);
        if (strcmp(keys, "tpm2 recovery 3") != 0 && strcmp(keys, "recovery tpm2 3") != 0) /* the third is KEY */
            fail_msg("killed before command %u: %s", life, keys);
        close_house(&house);
    }
}

/* The slot that a killed run meant to fill is a person's by now. */
static void a_slot_that_a_person_took_meanwhile(void **state)
{
    (void)state;
    struct house house;
    rf_autojson json_t *header = NULL, *token = json_pack("{s:s,s:{s:s,s:s}}", "type", "richtfest", "richtfest", "key",
                                                          "recovery", "target", "somebody else");
    rf_autofree char *first = rf_format("%s/first", unit_scratch()), *own = rf_format("%s/own", unit_scratch());
    open_formatted_house(&house, RF_UNLOCK_TPM2);
    assert_int_equal(rf_luks_header(&house.runner, house.encryption.array, &header, NULL), 0);
    house.life = 2; /* the token, and nothing behind it */
    assert_int_equal(rf_luks_add(&house.env, &house.encryption, header, "lost", token, NULL), -1);
    house.life = 0;
    assert_int_equal(rf_write_file(first, KEY, strlen(KEY), 0600, NULL), 0);
    assert_int_equal(rf_write_file(own, "my own", 6, 0600, NULL), 0);
    assert_int_equal(
        rf_run_argv(house.real,
                    RF_ARGV("cryptsetup", "luksAddKey", "--batch-mode", "--pbkdf", "pbkdf2", "--pbkdf-force-iterations",
                            "2000", "--key-file", first, house.encryption.array, own),
                    NULL),
        0);
    renew(&house);
    rf_autofree char *keys = keys_of(&house);
    assert_non_null(strstr(keys, " 4")); /* KEY, the person's, and two of ours */
    assert_int_equal(rf_luks_open(&house.env, &house.encryption, "my own", NULL), 0);
    close_house(&house);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_way_of_unlocking),
        cmocka_unit_test(a_repetition_changes_nothing),
        cmocka_unit_test(what_the_profile_changed),
        cmocka_unit_test(a_server_that_is_away),
        cmocka_unit_test(a_key_that_a_person_changed),
        cmocka_unit_test(another_admin_while_the_server_is_away),
        cmocka_unit_test(a_run_that_was_killed_leaves_no_slot),
        cmocka_unit_test(a_slot_that_a_person_took_meanwhile),
    };
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
