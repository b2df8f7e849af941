/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The commands for boot orders that OVMF does not produce. tests/lab/test_uefi_entries.py runs the real efibootmgr. */
#include "installer/boot/uefi_entry.h"
#include "tests/unit/unit.h"

#define ESP "11111111-2222-5333-8444-555555555555"
#define SHIM(uuid) "\tHD(2,GPT," uuid ",0x1000,0x100000)/File(\\EFI\\DEBIAN\\SHIMX64.EFI)\n      dp: 04 01\n"
#define GONE SHIM("99999999-2222-5333-8444-555555555555")
#define OURS "Boot000A* Richtfest disk 2" SHIM(ESP)
#define CREATE "--create-only --disk /dev/sdb --part 2 --label Richtfest disk 2 --loader \\EFI\\debian\\shimx64.efi;"

static const char others[] =
    "BootCurrent: 0001\n"
    "Boot0001* UEFI: PXE IPv4\tPciRoot(0x0)/Pci(0x1c,0x0)/MAC(525400123456,0)\n"
    "Boot0002* debian" GONE "Boot0003* UEFI: Built-in EFI Shell\tVenMedia(5023b95c-db26-429b-a648-bd47664c8012)\n"
    "Boot0004* UEFI: Stick\tPciRoot(0x0)/Pci(0x14,0x0)/USB(1,0)/HD(1,MBR,0x1,0x800,0x800)\n"
    "Boot0005  disabled" GONE "Boot0006* Richtfest disk 1" GONE;

struct firmware {
    rf_runner runner;
    const char *order, *entry, *created; /* `created` replaces `entry` after --create-only */
    char *writes;
};

static int run(rf_runner *runner, const struct rf_command *command, struct rf_result *result, rf_error **err)
{
    (void)err;
    struct firmware *self = (struct firmware *)runner;
    if (strcmp(command->argv[1], "--create-only") == 0)
        self->entry = self->created;
    for (size_t i = 1; strcmp(command->argv[1], "--verbose") != 0 && command->argv[i]; i++)
        rf_append(&self->writes, "%s%s", command->argv[i], command->argv[i + 1] ? " " : ";");
    *result = (struct rf_result){.out = rf_format("BootOrder: %s\n%s%s", self->order, others, self->entry),
                                 .err = rf_strdup("")};
    return 0;
}

static int ensure(const char *order, const char *entry, const char *created, const char *writes, rf_error **err)
{
    static const struct rf_runner_ops ops = {.name = "firmware", .run = run};
    const struct rf_layout_disk disk = {
        .member = 2, .name = (char *)"sdb", .parts[RF_PART_ESP] = {.number = 2, .uuid = ESP}};
    struct firmware firmware = {{&ops}, order, entry, created, rf_strdup("")};
    const int outcome = rf_uefi_entry_ensure(&firmware.runner, &disk, err);
    assert_string_equal(firmware.writes, writes);
    free(firmware.writes);
    return outcome;
}

static void a_new_entry_takes_the_place_of_the_old_system(void **state)
{
    (void)state;
    static const char *const orders[][2] = {
        {"0001,0002,0003", "0001,000A,0002,0003"}, /* network boot stays first */
        {"0001,0003,0002", "0001,000A,0003,0002"}, /* a shell never returns */
        {"0002,0001", "000A,0002,0001"},
        {"0005,0004,0001", "0005,0004,0001,000A"},
        {"0001,0006,0002", "0001,0006,000A,0002"},
        {"0001,00FF", "0001,000A"},
        {"", "000A"},
    };
    for (size_t i = 0; i < RF_COUNT(orders); i++) {
        rf_autofree char *writes = rf_format(CREATE "--bootorder %s;", orders[i][1]);
        assert_int_equal(ensure(orders[i][0], "", OURS, writes, NULL), 0);
    }
}

static void an_existing_entry_is_reused(void **state)
{
    (void)state;
    assert_int_equal(ensure("0002,000A", OURS, "", "", NULL), 0);
    assert_int_equal(ensure("0001", OURS, "", "--bootorder 0001,000A;", NULL), 0);
}

static void only_our_own_stale_entry_is_deleted(void **state)
{
    (void)state;
    const char *writes = "--bootnum 0007 --delete-bootnum;" CREATE "--bootorder 0001,000A;";
    assert_int_equal(ensure("0001,0007", "Boot0007* Richtfest disk 2" GONE, OURS, writes, NULL), 0);
}

static void a_discarded_entry_is_an_error(void **state)
{
    (void)state;
    rf_error *error = NULL;
    assert_int_equal(ensure("0001", "", "", CREATE, &error), -1);
    assert_error(error, "the firmware did not store the new entry");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_entry_takes_the_place_of_the_old_system), cmocka_unit_test(an_existing_entry_is_reused),
        cmocka_unit_test(only_our_own_stale_entry_is_deleted), cmocka_unit_test(a_discarded_entry_is_an_error)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
