/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which members get the mask. tests/lab/test_rebuild_boot.py shows what GRUB and md make of it. */
#include "raid/disk/grub_mask.h"
#include "tests/unit/unit.h"

enum { SUPERBLOCK = 4096 };

static void put(const char *folder, const char *name, const char *data, size_t size)
{
    rf_autofree char *path = rf_format("%s/%s", folder, name);
    assert_int_equal(rf_make_dirs(folder, 0755, NULL), 0);
    assert_int_equal(rf_write_file(path, data, size, 0644, NULL), 0);
}

static void add_member(const char *name, const char *state, const char *label, bool masked)
{
    static const char content[2 * SUPERBLOCK] = {[SUPERBLOCK] = 'S'};
    rf_autofree char *md = rf_format("sys/block/md1/md/dev-%s", name), *block = rf_format("sys/class/block/%s", name);
    rf_autofree char *uevent = rf_format("PARTN=3\nPARTNAME=%s\n", label), *device = rf_format("dev/%s", name);
    put("sys/block/md1/slaves", name, "", 0);
    put(md, "state", state, strlen(state));
    put(block, "uevent", uevent, strlen(uevent));
    put("dev", name, content, sizeof(content));
    assert_int_equal(rf_grub_mask_set(device, masked, NULL), masked);
}

static int enter(void **state)
{
    unit_scratch_open(state);
    return chdir(unit_scratch()) || rf_make_dirs("dev/md", 0755, NULL) || symlink("../md1", "dev/md/system");
}

static void masks_follow_the_member_state(void **state)
{
    (void)state;
    rf_autofree char *content = NULL;
    add_member("rebuilt", "in_sync", "rf-system", true);
    add_member("spare", "spare", "rf-system", false);
    add_member("faulty", "faulty,in_sync", "rf-system", true);
    add_member("foreign", "spare", "root", false);
    assert_int_equal(rf_grub_masks_update(".", NULL), 0);
    assert_false(rf_grub_masked("dev/rebuilt"));
    assert_true(rf_grub_masked("dev/spare"));
    assert_true(rf_grub_masked("dev/faulty"));
    assert_false(rf_grub_masked("dev/foreign"));
    assert_int_equal(rf_read_file("dev/spare", 2 * SUPERBLOCK, &content, NULL, NULL), 0);
    assert_int_equal(content[SUPERBLOCK], 'S');
}

static void an_inactive_array_stays_visible(void **state)
{
    (void)state;
    add_member("sda3", "spare", "rf-system", false);
    assert_int_equal(rf_grub_masks_update(".", NULL), 0);
    assert_false(rf_grub_masked("dev/sda3"));
}

static void an_unreadable_member_does_not_stop_the_others(void **state)
{
    (void)state;
    rf_error *error = NULL;
    add_member("sda3", "in_sync", "rf-system", false);
    add_member("sdb3", "in_sync", "rf-system", true);
    assert_int_equal(truncate("dev/sda3", 0), 0);
    assert_int_equal(rf_grub_masks_update(".", &error), -1);
    assert_error_has(error, "cannot read the first block of ./dev/sda3");
    assert_false(rf_grub_masked("dev/sdb3"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(masks_follow_the_member_state, enter, unit_scratch_close),
        cmocka_unit_test_setup_teardown(an_inactive_array_stays_visible, enter, unit_scratch_close),
        cmocka_unit_test_setup_teardown(an_unreadable_member_does_not_stop_the_others, enter, unit_scratch_close)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
