/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the growing steps do, by what LVM and XFS answer. */
#include "base/core/units.h"
#include "raid/disk/steps.h"
#include "raid/volume/steps.h"
#include "tests/unit/unit.h"

/* Answers each command by name, and keeps what ran. */
struct tools {
    rf_runner runner;
    const char *pvs, *lvs, *xfs_info, *blockdev; /* NULL: it fails */
    const char *array;                           /* blockdev's answer about it */
    const char *failing;
    char *ran;
};

static int run(rf_runner *runner, const struct rf_command *command, struct rf_result *result, rf_error **err)
{
    (void)err;
    struct tools *self = (struct tools *)runner;
    const struct {
        const char *name, *answer;
    } rows[] = {{"pvs", self->pvs}, {"lvs", self->lvs}, {"xfs_info", self->xfs_info}, {"blockdev", self->blockdev}};
    const char *answer = "";
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (strcmp(command->argv[0], rows[i].name) == 0)
            answer = rows[i].answer;
    if (self->array && strcmp(command->argv[0], "blockdev") == 0 && strcmp(command->argv[2], "/dev/md/data") == 0)
        answer = self->array;
    if (self->failing && strcmp(command->argv[0], self->failing) == 0)
        answer = NULL;
    rf_append(&self->ran, "%s ", command->argv[0]);
    *result = (struct rf_result){
        .status = answer ? 0 : 5, .out = rf_strdup(answer ? answer : ""), .err = rf_strdup(answer ? "" : "no luck\n")};
    return 0;
}

static void release(rf_runner *runner)
{
    (void)runner;
}

static const struct rf_runner_ops ops = {"tools", run, release};

static const struct rf_layout_volume volume = {.group = (char *)"rf_1",
                                               .percent = 80,
                                               .name = "images",
                                               .physical = (char *)"/dev/md/data",
                                               .device = (char *)"/dev/rf_1/images"};
static const struct rf_layout_filesystem images = {.id = (char *)"images",
                                                   .type = "xfs",
                                                   .device = (char *)"/dev/rf_1/images"};

static const struct rf_layout_encryption encryption = {.array = (char *)"/dev/md/data",
                                                       .name = (char *)"rf_1_data",
                                                       .device = (char *)"/dev/mapper/rf_1_data"};

static enum rf_probe probe(const struct rf_step_ops *step, const void *arg, struct tools tools, rf_error **err)
{
    tools.runner.ops = &ops;
    struct rf_step_env env = {.runner = &tools.runner};
    enum rf_probe found = step->probe(&env, arg, err);
    free(tools.ran);
    return found;
}

/* Its header takes 16 MiB of the array; over four disks of a RAID5, whose stripes are of 1.5 MiB, 16.5 MiB. */
static void the_encryption_fills_its_array(void **state)
{
    (void)state;
    const struct rf_step_ops *step = &rf_step_grow_encryption;
    assert_int_equal(probe(step, &encryption, (struct tools){.array = "6000000000", .blockdev = "5983222784"}, NULL),
                     RF_PROBE_DONE);
    assert_int_equal(probe(step, &encryption, (struct tools){.array = "6000000000", .blockdev = "5982698496"}, NULL),
                     RF_PROBE_DONE);
    assert_int_equal(probe(step, &encryption, (struct tools){.array = "8000000000", .blockdev = "5982698496"}, NULL),
                     RF_PROBE_TODO);
    assert_int_equal(probe(step, &encryption, (struct tools){.failing = "blockdev"}, NULL), RF_PROBE_ERROR);
}

static void a_group_grows_onto_its_device(void **state)
{
    (void)state;
    const struct rf_step_ops *step = &rf_step_grow_group;
    assert_int_equal(probe(step, &volume, (struct tools){.pvs = "  6000000000 4000000000\n"}, NULL), RF_PROBE_TODO);
    /* what the first extent's alignment and the last one's rounding take is not to be had */
    assert_int_equal(probe(step, &volume, (struct tools){.pvs = "  4000000000 3993000000 \n"}, NULL), RF_PROBE_DONE);
    /* on disks that like requests of 8 MiB: the first extent begins there */
    assert_int_equal(probe(step, &volume, (struct tools){.pvs = "  2782920704 2772434944\n"}, NULL), RF_PROBE_DONE);
    rf_error *err = NULL;
    assert_int_equal(probe(step, &volume, (struct tools){.pvs = NULL}, &err), RF_PROBE_ERROR);
    assert_error(err, "cannot parse two sizes from the output of pvs: no luck");
}

