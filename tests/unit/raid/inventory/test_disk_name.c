/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Disks with shared or odd identities: which are accepted, and that plan, consent and steps mean the same disk. */
#include "raid/disk/steps.h"
#include "raid/plan.h"
#include "tests/unit/raid/raid.h"

#define WWN "0x5000c500a1b2c3d4"
#define ZERO "0x0000000000000000"

static void set(char **field, const char *text)
{
    free(*field);
    *field = rf_strdup(text);
}

/* The search that every step runs before it writes must find the planned disk and no other. */
static const struct rf_disk *the_only_match(const struct rf_layout_disk *wanted, const rf_machine *machine)
{
    const struct rf_disk *recorded = rf_raid_recorded(wanted, machine);
    assert_string_equal(recorded->name, wanted->name);
    for (size_t i = 0; i < machine->disks_count; i++)
        assert_int_equal(rf_layout_disk_is(wanted, &machine->disks[i]), &machine->disks[i] == recorded);
    return recorded;
}

static void which_pairs_become_a_mirror(void **state)
{
    (void)state;
    static const struct {
        const char *transport, *serials[2], *wwns[2];
        bool accepted;
    } rows[] = {
        {"virtio", {"0", "0"}, {NULL, NULL}, true},
        {"virtio", {NULL, NULL}, {NULL, NULL}, true},
        {"scsi", {"A", "A"}, {WWN, NULL}, true},
        {"sata", {"A", "A"}, {ZERO, ZERO}, true},
        {"sata", {"A", "B"}, {WWN, WWN}, true},
        {"nvme", {NULL, NULL}, {"eui.0000000000000000", "eui.0000000000000000"}, true},
        {"sas", {"A", "B"}, {ZERO, ZERO}, true},
        {"fc", {"A", "A"}, {WWN, "0x5000c500a1b2c3d5"}, true},
        {"scsi", {"A", "A"}, {WWN, WWN}, false},
        {"scsi", {"A", NULL}, {WWN, WWN}, false},
        {"fc", {"A", "B"}, {WWN, WWN}, false},
        {"iscsi", {"A", "A"}, {NULL, NULL}, false},
        {"sas", {"A", "A"}, {ZERO, ZERO}, false},
    };
    rf_autoprofile rf_profile *profile = profile_with_storage("level: raid1");
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_automachine rf_machine *machine = rf_alloc(sizeof(*machine));
        for (size_t j = 0; j < 2; j++) {
            struct rf_disk *disk = add_disk(machine, j ? "sdb" : "sda", rows[i].serials[j], TB);
            set(&disk->wwn, rows[i].wwns[j]);
            set(&disk->transport, rows[i].transport);
        }
        rf_autoproblems rf_problems problems = {0};
        rf_autolayout rf_layout *layout = NULL;
        assert_int_equal(rf_raid_plan(profile, machine, &layout, &problems, NULL), 0);
        if ((layout != NULL) != rows[i].accepted)
            fail_msg("row %zu", i);
        if (!layout)
            assert_problem(&problems, "two paths to one disk");
        for (size_t j = 0; layout && j < 2; j++)
            the_only_match(&layout->disks[j], machine);
    }
}

static char *odd_name(unsigned *seed)
{
    static const char *const names[] = {NULL,     "0",   "null", "~",    "No",       "1e3", "a: b", "a #b",
                                        "[a, b]", "A*",  "*",    "&a",   "!a",       "'",   "\"",   "\\n",
                                        "%s",     "- a", " a",   "a\tb", "\xc3\xa4", WWN,   ZERO,   "path-sdb"};
    if (rand_r(seed) % 3)
        return rf_strdup(names[(size_t)rand_r(seed) % RF_COUNT(names)]);
    char *name = NULL;
    for (int left = rand_r(seed) % 8 ? 1 + rand_r(seed) % 12 : 255 + rand_r(seed) % 4; left > 0; left--)
        rf_append(&name, "%c", left > 12 ? 'x' : ' ' + rand_r(seed) % 95);
    return name;
}

/* Three disks to choose, the first of them with data, and two bystanders. */
static rf_machine *odd_machine(unsigned seed)
{
    static const char *const names[] = {"sda", "sdb", "sdc", "sdd", "sde"};
    rf_machine *machine = rf_alloc(sizeof(*machine));
    for (size_t i = 0; i < RF_COUNT(names); i++) {
        struct rf_disk *disk = add_disk(machine, names[i], NULL, i == 4 ? 2 * TB : TB);
        disk->serial = i && rand_r(&seed) % 3 == 0 ? rf_strdup(machine->disks[0].serial) : odd_name(&seed);
        disk->wwn = rand_r(&seed) % 2 ? odd_name(&seed) : rf_strdup(rand_r(&seed) % 2 ? ZERO : NULL);
        disk->read_only = i >= 3;
        if (rand_r(&seed) % 12 == 0)
            set(&disk->by_path, NULL);
        if (i == 0 || rand_r(&seed) % 3)
            add_signature(disk, "ext4");
    }
    return machine;
}

static void assert_pasted(const char *line, const rf_machine *machine, unsigned seed)
{
    rf_autofree char *storage = rf_format("level: raid5\n  %.*s", (int)strcspn(line, "\n"), line);
    rf_autoprofile rf_profile *profile = profile_with_storage(storage);
    rf_autoproblems rf_problems problems = {0};
    rf_autolayout rf_layout *layout = NULL;
    assert_int_equal(rf_raid_plan(profile, machine, &layout, &problems, NULL), 0);
    if (!layout)
        fail_msg("seed %u: %s\n%s", seed, storage, rf_problems_text(&problems));
    size_t wiped = 0;
    for (size_t i = 0; i < layout->disks_count; i++) {
        const struct rf_disk *disk = the_only_match(&layout->disks[i], machine);
        assert_false(disk->read_only);
        assert_int_equal(layout->disks[i].consent != NULL, disk->signatures_count);
        wiped += disk->signatures_count;
    }
    assert_int_equal(profile->storage.foreign.wipe_count, wiped);
}

static void every_printed_consent_is_accepted(void **state)
{
    (void)state;
    enum { SEEDS = 600 };
    rf_autoprofile rf_profile *profile = profile_with_storage("level: raid5");
    unsigned printed = 0;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        rf_automachine rf_machine *machine = odd_machine(seed);
        rf_autoproblems rf_problems problems = {0};
        rf_autolayout rf_layout *layout = NULL;
        assert_int_equal(rf_raid_plan(profile, machine, &layout, &problems, NULL), 0);
        assert_null(layout);
        rf_autofree char *text = rf_problems_text(&problems);
        const char *line = strstr(text, "foreign: {wipe:");
        if (line)
            assert_pasted(line, machine, seed);
        printed += line != NULL;
    }
    assert_true(printed > SEEDS * 3 / 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(which_pairs_become_a_mirror),
        cmocka_unit_test(every_printed_consent_is_accepted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
