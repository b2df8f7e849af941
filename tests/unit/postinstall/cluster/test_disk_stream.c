/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The connection and the rate limit of moves and replication. */
#include "base/core/units.h"
#include "postinstall/cluster/disk_stream.h"
#include "postinstall/cluster/rpc.h"
#include "tests/unit/unit.h"

/* Opens a stream through an `ssh` that runs `script`, and compares the explanation of its end. */
static void assert_failure(const char *script, const char *expected)
{
    rf_autochild struct rf_child ssh = {0};
    rf_error *error = NULL;
    rf_autofree char *path = rf_format("%s/ssh", unit_scratch()),
                     *text = rf_format("#!/bin/sh\nexec >&2\n%s\n", script);
    assert_int_equal(rf_write_file(path, text, strlen(text), 0700, NULL), 0);
    setenv("PATH", unit_scratch(), 1);
    assert_int_equal(rf_disk_stream_open("n2", RF_ARGV("move-receive", "web", "7"), false, &ssh, NULL), 0);
    assert_true(rf_child_wait(&ssh, -1));
    assert_int_equal(write(ssh.in, "x", 1), -1);
    assert_int_equal(rf_disk_stream_fail("n2", &ssh, &error), -1);
    assert_error(error, expected);
}

static void the_member_gets_the_verb_and_its_words(void **state)
{
    (void)state;
    assert_failure("echo \"richtfest: error: $*\"",
                   "n2: -F " RF_CLUSTER_SSH_CONFIG " -e none -- n2 move-receive web 7");
}

static void a_broken_stream_names_its_cause(void **state)
{
    (void)state;
    assert_failure("printf 'a warning\\nrichtfest: error: disk full\\r\\nmore\\n'", "n2: disk full");
    assert_failure("echo Connection reset", "lost the connection to n2: Connection reset");
    assert_failure("", "lost the connection to n2");
}

static int cancel_at_zero(void *data, rf_error **err)
{
    unsigned *left = data;
    return --*left ? 0 : rf_fail(err, RF_FAILED, "cancelled");
}

static void a_stall_earns_no_burst_and_the_wait_can_be_cancelled(void **state)
{
    (void)state;
    unsigned left = 3;
    rf_error *error = NULL;
    struct rf_pacer pacer = {cancel_at_zero, &left, .free_at = rf_now() - 7200};
    assert_int_equal(rf_pacer_wait(&pacer, 3600, 1, &error), -1);
    assert_error(error, "cancelled");
}

static void without_a_limit_nothing_waits(void **state)
{
    (void)state;
    unsigned left = 2;
    struct rf_pacer pacer = {.proceed = cancel_at_zero, .data = &left};
    assert_int_equal(rf_pacer_wait(&pacer, UINT64_MAX, 0, NULL), 0);
    assert_int_equal(left, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_member_gets_the_verb_and_its_words),
        cmocka_unit_test(a_broken_stream_names_its_cause),
        cmocka_unit_test(a_stall_earns_no_burst_and_the_wait_can_be_cancelled),
        cmocka_unit_test(without_a_limit_nothing_waits),
    };
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
