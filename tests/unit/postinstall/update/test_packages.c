/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/update/packages.h"
#include "tests/unit/unit.h"

static void the_stack_includes_its_libraries(void **state)
{
    (void)state;
    const char *const stack[] = {
        "corosync", "corosync-qdevice", "libknet1t64",     "libqb100",      "pacemaker-cli-utils", "libcrmcommon68",
        "sbd",      "drbd-utils",       "resource-agents", "libvotequorum8"};
    const char *const others[] = {"libc6", "libssl3t64", "sbdtool", "libcfgparse1", "python3-pacemaker", ""};
    for (size_t i = 0; i < RF_COUNT(stack); i++)
        assert_true(rf_package_in_stack(stack[i]));
    for (size_t i = 0; i < RF_COUNT(others); i++)
        assert_false(rf_package_in_stack(others[i]));
}

static void the_hook_finds_upgrades_and_removals(void **state)
{
    (void)state;
    rf_autojson json_t *wanted = json_pack("[s,s]", "corosync", "sbd");
    rf_autojson json_t *found = rf_packages_stack_changes("VERSION 2\npacemaker=a setting\n\n"
                                                          "corosync 1 < 2 /var/cache/apt/archives/corosync_2.deb\n"
                                                          "libc6 1 < 2 /srv/pacemaker.deb\n"
                                                          "sbd 1 > - **REMOVE**\n"
                                                          "corosync 1 < 2 **CONFIGURE**\n");
    rf_autojson json_t *none = rf_packages_stack_changes("");
    assert_true(json_equal(found, wanted));
    assert_int_equal(json_array_size(none), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_stack_includes_its_libraries),
        cmocka_unit_test(the_hook_finds_upgrades_and_removals),
    };
    return cmocka_run_group_tests_name("postinstall/update/packages", tests, NULL, NULL);
}
