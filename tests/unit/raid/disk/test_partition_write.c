/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Partitions a loop device for real, through the step, and reads it back by libblkid. */
#include "raid/disk/foreign.h"
#include "tests/unit/raid/loop.h"

#include <blkid/blkid.h>
#include <linux/blkpg.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

enum { END = 64 << 10 /* at either end; the whole table lies in it */, PIECE = 512, FLUSHES_MAX = 16 };

/* Both ends of the disk, one after the other, as they were at each flush. */
static char flushed[FLUSHES_MAX][2 * END];
static size_t flushes;

static off_t place_of(int fd, size_t at)
{
    return (off_t)at + (at < END ? 0 : lseek(fd, 0, SEEK_END) - 2 * END);
}

static void take_ends(int fd, char ends[2 * END])
{
    assert_int_equal(pread(fd, ends, END, 0), END);
    assert_int_equal(pread(fd, ends + END, END, place_of(fd, END)), END);
}

/* In the place of the C library's, for libfdisk as well. */
int fsync(int fd)
{
    if (flushes < FLUSHES_MAX)
        take_ends(fd, flushed[flushes++]);
    return (int)syscall(SYS_fsync, fd);
}

/* What the disk likes best, as RAID controllers, SAS adapters and disks on a network say it; 0: nothing. No loop device says any. */
static unsigned long liked;

/* In the place of libblkid's, for libfdisk. */
unsigned long blkid_topology_get_optimal_io_size(blkid_topology topology)
{
    (void)topology;
    return liked;
}

static void partitions(struct fixture *self, const char *sector)
{
    rf_autofree char *before = replan(self);
    assert_non_null(strstr(before, "Partition disk 1"));
    assert_int_equal(self->layout->disks[0].logical_sector, strtoul(sector, NULL, 10));
    assert_int_equal(probe(self), RF_PROBE_TODO);
    rf_error *err = NULL;
    if (apply(self, &err) < 0) {
        rf_autofree char *why = rf_error_text(err);
        fail_msg("%s", why);
    }
    assert_int_equal(probe(self), RF_PROBE_DONE);
    assert_non_null(strstr(rf_runner_dry_text(self->dry), "udevadm wait"));
    rf_autofree char *after = replan(self);
    assert_null(strstr(after, "Partition disk"));
    assert_non_null(strstr(after, "Create array system"));
    /* the kernel has taken the table, too */
    const char *name = strrchr(self->device, '/') + 1;
    assert_int_equal(rf_sys_number("", 0, "/sys/block/%s/%sp3/start", name, name), 514 * RF_MIB / 512);
    assert_int_equal(rf_sys_number("", 0, "/sys/block/%s/%sp3/size", name, name), 10 * RF_GIB / 512);
}

static void sectors_of_512(void **state)
{
    FIXTURE(self, "512");
    partitions(&self, "512");
}

static void sectors_of_4096(void **state)
{
    FIXTURE(self, "4096");
    partitions(&self, "4096");
}

/* libfdisk would have the first partition begin there. */
static void large_requests_liked(void **state)
{
    FIXTURE(self, "512");
    liked = 8 * RF_MIB;
    partitions(&self, "512");
}

static int likes_nothing(void **state)
{
    (void)state;
    liked = 0;
    return 0;
}

static int tell_kernel(int fd, int op, struct blkpg_partition *part)
{
    struct blkpg_ioctl_arg order = {.op = op, .datalen = sizeof(*part), .data = part};
    return ioctl(fd, BLKPG, &order);
}

/* The disk was cleared by somebody, and the kernel still has its old partitions: one in the way, and one more than the node has. */
static void the_kernel_forgets_the_old_table(void **state)
{
    FIXTURE(self, "512");
    rf_autofd int fd = open(self.device, O_RDWR | O_CLOEXEC);
    for (int number = 1; number < 16; number++) { /* an earlier test's */
        struct blkpg_partition part = {.pno = number};
        assert_true(tell_kernel(fd, BLKPG_DEL_PARTITION, &part) == 0 || errno == ENXIO);
    }
    struct blkpg_partition third = {.pno = 3, .start = (long long)RF_GIB, .length = (long long)RF_GIB};
    struct blkpg_partition eleventh = {.pno = 11, .start = 4 * (long long)RF_GIB, .length = (long long)RF_GIB};
    assert_int_equal(tell_kernel(fd, BLKPG_ADD_PARTITION, &third), 0);
    assert_int_equal(tell_kernel(fd, BLKPG_ADD_PARTITION, &eleventh), 0);
    partitions(&self, "512");
    assert_false(rf_sys_exists("", "/sys/class/block/%sp11", strrchr(self.device, '/') + 1));
}

