/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What is made of a command's end, whoever runs it. */
#include "base/run/command.h"
#include "tests/unit/unit.h"

struct fake {
    rf_runner runner;
    struct rf_result answer; /* borrowed texts; out NULL: it can't be started */
    unsigned seconds;        /* what the last command was given */
};

static int run(rf_runner *runner, const struct rf_command *command, struct rf_result *result, rf_error **err)
{
    struct fake *self = (struct fake *)runner;
    self->seconds = command->seconds;
    if (!self->answer.out)
        return rf_fail(err, RF_FAILED, "cannot start %s", command->argv[0]);
    *result = (struct rf_result){self->answer.status, rf_strdup(self->answer.out), strlen(self->answer.out),
                                 rf_strdup(self->answer.err)};
    return 0;
}

static const struct rf_runner_ops ops = {"fake", run, NULL};

static void a_failure_has_the_commands_last_words(void **state)
{
    (void)state;
    static const struct {
        struct rf_result answer;
        const char *said;
    } rows[] = {
        {{1, (char *)"out\n", 0, (char *)"warning\nno space left\n\n  \r\n"},
         "tool exited with status 1: no space left"},
        {{2, (char *)"one\ntwo", 0, (char *)" \n"}, "tool exited with status 2: two"},
        {{137, (char *)"", 0, (char *)""}, "tool exited with status 137 and no output"},
        {{0, NULL, 0, NULL}, "cannot start tool"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        struct fake fake = {{&ops}, rows[i].answer, 0};
        struct rf_result result = {0};
        rf_error *error = NULL;
        assert_int_equal(rf_run(&fake.runner, &(struct rf_command){.argv = RF_ARGV("tool", "x")}, &result, &error), -1);
        assert_null(result.out);
        assert_int_equal(rf_error_code(error), RF_FAILED);
        assert_error(error, rows[i].said);
        assert_int_equal(rf_run_argv(&fake.runner, RF_ARGV("tool"), NULL), -1);
        char *out = (char *)"untouched";
        assert_int_equal(rf_run_output(&fake.runner, RF_ARGV("tool"), &out, NULL), -1);
        assert_string_equal(out, "untouched");
    }
}

/* Seen on a busy machine: a proxy that took 56 s to start. systemd gives it 90, and says why it gave up. */
static void a_service_has_more_time_than_systemd_gives_it(void **state)
{
    (void)state;
    struct fake fake = {{&ops}, {0, (char *)"", 0, (char *)""}, 0};
    assert_int_equal(rf_run_service(&fake.runner, RF_ARGV("systemctl", "restart", "caddy.service"), NULL), 0);
    assert_true(fake.seconds > 90);
}

static void a_status_is_no_failure_for_who_asks_for_it(void **state)
{
    (void)state;
    struct fake fake = {{&ops}, {5, (char *)"out", 3, (char *)"err"}, 0};
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv = RF_ARGV("tool")};
    assert_int_equal(rf_run_status(&fake.runner, &command, &result, NULL), 0);
    assert_int_equal(result.status, 5);
    assert_string_equal(result.err, "err");
}

static void output_is_handed_on(void **state)
{
    (void)state;
    struct fake fake = {{&ops}, {0, (char *)"a\nb\n", 4, (char *)"a warning"}, 0};
    rf_autofree char *out = NULL;
    assert_int_equal(rf_run_output(&fake.runner, RF_ARGV("tool"), &out, NULL), 0);
    assert_string_equal(out, "a\nb\n");
    assert_int_equal(rf_run_argv(&fake.runner, RF_ARGV("tool"), NULL), 0);
}

static void a_patient_runner_changes_only_the_default_timeout(void **state)
{
    (void)state;
    struct fake fake = {{&ops}, {0, (char *)"", 0, (char *)""}, 0};
    rf_autorunner rf_runner *patient = rf_runner_patient(&fake.runner);
    assert_int_equal(rf_run_argv(patient, RF_ARGV("grub-mkimage"), NULL), 0);
    assert_int_equal(fake.seconds, RF_PATIENT_SECONDS);
    assert_int_equal(rf_run_service(patient, RF_ARGV("systemctl"), NULL), 0);
    assert_int_equal(fake.seconds, RF_SERVICE_SECONDS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failure_has_the_commands_last_words),
        cmocka_unit_test(a_service_has_more_time_than_systemd_gives_it),
        cmocka_unit_test(a_status_is_no_failure_for_who_asks_for_it),
        cmocka_unit_test(output_is_handed_on),
        cmocka_unit_test(a_patient_runner_changes_only_the_default_timeout),
    };
    return cmocka_run_group_tests_name("base/command", tests, NULL, NULL);
}
