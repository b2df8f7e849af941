/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Members that fell out, below a directory that stands for the machine. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/status/fallen.h"
#include "raid/disk/match.h"
#include "tests/unit/unit.h"

static void put(const char *path, const char *text)
{
    rf_autofree char *full = rf_format("%s%s", unit_scratch(), path), *above = rf_strdup(full);
    *strrchr(above, '/') = '\0';
    assert_int_equal(rf_make_dirs(above, 0755, NULL), 0);
    assert_int_equal(rf_write_file(full, text, strlen(text), 0644, NULL), 0);
}

static void name_array(const char *name, const char *device)
{
    rf_autofree char *folder = rf_format("%s/dev/md", unit_scratch()), *link = rf_format("%s/%s", folder, name);
    rf_autofree char *target = rf_format("../%s", device);
    assert_int_equal(rf_make_dirs(folder, 0755, NULL), 0);
    assert_int_equal(symlink(target, link), 0);
}

static void nobody_fell_out(void **state)
{
    (void)state;
    const rf_machine machine = {0};
    assert_null(rf_fallen_text(unit_scratch(), &machine));
    put("/sys/block/md7/md/dev-sdb4/state", "in_sync\n");
    put("/sys/block/md7/md/dev-sdc4/state", "spare\n");
    put("/sys/block/md7/md/array_state", "faulty\n");    /* no member */
    put("/sys/block/sda/md/dev-sdd4/state", "faulty\n"); /* no array */
    assert_null(rf_fallen_text(unit_scratch(), &machine));
}

static void each_that_did_is_named(void **state)
{
    (void)state;
    struct rf_disk disks[] = {{.name = (char *)"sd"},
                              {.name = (char *)"sdb", .serial = (char *)"S2"},
                              {.name = (char *)"nvme0n1", .serial = (char *)"N1"},
                              {.name = (char *)"nvme0n12", .serial = (char *)"N12"}};
    const rf_machine machine = {.disks = disks, .disks_count = RF_COUNT(disks)};
    name_array("data", "md126");
    put("/sys/block/md126/md/dev-sdb4/state", "faulty,write_error\n");
    put("/sys/block/md126/md/dev-sda4/state", "in_sync\n");
    put("/sys/block/md127/md/dev-nvme0n1p3/state", "faulty\n");
    put("/sys/block/md127/md/dev-nvme0n12p3/state", "faulty\n"); /* begins as another disk's name does */
    put("/sys/block/md127/md/dev-vdz3/state", "faulty\n");
    rf_autofree char *text = rf_fallen_text(unit_scratch(), &machine);
    rf_autofree char *second = rf_disk_label(&disks[1]), *third = rf_disk_label(&disks[2]),
                     *fourth = rf_disk_label(&disks[3]);
    rf_autofree char *wanted =
        rf_format("array data continues without sdb4 (%s), which failed during a write; replace that disk\n"
                  "array md127 continues without nvme0n1p3 (%s), which failed during a write; replace that disk\n"
                  "array md127 continues without nvme0n12p3 (%s), which failed during a write; replace that disk\n"
                  "array md127 continues without vdz3, which failed during a write; replace that disk",
                  second, third, fourth);
    assert_string_equal(text, wanted);
    assert_non_null(strstr(second, "S2"));
}

/* md keeps such a member, and notes the places: GRUB would read them all the same. */
static void one_that_is_not_written_everywhere_is_named(void **state)
{
    (void)state;
    const rf_machine machine = {0};
    put("/sys/block/md8/md/dev-sda3/state", "in_sync\n");
    put("/sys/block/md8/md/dev-sda3/bad_blocks", "");
    assert_null(rf_fallen_text(unit_scratch(), &machine));
    put("/sys/block/md8/md/dev-sdb3/state", "in_sync,write_error,want_replacement\n");
    put("/sys/block/md8/md/dev-sdb3/bad_blocks", "2048 8\n4096 8\n");
    rf_autofree char *text = rf_fallen_text(unit_scratch(), &machine);
    assert_string_equal(text,
                        "array md8 has an incomplete copy on sdb3, which has unwritable blocks; replace that disk");
}

static void an_array_that_does_not_run_is_named(void **state)
{
    (void)state;
    put("/sys/block/md126/md/array_state", "inactive\n");
    put("/sys/block/md126/md/dev-sdb4/state", "in_sync\n");
    put("/sys/block/md126/md/dev-sda4/state", "in_sync\n");
    put("/sys/block/md127/md/array_state", "clean\n");
    put("/sys/block/sda/size", "1\n");
    rf_autofree char *text = rf_stopped_text(unit_scratch());
    assert_string_equal(
        text, "array md126 is not running: too few members are available (sda4, sdb4); its data is inaccessible");
    put("/sys/block/md126/md/array_state", "active\n");
    assert_null(rf_stopped_text(unit_scratch()));
}

/* A member of an array of 3 or 4, whose others are counted in `roles`; see the fields in raid/inventory/superblock.c. */
static void put_member(const char *name, uint8_t level, uint8_t disks, uint8_t number, uint8_t events, bool clean)
{
    uint8_t bytes[8192] = {0}, *block = bytes + 4096;
    rf_autofree char *folder = rf_format("%s/dev", unit_scratch()), *path = rf_format("%s/%s", folder, name);
    memcpy(block, "\xfc\x4e\x2b\xa9\1", 5);
    block[72] = level;
    block[92] = disks;
    block[160] = number;
    block[200] = events;
    memset(block + 208, clean ? 0xff : 0, 8);
    block[220] = 8;
    for (uint8_t i = 0; i < 8; i++) { /* the last one of them fell out, the others have their places */
        block[256 + 2 * i] = i < disks - 1 ? i : 0xfe;
        block[257 + 2 * i] = i < disks - 1 ? 0 : 0xff;
    }
    assert_int_equal(rf_make_dirs(folder, 0755, NULL), 0);
    assert_int_equal(rf_write_file(path, (const char *)bytes, sizeof(bytes), 0600, NULL), 0);
    rf_autofree char *listed = rf_format("/sys/block/md126/md/dev-%s/state", name);
    put(listed, "in_sync\n");
}

