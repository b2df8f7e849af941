/* SPDX-License-Identifier: GPL-3.0-or-later */
/* qemu-img checks each image and compares it with a raw file that received the same segments. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/child.h"
#include "base/run/command.h"
#include "postinstall/backup/manifest.h"
#include "postinstall/restore/image_writer.h"
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>

#define SEGMENT RF_SEGMENT_BYTES
#define DISK (512 * SEGMENT + TAIL)

enum { CLUSTER = 64 << 10, TAIL = CLUSTER + 512, LEAKS = 3 };

static size_t recorded;

static int record(const void *data, size_t position, rf_error **err)
{
    recorded = position;
    return data ? rf_fail(err, RF_FAILED, "%s", (const char *)data) : 0;
}

static struct rf_checkpoint at(size_t position)
{
    return (struct rf_checkpoint){record, NULL, position};
}

static int run(const char *const *argv)
{
    rf_autochild struct rf_child child = {0};
    assert_int_equal(rf_child_start(&(struct rf_child_command){.argv = argv}, &child, NULL), 0);
    rf_child_wait(&child, -1);
    return child.status;
}

static void create(const char *options)
{
    rf_autofree char *size = rf_format("%llu", (unsigned long long)DISK);
    assert_int_equal(chdir(unit_scratch()), 0);
    assert_int_equal(run(RF_ARGV("qemu-img", "create", "-f", "qcow2", "-o", options, "image", size)), 0);
    assert_int_equal(run(RF_ARGV("qemu-img", "create", "-f", "raw", "expected", size)), 0);
    recorded = 0;
}

static rf_image_writer *open_image(uint64_t bytes)
{
    rf_image_writer *writer = rf_image_writer_open("image", bytes, NULL);
    assert_non_null(writer);
    return writer;
}

/* Every `step`th cluster of the segment ends with a byte of data, which differs among them. */
static int put(rf_image_writer *writer, size_t index, size_t step, bool expected, rf_error **err)
{
    const size_t size = index == DISK / SEGMENT ? TAIL : SEGMENT;
    rf_autofd int raw = open("expected", O_WRONLY);
    rf_autofree char *buffer = rf_segment_buffer_new();
    memset(buffer, 0, size);
    for (size_t cluster = 0; step && cluster * CLUSTER < size; cluster += step) {
        const size_t last = ((cluster + 1) * CLUSTER < size ? (cluster + 1) * CLUSTER : size) - 1;
        buffer[last] = (char)(1 + (index * 67 + cluster) % 255);
        if (expected)
            assert_int_equal(pwrite(raw, buffer + last, 1, (off_t)(index * SEGMENT + last)), 1);
    }
    return rf_image_writer_write(writer, &buffer, size, index * SEGMENT, err);
}

static void assert_image(int status)
{
    assert_int_equal(run(RF_ARGV("qemu-img", "check", "-f", "qcow2", "image")), status);
    assert_int_equal(run(RF_ARGV("qemu-img", "compare", "-f", "qcow2", "-F", "raw", "image", "expected")), 0);
}

static off_t file_clusters(void)
{
    struct stat status;
    assert_int_equal(stat("image", &status), 0);
    return status.st_size / CLUSTER;
}

static void only_clusters_with_data_are_stored(void **state)
{
    (void)state;
    create("cluster_size=64k");
    rf_autoimagewriter rf_image_writer *writer = open_image(DISK);
    for (size_t i = 0; i < 40; i++) { /* more than its buffers */
        assert_int_equal(put(writer, i * 8, i % 2 ? 0 : 16, true, NULL), 0);
        if (i % 10 == 3)
            assert_int_equal(rf_image_writer_checkpoint(writer, at(i), NULL), 0);
    }
    assert_int_equal(put(writer, 511, 1, true, NULL), 0);
    assert_int_equal(put(writer, 512, 1, true, NULL), 0);
    assert_int_equal(rf_image_writer_finish(writer, at(513), NULL), 0);
    assert_int_equal(recorded, 513);
    assert_image(0);
    const off_t empty = 4, l2_tables = 5, data = 20 * 4 + 64 + 2;
    assert_int_equal(file_clusters(), empty + l2_tables + data);
}

static void an_interrupted_image_holds_its_checkpoint_and_resumes(void **state)
{
    (void)state;
    create("cluster_size=64k");
    rf_autoimagewriter rf_image_writer *writer = open_image(DISK);
    assert_int_equal(put(writer, 0, 2, true, NULL), 0);
    assert_int_equal(rf_image_writer_checkpoint(writer, at(1), NULL), 0);
    assert_int_equal(put(writer, 1, 1, false, NULL), 0);
    rf_image_writer_free(RF_STEAL(writer));
    assert_int_equal(recorded, 1);
    assert_image(0);
    writer = open_image(SEGMENT);
    assert_int_equal(put(writer, 1, 1, true, NULL), 0);
    assert_int_equal(rf_image_writer_finish(writer, at(2), NULL), 0);
    assert_image(0);
}

