/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The witness's vote, the timers and the choice of the watchdog. */
#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/ha/corosync.h"
#include "postinstall/ha/qdevice.h"
#include "postinstall/ha/watchdog.h"
#include "tests/unit/unit.h"

#define MEMBERS                                                                                                        \
    "Nodes:            2\nExpected votes:   3\nQuorum:           2  \nFlags:            Quorate Qdevice \n\n"          \
    "    Nodeid      Votes    Qdevice Name\n"                                                                          \
    "         1          1    A,V,NMW 10.21.0.1 (local)\n"                                                             \
    "         2          1    A,V,NMW 10.21.0.2\n"

static void the_witness_counts_only_while_it_votes(void **state)
{
    (void)state;
    assert_true(rf_quorum_parse(MEMBERS "         0          1            Qdevice\n").witness);
    assert_false(rf_quorum_parse(MEMBERS "         0          0            Qdevice (votes 1)\n").witness);
    assert_false(rf_quorum_parse(MEMBERS).witness);
    assert_false(rf_quorum_parse("").witness);
    assert_false(rf_quorum_parse(NULL).witness);
}

static void a_connection_without_heartbeats_is_none(void **state)
{
    (void)state;
    static const char text[] = "Algorithm and so on\nAlgorithm:\t\tLMS\nTie-breaker:\t\tNode with node ID 2\n"
                               "State:\t\t\tConnected\nConnected since:\t1970-01-01T00:00:10\n"
                               "Echo reply received:\t1970-01-01T00:01:00\n";
    const struct rf_qdevice device = rf_qdevice_parse(text, 65);
    assert_true(device.running && device.lms && device.connected && device.tie_breaker == 2);
    assert_false(rf_qdevice_parse(text, 70).connected);
    assert_false(rf_qdevice_parse(NULL, 0).running);
}

static void an_isolated_node_is_reset_before_the_others_stop_waiting(void **state)
{
    (void)state;
    for (enum rf_timing timing = RF_TIMING_STANDARD; timing <= RF_TIMING_LAN; timing++) {
        const struct rf_timers *timers = &rf_timers[timing];
        assert_true(timers->sync_ms < 1000 * timers->watchdog_seconds);
        assert_true(timers->wait_seconds >= 2 * timers->watchdog_seconds);
        assert_true(timers->vote_ms * 12 / 10 + timers->vote_ms / 5 <
                    timers->sync_ms); /* the survivor's vote arrives */
    }
}

static void add_watchdog(const char *root, unsigned number, const char *identity, const char *options,
                         const char *minimum)
{
    const char *const files[][2] = {{"identity", identity}, {"options", options}, {"min_timeout", minimum}};
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        rf_autofree char *path = rf_format("/sys/class/watchdog/watchdog%u/%s", number, files[i][0]);
        assert_int_equal(rf_config_file_set(root, path, files[i][1], 0644, NULL), 0);
    }
}

static void assert_chosen(const char *root, const char *preferred, enum rf_timing timing, const char *expected)
{
    rf_autofree char *device = rf_watchdog_choose(root, RF_FENCING_WATCHDOG, preferred, &rf_timers[timing]);
    assert_string_equal(device ?: "none", expected);
}

static void only_a_watchdog_that_resets_in_time_is_chosen(void **state)
{
    (void)state;
    rf_autofree char *root = unit_directory();
    add_watchdog(root, 0, "iamt_wdt\n", "0x8480\n", "1\n");
    add_watchdog(root, 1, "slow\n", "0x8180\n", "120\n");
    assert_chosen(root, "iamt_wdt", RF_TIMING_STANDARD, "none");
    add_watchdog(root, 2, "coarse\n", "0x8180\n", "10\n");
    assert_chosen(root, NULL, RF_TIMING_LAN, "none");
    add_watchdog(root, 3, "iTCO_wdt\n", "0x8180\n", "2\n");
    assert_chosen(root, NULL, RF_TIMING_STANDARD, "/dev/watchdog2");
    assert_chosen(root, "absent", RF_TIMING_STANDARD, "/dev/watchdog2");
    assert_chosen(root, "iTCO_wdt", RF_TIMING_STANDARD, "/dev/watchdog3");
    assert_chosen(root, NULL, RF_TIMING_LAN, "/dev/watchdog3");
    rf_remove_tree(root, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_witness_counts_only_while_it_votes),
        cmocka_unit_test(a_connection_without_heartbeats_is_none),
        cmocka_unit_test(an_isolated_node_is_reset_before_the_others_stop_waiting),
        cmocka_unit_test(only_a_watchdog_that_resets_in_time_is_chosen),
    };
    return cmocka_run_group_tests_name("postinstall/ha/quorum", tests, NULL, NULL);
}