/* The kernel starts no such array, although a person who counts its disks finds enough. */
static void a_power_cut_without_a_member_has_a_way_out(void **state)
{
    (void)state;
    static const struct {
        const char *case_of;
        uint8_t level, disks, there, stale; /* the last `stale` of them were out before */
        bool clean, way_out;
    } rows[] = {{"raid5", 5, 3, 2, 0, false, true},          {"raid6", 6, 4, 3, 0, false, true},
                {"raid6 less two", 6, 4, 2, 0, false, true}, {"clean", 5, 3, 2, 0, true, false},
                {"too few", 5, 4, 2, 0, false, false},       {"an old one", 5, 4, 3, 1, false, false},
                {"the failed one", 5, 3, 3, 0, false, true}, {"a mirror", 1, 3, 2, 0, false, false}};
    static const char *const names[] = {"sda4", "sdb4", "sdc4"};
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autofree char *before = rf_format("%s/sys", unit_scratch());
        rf_remove_tree(before, NULL);
        put("/sys/block/md126/md/array_state", "inactive\n");
        for (uint8_t j = 0; j < rows[i].there; j++)
            put_member(names[j], rows[i].level, rows[i].disks, j, j + rows[i].stale < rows[i].there ? 9 : 5,
                       rows[i].clean);
        rf_autofree char *text = rf_stopped_text(unit_scratch());
        const char *expected = rows[i].way_out ? "enough members are available (sda4, sdb4" : "too few members";
        if (!strstr(text, expected) || (strstr(text, "--force") != NULL) != rows[i].way_out)
            fail_msg("%s: %s", rows[i].case_of, text);
    }
}

/* mdadm has taken the first, and refused those that count one more. */
static void members_that_do_not_agree_are_named(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        uint8_t disks, events;
    } rows[] = {{"sda4", 3, 9}, {"sdb4", 4, 10}, {"sdc4", 4, 10}};
    put("/sys/block/md126/md/array_state", "inactive\n");
    for (uint8_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autofree char *partition = rf_format("/sys/class/block/%s/partition", rows[i].name);
        put_member(rows[i].name, 5, rows[i].disks, i, rows[i].events, true);
        put(partition, "4\n");
    }
    put("/sys/class/block/sda1/partition", "1\n");
    put("/dev/sda1", "no member of anything");
    rf_autofree char *refused = rf_format("%s/sys/block/md126/md", unit_scratch());
    for (size_t i = 1; i < RF_COUNT(rows); i++) {
        rf_autofree char *listed = rf_format("%s/dev-%s", refused, rows[i].name);
        assert_int_equal(rf_remove_tree(listed, NULL), 0);
    }
    rf_autofree char *text = rf_stopped_text(unit_scratch());
    assert_string_equal(
        text, "array md126 is not running: its available members (sda4, sdb4, sdc4) disagree on the member count after "
              "a power failure during a reshape. No data is lost; leave all disks connected. Run `richtfest apply "
              "--node` to reassemble the array, then `systemctl restart richtfest-apply` to start the guests");
}

/* It was said that nothing is lost and that `apply --node` starts it. mdadm takes none of them where it finds all. */
static void one_from_before_it_grew_hides_no_damage(void **state)
{
    (void)state;
    static const char *const names[] = {"sda4", "sdb4", "sdc4", "sdd4"};
    put("/sys/block/md126/md/array_state", "inactive\n");
    for (uint8_t i = 0; i < RF_COUNT(names); i++) {
        rf_autofree char *partition = rf_format("/sys/class/block/%s/partition", names[i]);
        put_member(names[i], 5, i ? 4 : 3, i ? i - 1 : 3, i ? 9 : 5, false);
        put(partition, "4\n");
    }
    rf_autofree char *text = rf_stopped_text(unit_scratch());
    assert_non_null(strstr(text, "enough members are available"));
    assert_non_null(strstr(text, "`mdadm --assemble /dev/md/data /dev/sdb4 /dev/sdc4 /dev/sdd4 --force`"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(nobody_fell_out, unit_scratch_open, unit_scratch_close),
        cmocka_unit_test_setup_teardown(each_that_did_is_named, unit_scratch_open, unit_scratch_close),
        cmocka_unit_test_setup_teardown(one_that_is_not_written_everywhere_is_named, unit_scratch_open,
                                        unit_scratch_close),
        cmocka_unit_test_setup_teardown(an_array_that_does_not_run_is_named, unit_scratch_open, unit_scratch_close),
        cmocka_unit_test_setup_teardown(a_power_cut_without_a_member_has_a_way_out, unit_scratch_open,
                                        unit_scratch_close),
        cmocka_unit_test_setup_teardown(members_that_do_not_agree_are_named, unit_scratch_open, unit_scratch_close),
        cmocka_unit_test_setup_teardown(one_from_before_it_grew_hides_no_damage, unit_scratch_open,
                                        unit_scratch_close)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
