/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The manifest: what format 1 looks like, and which segments restic is made to read again. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/backup/manifest.h"
#include "tests/unit/unit.h"

#include <string.h>

#define FORMAT_2(disks)                                                                                                \
    "{\"richtfest_backup\":2,\"size\":8389632,\"segment_size\":4194304,\"disks\":" disks ",\"segments\":[[0,3,7]]}\n"

/* As the first release with backups wrote it. Never change this text. */
#define FORMAT_1(segments)                                                                                             \
    "{\"richtfest_backup\":1,\"size\":20971776,\"segment_size\":4194304,\"guest\":\"crm\",\"segments\":" segments "}"  \
    "\n"

static rf_manifest *load(const char *text, char **ret_saved, rf_error **err)
{
    rf_autotemporary char *path = rf_format("/tmp/richtfest-manifest-%d", (int)getpid());
    assert_int_equal(rf_write_file(path, text, strlen(text), 0600, NULL), 0);
    rf_manifest *manifest = rf_manifest_load(path, err);
    if (manifest && ret_saved && rf_manifest_save(manifest, path, NULL) == 0)
        rf_read_file(path, 4096, ret_saved, NULL, NULL);
    return manifest;
}

static void format_1_is_read_and_written(void **state)
{
    const char *text = FORMAT_1("[[0,2,100],[2,1,200],[5,1,100]]");
    rf_autofree char *saved = NULL, *path = rf_segment_path(300);
    rf_automanifest rf_manifest *manifest = load(text, &saved, NULL);
    (void)state;
    assert_string_equal(saved, text);
    assert_int_equal(manifest->count, 6);
    assert_int_equal(rf_manifest_bytes(manifest, 0), 3 * RF_SEGMENT_BYTES + 256);
    assert_int_equal(rf_manifest_bytes(manifest, 200), RF_SEGMENT_BYTES);
    assert_string_equal(path, "disk/00001/00000300");
}

static void each_disk_of_format_2_starts_a_new_segment(void **state)
{
    rf_autofree char *saved = NULL;
    rf_automanifest rf_manifest *manifest = load(FORMAT_2("[4194816,1024]"), &saved, NULL);
    uint64_t offset;
    (void)state;
    assert_string_equal(saved, FORMAT_2("[4194816,1024]"));
    assert_int_equal(rf_manifest_length(manifest, 1), 512);
    assert_int_equal(rf_manifest_length(manifest, 2), 1024);
    assert_int_equal(rf_manifest_locate(manifest, 2, &offset), 1);
    assert_int_equal(offset, 0);
}

static void damage_and_newer_formats_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {"{\"richtfest_backup\":3}", "newer Richtfest"},
        {FORMAT_2("[4194816]"), "damaged"},
        {FORMAT_2("[512,1024]"), "damaged"},
        {FORMAT_2("[4194816,-1]"), "damaged"},
        {"[]", "damaged"},
        {FORMAT_1("[[5,2,1]]"), "damaged"},
        {FORMAT_1("[[-1,1,1]]"), "damaged"},
        {FORMAT_1("[[0,2,1],[1,1,1]]"), "damaged"},
        {FORMAT_1("null"), "damaged"},
    };
    (void)state;
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        rf_autoerror rf_error *error = NULL;
        assert_null(load(cases[i][0], NULL, &error));
        rf_autofree char *text = rf_error_text(error);
        assert_non_null(strstr(text, cases[i][1]));
    }
}

static void dirty_segments_get_a_new_time_even_if_the_clock_went_back(void **state)
{
    rf_automanifest rf_manifest *parent = load(FORMAT_1("[[0,3,200]]"), NULL, NULL);
    rf_automanifest rf_manifest *next = rf_manifest_new(parent->size);
    const bool data[] = {1, 1, 0, 1, 0, 0}, dirty[] = {0, 1, 1, 0, 0, 0};
    const int64_t expected[] = {200, 201, 0, 201, 0, 0};
    (void)state;
    assert_int_equal(rf_manifest_advance(next, parent, data, dirty, 200), 201);
    assert_memory_equal(next->changed, expected, sizeof(expected));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(format_1_is_read_and_written),
        cmocka_unit_test(each_disk_of_format_2_starts_a_new_segment),
        cmocka_unit_test(damage_and_newer_formats_are_refused),
        cmocka_unit_test(dirty_segments_get_a_new_time_even_if_the_clock_went_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
