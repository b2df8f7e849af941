/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whoever looks at a disk's boot loaders waits for whoever writes them. */
#include "installer/boot/esp.h"
#include "tests/unit/mounts.h"
#include "tests/unit/unit.h"

#include <pthread.h>
#include <stdatomic.h>

static atomic_bool there;

static void *look(void *member)
{
    rf_autolock struct rf_lock lock = {0};
    assert_int_equal(rf_esp_lock(unit_scratch(), *(unsigned *)member, &lock, NULL), 0);
    there = true;
    return NULL;
}

static void one_at_a_time_is_at_a_disk(void **state)
{
    (void)state;
    for (unsigned member = 1; member <= 2; member++) {
        struct rf_lock writes = {0};
        pthread_t thread;
        there = false;
        assert_int_equal(rf_esp_lock(unit_scratch(), 1, &writes, NULL), 0);
        assert_int_equal(pthread_create(&thread, NULL, look, &member), 0);
        if (member == 1) { /* the same disk */
            usleep(50000);
            assert_false(there);
            rf_lock_release(&writes);
        }
        pthread_join(thread, NULL);
        assert_true(there);
        rf_lock_release(&writes);
    }
}

/* Else fsck.fat would mend what is mounted, and nobody could read it before the next start. */
static void what_a_kill_has_left_is_unmounted(void **state)
{
    (void)state;
    for (unsigned member = 1; member <= 11; member += 10) {
        rf_autofree char *where = rf_format("%s/target/esp%u", unit_scratch(), member);
        assert_int_equal(rf_make_dirs(where, 0700, NULL), 0);
        if (mount("tmpfs", where, "tmpfs", 0, NULL) < 0)
            skip();
    }
    rf_autofree char *own = rf_format("%s/target/esp1", unit_scratch()),
                     *other = rf_format("%s/target/esp11", unit_scratch());
    rf_autolock struct rf_lock lock = {0};
    assert_int_equal(rf_esp_lock(unit_scratch(), 1, &lock, NULL), 0);
    assert_false(rf_is_mounted(own));
    assert_true(rf_is_mounted(other)); /* somebody is at that disk */
    assert_int_equal(umount(other), 0);
}

static int open_group(void **state)
{
    mounts_of_our_own(state);
    return unit_scratch_open(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(one_at_a_time_is_at_a_disk),
                                       cmocka_unit_test(what_a_kill_has_left_is_unmounted)};
    return cmocka_run_group_tests(tests, open_group, unit_scratch_close);
}