/* What lies where the new partitions begin and end must not come alive in them. */
static void old_signatures_are_wiped(void **state)
{
    FIXTURE(self, "512");
    rf_autofree char *planned = replan(&self);
    if (!self.layout)
        fail_msg("%s", planned);
    rf_autofd int fd = open(self.device, O_RDWR | O_CLOEXEC);
    uint64_t start = self.layout->disks[0].parts[RF_PART_SYSTEM].start;
    assert_int_equal(pwrite(fd, "_BHRfS_M", 8, (off_t)(start + 0x10040)), 8);
    struct rf_signature *list = NULL;
    size_t count = 0;
    assert_int_equal(rf_signatures_probe(fd, start, RF_GIB, &list, &count, NULL), 0);
    bool visible = count > 0;
    rf_signatures_free(list, count);
    assert_int_equal(apply(&self, NULL), 0);
    assert_int_equal(rf_signatures_probe(fd, start, RF_GIB, &list, &count, NULL), 0);
    rf_signatures_free(list, count);
    assert_int_equal(count, 0);
    print_message("an old superblock was %s before\n", visible ? "visible" : "not recognised");
}

/* The disk as the flush `number` - 1 left it, and on it only some of what was written until the next: bit n of `which` says whether the nth
 * sector that differs is one of them. False: it has no such bit. */
static bool write_some(int fd, size_t number, unsigned which)
{
    static const char blank[2 * END];
    const char *before = number ? flushed[number - 1] : blank, *after = flushed[number];
    unsigned bit = 1;
    for (size_t at = 0; at < 2 * END; at += PIECE) {
        bool differs = memcmp(before + at, after + at, PIECE) != 0;
        const char *from = differs && (which & bit) ? after : before;
        assert_int_equal(pwrite(fd, from + at, PIECE, place_of(fd, at)), PIECE);
        bit <<= differs;
    }
    return which < bit;
}

static void check_ours(const struct fixture *self, int fd, size_t number, unsigned which)
{
    rf_autodisk struct rf_disk disk = {.size = 20 * RF_GIB, .logical_sector = self->sector};
    assert_int_equal(rf_disk_probe(fd, &disk, NULL), 0);
    rf_autofree char *findings = rf_foreign_findings(self->node, &disk, 4);
    if (findings)
        fail_msg("flush %zu, sectors %x:%s", number, which, findings);
}

/* The power goes while the table is written: any of what was not flushed may be on the disk, and any may not. It must not look like
 * somebody's data then, or the next run refuses it. */
static void cut_off(struct fixture *self)
{
    rf_autofree char *planned = replan(self);
    if (!self->layout)
        fail_msg("%s", planned);
    flushes = 0;
    assert_int_equal(apply(self, NULL), 0);
    assert_true(flushes > 0 && flushes < FLUSHES_MAX);
    rf_autofd int fd = open(self->device, O_RDWR | O_CLOEXEC);
    for (size_t number = 0, all = flushes; number < all; number++)
        for (unsigned which = 0; write_some(fd, number, which); which++)
            check_ours(self, fd, number, which);
}

static void any_part_of_a_table_512(void **state)
{
    FIXTURE(self, "512");
    cut_off(&self);
}

static void any_part_of_a_table_4096(void **state)
{
    FIXTURE(self, "4096");
    cut_off(&self);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sectors_of_512),
        cmocka_unit_test(sectors_of_4096),
        cmocka_unit_test_teardown(large_requests_liked, likes_nothing),
        cmocka_unit_test(the_kernel_forgets_the_old_table),
        cmocka_unit_test(old_signatures_are_wiped),
        cmocka_unit_test(any_part_of_a_table_512),
        cmocka_unit_test(any_part_of_a_table_4096),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
