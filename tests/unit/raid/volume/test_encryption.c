/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Profile and machine that do not agree about the encryption, as far as the machine's description tells. */
#include "raid/volume/encryption.h"
#include "tests/unit/raid/finished.h"

/* The machine's array `data` with that signature, or without one. */
static void put_array(rf_machine *machine, const char *uuid, const char *type, const char *inside)
{
    struct rf_volume *array = rf_array_add(&machine->volumes, &machine->volumes_count, sizeof(*array));
    *array = (struct rf_volume){
        .name = rf_strdup("md127"), .kind = rf_strdup("md"), .uuid = rf_strdup(uuid), .size = 3 * TB};
    if (!type)
        return;
    struct rf_signature *signature = rf_array_add(&array->signatures, &array->signatures_count, sizeof(*signature));
    *signature = (struct rf_signature){.type = rf_strdup(type), .usage = rf_strdup("other"), .uuid = rf_strdup(inside)};
}

/* What is said, or "" where there is a plan. */
static char *said(enum rf_unlock unlock, bool tpm2, const char *type)
{
    rf_automachine rf_machine *machine = recorded_machine("encrypted-blank");
    rf_autoprofile rf_profile *profile = profile_for("encrypted-blank");
    rf_autoproblems rf_problems problems = {0};
    rf_autolayout rf_layout *first = NULL, *layout = NULL;
    assert_int_equal(rf_raid_plan(profile, machine, &first, &problems, NULL), 0);
    assert_non_null(first);
    put_array(machine, first->data.uuid, type, first->encryption.uuid);
    machine->tpm2 = tpm2;
    profile->storage.encryption.unlock = unlock;
    assert_int_equal(rf_raid_plan(profile, machine, &layout, &problems, NULL), 0);
    return problems.count ? rf_problems_text(&problems) : rf_strdup("");
}

static void what_does_not_fit(void **state)
{
    (void)state;
    static const struct {
        enum rf_unlock unlock;
        bool tpm2;
        const char *type, *says;
    } rows[] = {
        {RF_UNLOCK_TPM2, true, NULL, ""},
        {RF_UNLOCK_TPM2, true, "crypto_LUKS", ""},
        {RF_UNLOCK_PASSPHRASE, false, "crypto_LUKS", ""},
        {RF_UNLOCK_NONE, false, "LVM2_member", ""},
        {RF_UNLOCK_TPM2, false, NULL, "error: storage.encryption.unlock: this machine's firmware reports no TPM 2.0"},
        {RF_UNLOCK_TANG, false, "LVM2_member", "error: storage.encryption: array data of this node is not encrypted"},
        {RF_UNLOCK_NONE, false, "crypto_LUKS", "error: storage.encryption: array data of this node is encrypted, but"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autofree char *text = said(rows[i].unlock, rows[i].tpm2, rows[i].type);
        if (strncmp(text, rows[i].says, strlen(rows[i].says)) != 0 || (!*rows[i].says && *text))
            fail_msg("row %zu: %s", i, text);
        assert_null(
            strstr(text, "wipefs")); /* what that leaves is refused as somebody's data (raid/inventory/disk_data.c) */
    }
}

/* The installer on a finished node, whose arrays do not run yet: nobody is to read that it encrypts them. */
static void a_finished_node(void **state)
{
    (void)state;
    rf_automachine rf_machine *machine = recorded_machine("encrypted-blank");
    rf_autoprofile rf_profile *profile = profile_for("encrypted-blank");
    rf_autoproblems rf_problems problems = {0};
    rf_autolayout rf_layout *first = NULL, *layout = NULL;
    rf_autoplan rf_plan *plan = rf_plan_new();
    assert_int_equal(rf_raid_plan(profile, machine, &first, &problems, NULL), 0);
    for (size_t i = 0; i < first->disks_count; i++)
        finish_disk(machine, first, &first->disks[i]);
    assert_int_equal(rf_raid_plan(profile, machine, &layout, &problems, NULL), 0);
    rf_raid_steps(layout, machine, plan);
    assert_true(find_step(plan, "encryption/data")->done);
    for (size_t i = 0; i < plan->count; i++)
        assert_string_not_equal(plan->steps[i].id, "encryption/try"); /* it has its keys */
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_does_not_fit), cmocka_unit_test(a_finished_node)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
