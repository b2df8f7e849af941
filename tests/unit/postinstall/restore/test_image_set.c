/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Three disks of two segments each. qemu-io reads the images. */
#include "base/core/memory.h"
#include "base/run/command.h"
#include "postinstall/restore/image_set.h"
#include "tests/unit/unit.h"

#include <string.h>
#include <unistd.h>

#define SEGMENT RF_SEGMENT_BYTES

enum { DISKS = 3, COUNT = 2 * DISKS, EMPTY = 2 };

static char *const paths[DISKS] = {"first", "second", "third"};
static size_t recorded;

static int record(const void *data, size_t position, rf_error **err)
{
    (void)data;
    (void)err;
    recorded = position;
    return 0;
}

static bool succeeds(const char *const *argv)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    return rf_run_argv(runner, argv, NULL) == 0;
}

static rf_manifest *create(void)
{
    rf_manifest *manifest = rf_manifest_new_disks((const uint64_t[]){2 * SEGMENT, 2 * SEGMENT, 2 * SEGMENT}, DISKS);
    assert_int_equal(chdir(unit_scratch()), 0);
    for (size_t index = 0; index < COUNT; index++)
        manifest->changed[index] = index != EMPTY;
    for (size_t disk = 0; disk < DISKS; disk++)
        assert_true(succeeds(RF_ARGV("qemu-img", "create", "-f", "qcow2", paths[disk], "8M")));
    recorded = 0;
    return manifest;
}

static void put(rf_image_set *set, size_t index)
{
    rf_autofree char *buffer = memset(rf_segment_buffer_new(), (int)index + 1, SEGMENT);
    assert_true(rf_image_set_lacks(set, index));
    assert_int_equal(rf_image_set_write(set, index, &buffer, NULL), 0);
    assert_false(rf_image_set_lacks(set, index));
}

static void assert_stored_before(size_t end)
{
    for (size_t index = 0; index < end; index++) {
        rf_autofree char *read = rf_format("read -P %zu %zuM 4M", index == EMPTY ? 0 : index + 1, index % 2 * 4);
        assert_true(succeeds(RF_ARGV("qemu-io", "-r", "-f", "qcow2", "-c", read, paths[index / 2])));
    }
}

static void a_later_disk_is_not_recorded_before_an_earlier_one(void **state)
{
    (void)state;
    rf_automanifest rf_manifest *manifest = create();
    rf_autoimageset rf_image_set *set = rf_image_set_new(manifest, paths, (struct rf_checkpoint){record, NULL, 0});
    for (size_t index = COUNT - 1; index; index--)
        if (index != EMPTY)
            put(set, index);
    assert_int_equal(recorded + rf_image_set_next(set), 0);
    put(set, 0);
    assert_int_equal(recorded, COUNT);
    assert_int_equal(rf_image_set_next(set), COUNT);
    assert_stored_before(COUNT);
}

static void an_interrupted_set_lacks_all_from_its_record_on(void **state)
{
    (void)state;
    rf_automanifest rf_manifest *manifest = create();
    rf_autoimageset rf_image_set *set = rf_image_set_new(manifest, paths, (struct rf_checkpoint){record, NULL, 0});
    put(set, 5);
    put(set, 1);
    put(set, 0);
    rf_image_set_free(RF_STEAL(set));
    assert_int_equal(recorded, 2);
    assert_stored_before(recorded);
    set = rf_image_set_new(manifest, paths, (struct rf_checkpoint){record, NULL, recorded});
    assert_int_equal(rf_image_set_next(set), 3);
    assert_int_equal(rf_image_set_bytes(set), 2 * SEGMENT);
    assert_false(rf_image_set_lacks(set, 1));
    for (size_t index = 3; index < COUNT; index++)
        put(set, index);
    assert_int_equal(rf_image_set_bytes(set), 5 * SEGMENT);
    assert_stored_before(COUNT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_later_disk_is_not_recorded_before_an_earlier_one),
        cmocka_unit_test(an_interrupted_set_lacks_all_from_its_record_on),
    };
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
