/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Waiting for md, below a directory that stands for the machine. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/status/fill.h"
#include "raid/disk/arrays.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <pthread.h>

static void set_action(const char *array, const char *action)
{
    rf_autofree char *folder = rf_format("%s/sys/block/md-%s/md", unit_scratch(), array),
                     *path = rf_format("%s/sync_action", folder);
    rf_autofree char *links = rf_format("%s/dev/md", unit_scratch()), *link = rf_format("%s/%s", links, array),
                     *target = rf_format("../md-%s", array);
    rf_make_dirs(folder, 0755, NULL);
    rf_make_dirs(links, 0755, NULL);
    if (symlink(target, link) < 0)
        assert_int_equal(errno, EEXIST);
    assert_int_equal(rf_write_file(path, action, strlen(action), 0644, NULL), 0);
}

/* An ordinary file keeps the end of a longer word. */
static bool data_was_told(const char *action)
{
    rf_autofree char *told = rf_array_attribute(unit_scratch(), "data", "md/sync_action");
    return strncmp(told, action, strlen(action)) == 0;
}

static void only_a_member_that_is_filled_is_waited_for(void **state)
{
    (void)state;
    assert_int_equal(rf_fill_wait(NULL, unit_scratch(), 0, NULL), 0);
    set_action("system", "resync");
    set_action("data", "recover");
    assert_int_equal(rf_fill_wait(NULL, unit_scratch(), 0, NULL), 0);
    assert_true(data_was_told("recover"));
}

/* As md: the system has its turn when the data stands still. */
static void *fill_when_free(void *unused)
{
    while (!data_was_told("frozen"))
        usleep(1000);
    set_action("system", "idle");
    return unused;
}

static void the_data_gives_way_and_goes_on(void **state)
{
    (void)state;
    pthread_t md;
    set_action("system", "recover");
    set_action("data", "recover");
    assert_int_equal(pthread_create(&md, NULL, fill_when_free, NULL), 0);
    assert_int_equal(rf_fill_wait(NULL, unit_scratch(), 60, NULL), 0);
    assert_false(rf_fill_pending(unit_scratch()));
    pthread_join(md, NULL);
    assert_true(data_was_told("idle"));
}

static void one_that_stands_still_is_said(void **state)
{
    (void)state;
    rf_error *error = NULL;
    set_action("system", "recover");
    set_action("data", "recover");
    assert_int_equal(rf_fill_wait(NULL, unit_scratch(), 0, &error), -1);
    assert_error_has(error, "remove the new disk");
    assert_true(data_was_told("idle"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_member_that_is_filled_is_waited_for),
                                       cmocka_unit_test(the_data_gives_way_and_goes_on),
                                       cmocka_unit_test(one_that_stands_still_is_said)};
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
