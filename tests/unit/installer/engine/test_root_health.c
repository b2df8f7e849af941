/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The part of a root's health that is read from /sys and the mounts; the rest needs a node. */
#include "base/core/paths.h"
#include "installer/engine/root_health.h"
#include "tests/unit/mounts.h"
#include "tests/unit/unit.h"

static void put(const char *below, const char *text)
{
    rf_autofree char *path = rf_format("%s/%s", unit_scratch(), below), *above = rf_strdup(path);
    *strrchr(above, '/') = '\0';
    assert_int_equal(rf_make_dirs(above, 0755, NULL), 0);
    assert_int_equal(rf_write_file(path, text, strlen(text), 0644, NULL), 0);
}

static void array(const char *name, const char *array_state, const char *degraded)
{
    rf_autofree char *state = rf_format("sys/block/%s/md/array_state", name);
    rf_autofree char *missing = rf_format("sys/block/%s/md/degraded", name);
    put(state, array_state);
    put(missing, degraded);
}

/* A place on a device of its own; false where nothing can be mounted. */
static bool mounted(const char *path)
{
    rf_autofree char *where = rf_format("%s%s", unit_scratch(), path);
    assert_int_equal(rf_make_dirs(where, 0755, NULL), 0);
    return mount("tmpfs", where, "tmpfs", 0, NULL) == 0;
}

static void assert_sick(const char *why)
{
    rf_error *error = NULL;
    assert_int_equal(rf_root_health_disks(unit_scratch(), &error), -1);
    assert_int_equal(rf_error_code(error), RF_FAILED);
    assert_error(error, why);
}

static void each_lack_is_named(void **state)
{
    (void)state;
    assert_sick("only 0 of the node's two arrays are active");
    array("md126", "inactive", "0");
    array("md127", "active", "1");
    assert_sick("array md126 is inactive");
    array("md126", "clean", "0"); /* a member that is lost is no matter of the root: md127 */
    assert_sick("nothing is mounted at " RF_POOL_DIR);
    if (!mounted(RF_POOL_DIR))
        skip();
    assert_sick("nothing is mounted at " RF_STATE_DIR);
    assert_true(mounted(RF_STATE_DIR));
    assert_int_equal(rf_root_health_disks(unit_scratch(), NULL), 0);
    rf_autofree char *pool = rf_format("%s" RF_POOL_DIR, unit_scratch()),
                     *kept = rf_format("%s" RF_STATE_DIR, unit_scratch());
    assert_true(umount(pool) == 0 && umount(kept) == 0);
}

/* With `unlock: passphrase` a good root was given up before a person came. */
static void what_is_locked_is_no_fault_of_a_root(void **state)
{
    (void)state;
    rf_autofree char *why = rf_format("%s" RF_RUN_DIR "/locked", unit_scratch()),
                     *kept = rf_format("%s" RF_STATE_DIR, unit_scratch());
    array("md126", "clean", "0");
    array("md127", "clean", "0");
    put("run/richtfest/locked", "the recovery key must be entered manually");
    assert_sick("nothing is mounted at " RF_STATE_DIR);
    if (!mounted(RF_STATE_DIR))
        skip();
    assert_int_equal(rf_root_health_disks(unit_scratch(), NULL), 0);
    assert_int_equal(unlink(why), 0); /* it was opened, and its fstab mounts nothing */
    assert_sick("nothing is mounted at " RF_POOL_DIR);
    assert_int_equal(umount(kept), 0);
}

/* The TPM has opened them for the root before, or is another one. Where it works here, a person has to come in any root. */
static void a_tpm_that_a_root_cant_use_is_its_fault(void **state)
{
    (void)state;
    static const struct {
        bool locked, works;
        enum rf_unlock unlock;
        int health;
    } rows[] = {
        {true, false, RF_UNLOCK_TPM2, -1}, {true, true, RF_UNLOCK_TPM2, 0},        {false, false, RF_UNLOCK_TPM2, 0},
        {true, false, RF_UNLOCK_TANG, 0},  {true, false, RF_UNLOCK_PASSPHRASE, 0},
    };
    rf_autofree char *why = rf_format("%s" RF_RUN_DIR "/locked", unit_scratch());
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autoerror rf_error *error = NULL;
        rf_autorunner rf_runner *runner = rf_runner_fault(rf_runner_dry(), rows[i].works ? 99 : 1, 1);
        put("run/richtfest/locked", "tpm2: clevis exited with status 1");
        if (!rows[i].locked)
            assert_int_equal(unlink(why), 0);
        assert_int_equal(rf_root_health_keys(runner, unit_scratch(), rows[i].unlock, &error), rows[i].health);
        if (error)
            assert_error_has(error, "this boot environment cannot use the TPM");
    }
    unlink(why);
}

static int open_group(void **state)
{
    mounts_of_our_own(state);
    return unit_scratch_open(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_lack_is_named),
                                       cmocka_unit_test(what_is_locked_is_no_fault_of_a_root),
                                       cmocka_unit_test(a_tpm_that_a_root_cant_use_is_its_fault)};
    return cmocka_run_group_tests_name("installer/root_health", tests, open_group, unit_scratch_close);
}