static void a_volume_takes_its_share(void **state)
{
    (void)state;
    const struct rf_step_ops *step = &rf_step_grow_volume;
    assert_int_equal(probe(step, &volume, (struct tools){.lvs = "1000000000 600000000"}, NULL), RF_PROBE_TODO);
    assert_int_equal(probe(step, &volume, (struct tools){.lvs = "1000000000 797000000"}, NULL), RF_PROBE_DONE);
    assert_int_equal(probe(step, &volume, (struct tools){.lvs = "1000000000 990000000"}, NULL), RF_PROBE_DONE);
    assert_int_equal(probe(step, &volume, (struct tools){.lvs = "1000000000"}, NULL), RF_PROBE_ERROR);
}

#define XFS_INFO(blocks)                                                                                               \
    "meta-data=/dev/rf_1/images isize=512 agcount=4, agsize=65536 blks\n"                                              \
    "         =                       sectsz=4096  attr=2, projid32bit=1\n"                                            \
    "data     =                       bsize=4096   blocks=" blocks ", imaxpct=25\n"                                    \
    "naming   =version 2              bsize=4096   ascii-ci=0, ftype=1\n"                                              \
    "log      =internal log           bsize=4096   blocks=16384, version=2\n"

static void a_file_system_fills_its_volume(void **state)
{
    (void)state;
    const struct rf_step_ops *step = &rf_step_grow_filesystem;
    struct tools small = {.xfs_info = XFS_INFO("262144"), .blockdev = "2147483648\n"};
    struct tools full = {.xfs_info = XFS_INFO("262144"), .blockdev = "1073741824\n"};
    struct tools rounded = {.xfs_info = XFS_INFO("262100"), .blockdev = "1073741824\n"};
    assert_int_equal(probe(step, &images, small, NULL), RF_PROBE_TODO);
    assert_int_equal(probe(step, &images, full, NULL), RF_PROBE_DONE);
    assert_int_equal(probe(step, &images, rounded, NULL), RF_PROBE_DONE);
    rf_error *err = NULL;
    struct tools strange = {.xfs_info = "?\n", .blockdev = "1\n"};
    assert_int_equal(probe(step, &images, strange, &err), RF_PROBE_ERROR);
    assert_error_has(err, "cannot parse the size of /dev/rf_1/images from the output of xfs_info");
}

static void commands(void **state)
{
    (void)state;
    rf_autorunner rf_runner *dry = rf_runner_dry();
    struct rf_step_env env = {.runner = dry};
    assert_int_equal(rf_step_grow_encryption.apply(&env, &encryption, NULL), 0);
    assert_int_equal(rf_step_grow_group.apply(&env, &volume, NULL), 0);
    assert_int_equal(rf_step_grow_volume.apply(&env, &volume, NULL), 0);
    assert_int_equal(rf_step_grow_filesystem.apply(&env, &images, NULL), 0);
#define CONFIG "--config 'devices { use_devicesfile=0 filter=[ \"a|^/dev/md/data$|\", \"r|.*|\" ] }'"
    assert_string_equal(rf_runner_dry_text(dry),
                        "cryptsetup resize rf_1_data\n"
                        "pvresize " CONFIG " --yes /dev/md/data\n"
                        "lvextend " CONFIG " --yes --extents 80%VG rf_1/images\n"
                        "mount --types xfs --options X-mount.mkdir=0700 /dev/rf_1/images /run/richtfest/grow\n"
                        "xfs_growfs -d /run/richtfest/grow\n"
                        "umount /run/richtfest/grow\n");
}

/* A mount that stays would keep the array from being stopped. */
static void it_is_unmounted_in_any_case(void **state)
{
    (void)state;
    struct tools tools = {.runner = {&ops}, .failing = "xfs_growfs"};
    struct rf_step_env env = {.runner = &tools.runner};
    rf_error *err = NULL;
    assert_int_equal(rf_step_grow_filesystem.apply(&env, &images, &err), -1);
    assert_error_has(err, "xfs_growfs");
    rf_autofree char *ran = tools.ran;
    assert_string_equal(ran, "mount xfs_growfs umount ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_encryption_fills_its_array),
        cmocka_unit_test(a_group_grows_onto_its_device),
        cmocka_unit_test(a_volume_takes_its_share),
        cmocka_unit_test(a_file_system_fills_its_volume),
        cmocka_unit_test(commands),
        cmocka_unit_test(it_is_unmounted_in_any_case),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