/* Earlier releases wrote through qemu-nbd, which may have stored more than they recorded. */
static void an_image_that_qemu_began_resumes(void **state)
{
    (void)state;
    create("cluster_size=64k");
    assert_int_equal(run(RF_ARGV("qemu-io", "-f", "qcow2", "-c", "write -P 7 3M 1088k", "image")), 0);
    assert_int_equal(run(RF_ARGV("qemu-io", "-f", "raw", "-c", "write -P 7 3M 1M", "expected")), 0);
    rf_autoimagewriter rf_image_writer *writer = open_image(SEGMENT);
    assert_int_equal(put(writer, 1, 3, true, NULL), 0);
    assert_int_equal(rf_image_writer_finish(writer, at(2), NULL), 0);
    assert_image(LEAKS);
    assert_int_equal(run(RF_ARGV("qemu-img", "check", "-r", "leaks", "image")), 0);
    assert_image(0);
}

/* With these clusters, a refcount block covers 8 MiB and the initial refcount table 4 GiB. */
static void refcount_blocks_and_their_table_grow(void **state)
{
    (void)state;
    create("cluster_size=4k");
    rf_autoimagewriter rf_image_writer *writer = open_image(UINT64_C(9) << 30);
    for (size_t i = 0; i < 5; i++) {
        rf_autofree char *buffer = rf_segment_buffer_new();
        memset(buffer, 7, SEGMENT);
        assert_int_equal(rf_image_writer_write(writer, &buffer, SEGMENT, i * SEGMENT, NULL), 0);
    }
    assert_int_equal(rf_image_writer_finish(writer, at(5), NULL), 0);
    assert_int_equal(run(RF_ARGV("qemu-io", "-f", "raw", "-c", "write -P 7 0 20M", "expected")), 0);
    assert_image(0);
    rf_autofd int fd = open("image", O_RDONLY);
    unsigned char table_clusters = 0;
    assert_int_equal(pread(fd, &table_clusters, 1, 59), 1);
    assert_int_equal(table_clusters, 3);
}

static void a_failed_write_is_not_recorded(void **state)
{
    (void)state;
    create("cluster_size=64k");
    rf_autoimagewriter rf_image_writer *writer = open_image(DISK);
    rf_error *error = NULL;
    struct rlimit before;
    getrlimit(RLIMIT_FSIZE, &before);
    signal(SIGXFSZ, SIG_IGN);
    setrlimit(RLIMIT_FSIZE, &(struct rlimit){SEGMENT, before.rlim_max});
    const bool failed = put(writer, 0, 1, false, &error) < 0 || rf_image_writer_finish(writer, at(1), &error) < 0;
    setrlimit(RLIMIT_FSIZE, &before);
    assert_true(failed);
    assert_error(error, "cannot write image: No space left on device");
    assert_int_equal(recorded, 0);
    assert_image(0);
}

static void a_failed_checkpoint_fails_the_next(void **state)
{
    (void)state;
    create("cluster_size=64k");
    rf_autoimagewriter rf_image_writer *writer = open_image(DISK);
    rf_error *error = NULL;
    assert_int_equal(rf_image_writer_checkpoint(writer, (struct rf_checkpoint){record, "no record", 1}, NULL), 0);
    assert_int_equal(rf_image_writer_finish(writer, at(2), &error), -1);
    assert_error(error, "no record");
    assert_int_equal(recorded, 1);
}

static void other_kinds_of_images_are_refused(void **state)
{
    (void)state;
    const char *const kinds[] = {"compat=0.10", "extended_l2=on", "refcount_bits=8", "cluster_size=512",
                                 "backing_file=expected,backing_fmt=raw"};
    for (size_t i = 0; i < RF_COUNT(kinds); i++) {
        rf_error *error = NULL;
        create(kinds[i]);
        assert_null(rf_image_writer_open("image", SEGMENT, &error));
        assert_error(error, "cannot write image: the file is not a plain qcow2 image");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_clusters_with_data_are_stored),
        cmocka_unit_test(an_interrupted_image_holds_its_checkpoint_and_resumes),
        cmocka_unit_test(an_image_that_qemu_began_resumes),
        cmocka_unit_test(refcount_blocks_and_their_table_grow),
        cmocka_unit_test(a_failed_write_is_not_recorded),
        cmocka_unit_test(a_failed_checkpoint_fails_the_next),
        cmocka_unit_test(other_kinds_of_images_are_refused),
    };
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
