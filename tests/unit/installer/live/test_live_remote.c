/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/live/live_remote.h"
#include "tests/unit/unit.h"

#include <sched.h>
#include <sys/mount.h>

static void put(const char *path, const char *text)
{
    assert_int_equal(rf_write_file(path, text, strlen(text), 0600, NULL), 0);
}

static void enter_private_run(void)
{
    if (unshare(CLONE_NEWNS) < 0) {
        print_message("skipped: a mount namespace requires root\n");
        skip();
    }
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("run", "/run", "tmpfs", 0, NULL), 0);
    assert_int_equal(rf_make_dirs(RF_RUN_DIR, 0700, NULL), 0);
}

/* Without the kernel argument the timeout is zero. */
static void an_unanswered_ping_stops_the_run_and_asks_for_a_reboot(void **state)
{
    (void)state;
    struct rf_session session = {0};
    rf_error *error = NULL;
    rf_autofree char *events = NULL;
    enter_private_run();
    assert_int_equal(rf_live_remote_ping(&error), 0); /* an ISO boot has no workstation */
    put(RF_REMOTE_CONTACT, "");
    put(RF_REMOTE_START, "digest");
    assert_true(rf_live_remote_wait(&session, RF_MEDIUM_DIR));
    assert_int_equal(rf_live_remote_ping(&error), -1);
    rf_live_remote_finish(rf_error_code(error));
    assert_error_has(error, "check network.uplink");
    assert_int_equal(rf_read_file(RF_REMOTE_EVENTS, 100, &events, NULL, NULL), 0);
    assert_string_equal(events, "{\"ping\":true}\n{\"exit\":2}\n");
    assert_false(rf_exists(RF_REMOTE_START));
    assert_false(rf_live_remote_wait(&session, RF_MEDIUM_DIR));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_unanswered_ping_stops_the_run_and_asks_for_a_reboot)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
