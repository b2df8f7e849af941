/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Growing the data partition on a loop device, interrupted after each write. */
#include "raid/disk/bootable.h"
#include "raid/disk/gpt.h"
#include "raid/volume/steps.h"
#include "tests/unit/raid/loop.h"

#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

static unsigned failing_flush; /* counts down to the one that fails; 0: none */

/* Replaces libc's: each write to the table is flushed, so this stops the step between any two of them. */
int fsync(int fd)
{
    const int status = (int)syscall(SYS_fsync, fd);
    return failing_flush && --failing_flush == 0 ? -1 : status;
}

static void enlarge(struct fixture *self)
{
    rf_autofree char *file = rf_format("%s/%s", self->directory, self->serial);
    assert_int_equal(truncate(file, (off_t)(self->layout->disks[0].size + 400 * RF_GIB)), 0);
    assert_int_equal(ioctl(self->held, LOOP_SET_CAPACITY, 0), 0);
    free(replan(self));
}

static bool has_damage(const struct fixture *self, const char *type)
{
    const struct rf_disk *disk = rf_raid_recorded(&self->layout->disks[0], self->machine);
    return rf_signature_find(disk->signatures, disk->signatures_count, type) != NULL;
}

static void assert_sfdisk_is_silent(const struct fixture *self)
{
    rf_autorunner rf_runner *real = rf_runner_real();
    rf_autoresult struct rf_result result = {0};
    assert_int_equal(
        rf_run(real, &(struct rf_command){.argv = RF_ARGV("sfdisk", "--verify", self->device)}, &result, NULL), 0);
    assert_string_equal(result.err, "");
}

static void grow_interrupted(void **state, const char *sector)
{
    enum { WRITES = 7 };
    FIXTURE(self, sector);
    free(replan(&self));
    assert_int_equal(apply(&self, NULL), 0);
    assert_int_equal(rf_bootable_mark(&self.layout->disks[0], NULL), 0);
    for (unsigned cut = 1; cut <= WRITES; cut++) {
        const uint64_t before = self.layout->data.size;
        enlarge(&self);
        failing_flush = cut;
        assert_int_equal(rf_step_grow_partition.apply(NULL, &self.layout->disks[0], NULL), -1);
        free(replan(&self));
        assert_false(has_damage(&self, RF_TABLE_PRIMARY));
        if (rf_step_grow_partition.probe(NULL, &self.layout->disks[0], NULL) == RF_PROBE_TODO)
            assert_int_equal(rf_step_grow_partition.apply(NULL, &self.layout->disks[0], NULL), 0);
        free(replan(&self));
        assert_int_equal(self.layout->data.size, before + 400 * RF_GIB);
        assert_true(self.layout->disks[0].committed);
        assert_true(rf_kernel_table_is(self.layout->disks[0].name, &self.layout->disks[0]));
        assert_false(has_damage(&self, RF_TABLE_BACKUP) || rf_gpt_is_staged(self.held, &self.layout->disks[0]));
        assert_sfdisk_is_silent(&self);
    }
}

static void the_primary_table_is_always_valid(void **state)
{
    grow_interrupted(state, "512");
    grow_interrupted(state, "4096");
}

static void a_damaged_table_is_refused(void **state)
{
    FIXTURE(self, "512");
    free(replan(&self));
    assert_int_equal(apply(&self, NULL), 0);
    enlarge(&self);
    rf_autofd int fd = open(self.device, O_RDWR | O_CLOEXEC);
    assert_int_equal(pwrite(fd, "X", 1, 2 * 512 + 56), 1); /* the name of the first partition */
    rf_error *err = NULL;
    assert_int_equal(rf_gpt_extend(fd, &self.layout->disks[0], self.layout->disks[0].data_target, &err), -1);
    assert_error_has(err, "the primary GPT is damaged");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_primary_table_is_always_valid),
        cmocka_unit_test(a_damaged_table_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
