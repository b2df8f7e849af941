/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Writes that do not wait for their answer, against qemu-nbd. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/backup/manifest.h"
#include "postinstall/backup/nbd.h"
#include "tests/unit/unit.h"

#include <string.h>

enum { SEGMENTS = 9, SKIPPED = 512 };

static rf_nbd *serve(const char *options, struct rf_child *ret_server)
{
    rf_autofree char *image = rf_format("%s/disk", unit_scratch()), *socket = rf_format("%s/nbd", unit_scratch());
    rf_autofree char *all = rf_format("driver=raw,file.driver=blkdebug,file.image.filename=%s%s", image, options);
    assert_int_equal(rf_write_file(image, "", 0, 0600, NULL), 0);
    assert_int_equal(truncate(image, SEGMENTS * RF_SEGMENT_BYTES), 0);
    assert_int_equal(rf_nbd_serve(socket, (const char *const[]){"--image-opts", all, NULL}, NULL, ret_server, NULL), 0);
    rf_nbd *nbd = rf_nbd_connect(socket, "", NULL, NULL);
    assert_non_null(nbd);
    return nbd;
}

/* Each segment is filled with its number, from 1, except for its first bytes. */
static int write_segments(rf_nbd *nbd, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        char *buffer = rf_nbd_buffer(nbd, NULL);
        if (!buffer)
            return -1;
        memset(buffer, (int)i + 1, RF_SEGMENT_BYTES);
        if (rf_nbd_write_buffer(nbd, SKIPPED, RF_SEGMENT_BYTES - SKIPPED, i * RF_SEGMENT_BYTES + SKIPPED, NULL) < 0)
            return -1;
    }
    return 0;
}

static void reused_buffers_arrive_whole(void **state)
{
    (void)state;
    RF_CLEANUP(rf_child_close) struct rf_child server = {0};
    rf_autonbd rf_nbd *nbd = serve("", &server);
    rf_autofree char *found = rf_alloc(RF_SEGMENT_BYTES), *expected = rf_alloc(RF_SEGMENT_BYTES);
    assert_int_equal(write_segments(nbd, SEGMENTS), 0);
    assert_int_equal(rf_nbd_flush(nbd, NULL), 0);
    for (size_t i = 0; i < SEGMENTS; i++) {
        memset(expected + SKIPPED, (int)i + 1, RF_SEGMENT_BYTES - SKIPPED);
        assert_int_equal(rf_nbd_read(nbd, found, RF_SEGMENT_BYTES, i * RF_SEGMENT_BYTES, NULL), 0);
        assert_int_equal(memcmp(found, expected, RF_SEGMENT_BYTES), 0);
    }
}

static void one_failed_write_fails_the_flush_and_later_writes(void **state)
{
    (void)state;
    RF_CLEANUP(rf_child_close) struct rf_child server = {0};
    rf_autonbd rf_nbd *nbd =
        serve(",file.inject-error.0.event=write_aio,file.inject-error.0.errno=28,file.inject-error.0.once=on", &server);
    rf_error *error = NULL;
    assert_int_equal(write_segments(nbd, 2), 0);
    assert_int_equal(rf_nbd_flush(nbd, &error), -1);
    assert_error(error, "cannot write the disk: No space left on device");
    assert_int_equal(write_segments(nbd, SEGMENTS), -1);
    assert_int_equal(rf_nbd_flush(nbd, NULL), -1);
}

static void a_killed_server_is_an_error(void **state)
{
    (void)state;
    struct rf_child server = {0};
    rf_autonbd rf_nbd *nbd = serve("", &server);
    assert_int_equal(write_segments(nbd, 2), 0);
    rf_child_close(&server);
    assert_int_equal(write_segments(nbd, SEGMENTS), -1);
    assert_int_equal(rf_nbd_flush(nbd, NULL), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reused_buffers_arrive_whole),
        cmocka_unit_test(one_failed_write_fails_the_flush_and_later_writes),
        cmocka_unit_test(a_killed_server_is_an_error),
    };
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
