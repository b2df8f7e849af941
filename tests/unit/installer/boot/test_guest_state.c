/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/config_file.h"
#include "installer/boot/guest_state.h"
#include "tests/unit/unit.h"

#define DOMAIN "/etc/libvirt/qemu/crm.xml"
#define OTHER "/etc/libvirt/qemu/dc.xml"
#define SNAPSHOT "/var/lib/libvirt/qemu/snapshot/dc/early.xml"
#define NVRAM "/var/lib/libvirt/qemu/nvram/dc_VARS.fd"
#define TPM "/var/lib/libvirt/swtpm/0a/tpm2/tpm2-00.permall"

enum { OLD = 1, NEW = 2, SNAPSHOT_OF_NEW = 3 }; /* OLD is a release that neither fetches nor records anything */

static struct rf_root list[] = {{.number = OLD}, {.number = NEW}, {.number = SNAPSHOT_OF_NEW}};
static rf_roots roots;
static rf_runner *runner;

static void put(unsigned root, const char *path, const char *text)
{
    rf_autofree char *folder = rf_format("%s/roots/%u", unit_scratch(), root);
    assert_int_equal(rf_config_file_set(folder, path, text, 0600, NULL), 0);
}

static bool has(unsigned root, const char *path, const char *text)
{
    rf_autofree char *folder = rf_format("%s/roots/%u", unit_scratch(), root);
    return rf_config_file_is(folder, path, text);
}

static void boot(unsigned number)
{
    roots.running = number;
    if (number != OLD)
        assert_int_equal(rf_guest_state_fetch(runner, unit_scratch(), unit_scratch(), &roots, NULL), 0);
}

static void shut_down(void)
{
    assert_int_equal(rf_guest_state_leave(runner, unit_scratch(), unit_scratch(), &roots, NULL), 0);
}

static void switch_to(unsigned number)
{
    rf_boot_choice_try(&roots.choice, number, roots.running);
}

static void mark_good(void)
{
    roots.choice.trial[0] = '\0';
}

/* The old release has deployed the new one, with a copy of that time. */
static int deployed(void **state)
{
    unit_scratch_open(state);
    runner = rf_runner_real();
    roots = (rf_roots){.list = list, .count = RF_COUNT(list), .choice = {.root = OLD}, .running = OLD};
    for (unsigned root = OLD; root <= SNAPSHOT_OF_NEW; root++) {
        put(root, DOMAIN, "deployed");
        put(root, "/usr/lib/systemd/system/richtfest-carry.service", root == OLD ? NULL : "");
    }
    switch_to(NEW);
    return 0;
}

static int removed(void **state)
{
    rf_runner_free(runner);
    return unit_scratch_close(state);
}

static void changes_between_deployment_and_reboot_are_kept(void **state)
{
    (void)state;
    const char *const arrived[] = {OTHER, SNAPSHOT, NVRAM, TPM};
    put(OLD, DOMAIN, NULL);
    for (size_t i = 0; i < RF_COUNT(arrived); i++)
        put(OLD, arrived[i], "moved here");
    boot(NEW);
    assert_true(has(NEW, DOMAIN, NULL));
    for (size_t i = 0; i < RF_COUNT(arrived); i++)
        assert_true(has(NEW, arrived[i], "moved here"));
    put(NEW, TPM, "new key");
    boot(NEW); /* after a power cut during boot counting */
    assert_true(has(NEW, TPM, "new key"));
}

static void an_older_release_gets_the_state_and_gives_it_back(void **state)
{
    (void)state;
    boot(NEW);
    mark_good();
    put(NEW, DOMAIN, NULL);
    shut_down();
    assert_true(has(OLD, DOMAIN, "deployed")); /* it does not boot next */
    boot(NEW);
    switch_to(OLD);
    put(NEW, NVRAM, "after the rollback");
    shut_down();
    boot(OLD);
    assert_true(has(OLD, DOMAIN, NULL) && has(OLD, NVRAM, "after the rollback"));
    put(OLD, NVRAM, "old again");
    roots.choice = (struct rf_boot_choice){.root = NEW}; /* its boot counting is abandoned */
    boot(NEW);
    assert_true(has(NEW, NVRAM, "old again"));
}

static void a_fallback_keeps_the_changes_of_the_failed_boots(void **state)
{
    (void)state;
    boot(NEW);
    put(NEW, TPM, "while counting");
    shut_down();
    boot(OLD);
    assert_true(has(OLD, TPM, "while counting"));
    put(OLD, TPM, "weeks later");
    switch_to(NEW);
    boot(NEW);
    assert_true(has(NEW, TPM, "weeks later"));
}

static void a_snapshot_of_the_system_restores_no_guest(void **state)
{
    (void)state;
    boot(NEW);
    put(NEW, DOMAIN, "after the snapshot");
    rf_boot_choice_try(&roots.choice, NEW, SNAPSHOT_OF_NEW); /* the reboot after an update */
    shut_down();
    boot(NEW);
    assert_true(has(NEW, DOMAIN, "after the snapshot"));
    boot(SNAPSHOT_OF_NEW); /* a fallback without a shutdown */
    assert_true(has(SNAPSHOT_OF_NEW, DOMAIN, "after the snapshot"));
}

static void a_failed_fetch_overwrites_nothing_and_is_repeated(void **state)
{
    (void)state;
    rf_autorunner rf_runner *failing = rf_runner_fault(rf_runner_real(), 1, 1);
    rf_error *error = NULL;
    put(OLD, DOMAIN, "current");
    roots.running = NEW;
    assert_int_equal(rf_guest_state_fetch(failing, unit_scratch(), unit_scratch(), &roots, &error), -1);
    assert_error_has(error, "cannot copy /etc/libvirt/qemu");
    shut_down();
    assert_true(has(OLD, DOMAIN, "current"));
    boot(NEW);
    assert_true(has(NEW, DOMAIN, "current"));
}

static void the_private_volumes_mount_points_are_left_alone(void **state)
{
    (void)state;
    assert_int_equal(rf_config_file_set(unit_scratch(), RF_STATE_PRIVATE "/file", "", 0600, NULL), 0);
    put(OLD, TPM, "below the mount");
    put(OLD, SNAPSHOT, "taken");
    boot(NEW);
    assert_true(has(NEW, TPM, NULL) && has(NEW, SNAPSHOT, "taken"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, deployed, removed)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(changes_between_deployment_and_reboot_are_kept),
        TEST(an_older_release_gets_the_state_and_gives_it_back),
        TEST(a_fallback_keeps_the_changes_of_the_failed_boots),
        TEST(a_snapshot_of_the_system_restores_no_guest),
        TEST(a_failed_fetch_overwrites_nothing_and_is_repeated),
        TEST(the_private_volumes_mount_points_are_left_alone),
    };
    return cmocka_run_group_tests_name("installer/boot/guest_state", tests, NULL, NULL);
}
