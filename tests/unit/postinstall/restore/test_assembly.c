/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/memory.h"
#include "postinstall/restore/assembly.h"
#include "tests/unit/unit.h"

#include <string.h>

#define SEGMENT RF_SEGMENT_BYTES

/* More segments than it has buffers, the last of them short. */
enum { COUNT = 70, TAIL = 9000, PARTS = 3 };

static rf_manifest *manifest;
static unsigned taken[COUNT];
static char bytes[SEGMENT];

/* The cuts are not aligned, and differ among the segments. */
static struct rf_segment_part part_of(size_t index, size_t number)
{
    const size_t length = rf_manifest_length(manifest, index);
    const size_t cuts[PARTS + 1] = {0, length / 4 + index, length / 2 + 3 * index, length};
    return (struct rf_segment_part){index, cuts[number], cuts[number + 1] - cuts[number]};
}

/* Every fifth part, and all of segment 7, are zeroes. */
static const char *content(size_t index, size_t number)
{
    const size_t serial = index * PARTS + number, size = part_of(index, number).size;
    const bool zero = serial % 5 == 0 || index == 7;
    memset(bytes, zero ? 0 : (int)serial, size);
    bytes[0] = 0;
    return bytes;
}

static int take(void *data, size_t index, char **buffer, rf_error **err)
{
    for (size_t number = 0; number < PARTS; number++) {
        const struct rf_segment_part part = part_of(index, number);
        assert_int_equal(memcmp(*buffer + part.offset, content(index, number), part.size), 0);
    }
    taken[index]++;
    if (index % 8 == 0)
        free(RF_STEAL(*buffer));
    return data ? rf_fail(err, RF_FAILED, "%s", (const char *)data) : 0;
}

static int add(rf_assembly *assembly, size_t index, size_t number, rf_error **err)
{
    return rf_assembly_add(assembly, part_of(index, number), content(index, number), err);
}

static int prepare(void **state)
{
    (void)state;
    memset(taken, 0, sizeof(taken));
    manifest = rf_manifest_new((COUNT - 1) * SEGMENT + TAIL);
    return 0;
}

static int clean_up(void **state)
{
    (void)state;
    rf_manifest_free(manifest);
    return 0;
}

/* Each round has one part of every segment, so most of them wait in the file twice. */
static void scattered_parts_make_whole_segments(void **state)
{
    (void)state;
    rf_autoassembly rf_assembly *assembly = rf_assembly_new(manifest, unit_scratch(), take, NULL);
    for (size_t round = 0; round < PARTS; round++)
        for (size_t step = 0; step < COUNT; step++) {
            const size_t index = (step * 37 + round) % COUNT;
            assert_int_equal(add(assembly, index, (index + round) % PARTS, NULL), 0);
            assert_int_equal(taken[index], round == PARTS - 1);
        }
}

static void only_scattered_data_needs_the_file(void **state)
{
    (void)state;
    rf_autoassembly rf_assembly *assembly = rf_assembly_new(manifest, "/nonexistent", take, NULL);
    rf_error *error = NULL;
    for (size_t index = 0; index < COUNT; index++)
        assert_int_equal(rf_assembly_add(assembly, (struct rf_segment_part){index, 0, 1}, "", NULL), 0);
    size_t index = 0;
    while (index < COUNT && rf_assembly_add(assembly, (struct rf_segment_part){index, 1, 1}, "x", &error) == 0)
        index++;
    assert_in_range(index, 32, COUNT - 1);
    assert_error(error, "cannot create a temporary file in /nonexistent: No such file or directory");
}

static void a_part_that_overlaps_or_exceeds_is_refused(void **state)
{
    (void)state;
    const struct rf_segment_part wrong[] = {
        {COUNT - 1, 199, 2}, {COUNT - 1, 0, 101}, {COUNT - 1, TAIL, 1}, {COUNT - 1, 200, TAIL}, {COUNT - 1, -1UL, 2}};
    for (size_t i = 0; i < RF_COUNT(wrong); i++) {
        rf_autoassembly rf_assembly *assembly = rf_assembly_new(manifest, unit_scratch(), take, NULL);
        rf_error *error = NULL;
        assert_int_equal(rf_assembly_add(assembly, (struct rf_segment_part){COUNT - 1, 100, 100}, bytes, NULL), 0);
        assert_int_equal(rf_assembly_add(assembly, wrong[i], bytes, &error), -1);
        assert_error(error, "the backup's data does not match its manifest in bytes 289406976 to 289415975 of disk 1");
    }
}

static void a_segment_is_taken_once_and_its_error_is_passed_on(void **state)
{
    (void)state;
    rf_autoassembly rf_assembly *assembly = rf_assembly_new(manifest, unit_scratch(), take, (void *)"full");
    rf_error *error = NULL;
    assert_int_equal(add(assembly, 1, 0, NULL) + add(assembly, 1, 1, NULL), 0);
    assert_int_equal(add(assembly, 1, 2, &error), -1);
    assert_error(error, "full");
    assert_int_equal(add(assembly, 1, 0, NULL), -1);
    assert_int_equal(taken[1], 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(scattered_parts_make_whole_segments, prepare, clean_up),
        cmocka_unit_test_setup_teardown(only_scattered_data_needs_the_file, prepare, clean_up),
        cmocka_unit_test_setup_teardown(a_part_that_overlaps_or_exceeds_is_refused, prepare, clean_up),
        cmocka_unit_test_setup_teardown(a_segment_is_taken_once_and_its_error_is_passed_on, prepare, clean_up),
    };
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
