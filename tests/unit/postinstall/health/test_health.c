/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "postinstall/guest/configure.h"
#include "postinstall/guest/health_step.h"
#include "postinstall/health/health.h"
#include "postinstall/health/login_look.h"
#include "postinstall/health/probe_record.h"
#include "postinstall/secrets/ca.h"
#include "postinstall/secrets/secret.h"
#include "tests/unit/postinstall/agent.h"
#include "tests/unit/postinstall/fixture.h"

/* The directory's probes, cut down to the agent and cloud-init. */
static void two_probes(struct fixture *fixture)
{
    fixture->model->guests[0].recipe->health_seconds = 0;
    for (size_t i = 2; i < fixture->model->guests[0].recipe->probes_count; i++) {
        struct rf_recipe_probe *probe = &fixture->model->guests[0].recipe->probes[i];
        free(probe->name);
        json_decref(probe->argv);
        free(probe->secret);
        free(probe->service);
        free(probe->zone);
    }
    fixture->model->guests[0].recipe->probes_count = 2;
}

static void a_healthy_guest_is_recorded(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    two_probes(&fixture);
    struct fake_agent fake = FAKE(PONG, PID, FINE, PONG, PID, FINE);
    assert_int_equal(rf_health_wait(&fixture.env, &fixture.model->guests[0], &fake.agent, NULL), 0);
    rf_autojson json_t *recorded = rf_health_recorded(&fixture.model->guests[0]);
    assert_non_null(rf_json_string(recorded, "since"));
    assert_true(rf_health_all_ok(json_object_get(recorded, "probes"), 2));
    rf_autofree char *events = fixture_read(&fixture, "/events.jsonl");
    assert_non_null(strstr(events, "guest agent: answers (ok)"));
    assert_non_null(strstr(events, "cloud-init: finished without error (ok)"));
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

/* A run has mended a login, and up to twenty minutes later the watch reported that it fails. */
static void what_was_wrong_with_its_logins_is_over(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    two_probes(&fixture);
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/logins", "{\"at\": 1, \"misses\": 2, \"words\": \"login: refused\"}",
                  0600);
    struct fake_agent fake = FAKE(PONG, PID, FINE);
    assert_int_equal(rf_health_wait(&fixture.env, &fixture.model->guests[0], &fake.agent, NULL), 0);
    assert_null(rf_login_wrong(&fixture.model->guests[0], NULL, true));
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

/* A small machine takes its time for everything; what gets on is not given up in the middle. */
static void each_probe_has_the_whole_time(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    two_probes(&fixture);
    fixture.model->guests[0].recipe->health_seconds = 2;
    rf_autodomain virDomainPtr domain = fixture_running(&fixture);
    struct fake_agent fake = FAKE("", PONG, "", "", PID, FINE, PONG, PID, FINE); /* a second passes after each "" */
    assert_int_equal(rf_health_wait(&fixture.env, &fixture.model->guests[0], &fake.agent, NULL), 0);
    rf_agent_free(&fake.agent);
    virDomainDestroy(domain);
    fixture_close(&fixture);
}

struct timed_agent {
    struct fake_agent fake;
    unsigned seconds; /* what the last question might take */
};

static int timed_command(rf_agent *agent, const char *json, unsigned seconds, char **ret_answer, rf_error **err)
{
    ((struct timed_agent *)agent)->seconds = seconds;
    return fake_command(agent, json, seconds, ret_answer, err);
}

static unsigned seconds_of_ping(const struct rf_node_guest *guest, unsigned seconds_max)
{
    static const struct rf_agent_ops ops = {timed_command, fake_release};
    struct timed_agent timed = {FAKE("", ""), 0};
    timed.fake.agent.ops = &ops;
    rf_autojson json_t *results = rf_health_ask(guest, &timed.fake.agent, seconds_max);
    rf_agent_free(&timed.fake.agent);
    return timed.seconds;
}

/* Nextcloud's first login was given up after its two minutes, on a node whose processor was emulated, each time again. */
static void an_emulated_processor_gets_more_time_for_an_answer(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    struct rf_node_guest *guest = &fixture.model->guests[0];
    guest->recipe->probes[0].seconds = 7;
    two_probes(&fixture);
    rf_recipe *recipe = guest->recipe;
    recipe->probes_count = 1;
    assert_int_equal(seconds_of_ping(guest, 0), 7);
    fixture.model->emulated = true;
    assert_int_equal(seconds_of_ping(guest, 0), 28);
    assert_int_equal(seconds_of_ping(guest, 10), 10); /* who waits for the answer has the last word */
    recipe->probes_count = 2;
    fixture_close(&fixture);
}

struct noisy_agent {
    struct fake_agent fake;
    const struct fixture *fixture;
    int asked;
};

/* As the fake one, and the guest's console has grown each time. */
static int noisy_command(rf_agent *agent, const char *json, unsigned seconds, char **ret_answer, rf_error **err)
{
    struct noisy_agent *self = (struct noisy_agent *)agent;
    rf_autofree char *text = rf_format("%*d", ++self->asked, 0);
    fixture_write(self->fixture, "/var/log/libvirt/qemu/dc1-console.log", text, 0600);
    return fake_command(agent, json, seconds, ret_answer, err);
}

/* A boot on a busy node takes longer than the recipe thought. */
static void one_that_still_boots_is_waited_for(void **state)
{
    (void)state;
    struct fixture fixture;
    static const struct rf_agent_ops ops = {noisy_command, fake_release};
    fixture_open(&fixture, NULL, rf_runner_dry());
    two_probes(&fixture);
    fixture.model->guests[0].recipe->health_seconds = 30;
    rf_autodomain virDomainPtr domain = fixture_running(&fixture);
    struct noisy_agent noisy = {FAKE("", "", "", "", PONG, PID, FINE, PONG, PID, FINE), &fixture, 0};
    noisy.fake.agent.ops = &ops;
    assert_int_equal(rf_health_wait(&fixture.env, &fixture.model->guests[0], &noisy.fake.agent, NULL), 0);
    rf_agent_free(&noisy.fake.agent);
    virDomainDestroy(domain);
    fixture_close(&fixture);
}

static json_t *results_of(const char *state, const char *words)
{
    return json_pack("[{s:s,s:s,s:s}]", "probe", "web", "state", state, "words", words);
}

static void a_result_that_is_missing_is_no_health(void **state)
{
    (void)state;
    rf_autojson json_t *one = results_of("ok", "answers"), *none = json_array();
    assert_true(rf_health_all_ok(one, 1));
    assert_false(rf_health_all_ok(one, 2));
    assert_false(rf_health_all_ok(none, 0));
}

static void each_probe_has_its_history(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    rf_autojson json_t *first = results_of("ok", "answers"), *later = results_of("ok", "answers otherwise");
    rf_autojson json_t *broken = results_of("waiting", "status 502"), *again = results_of("ok", "answers");
    rf_probe_record(guest, first);
    assert_non_null(rf_json_string(json_array_get(first, 0), "since"));
    assert_null(json_object_get(json_array_get(first, 0), "error"));
    fixture_write(&fixture, "/var/lib/richtfest/guests/dc1/probes.json",
                  "{\"web\": {\"state\": \"ok\", \"since\": \"2000-01-01T00:00:00Z\"}}\n", 0600);
    rf_probe_record(guest, later);
    assert_int_equal(strncmp(rf_json_string(json_array_get(later, 0), "since"), "2000", 4),
                     0); /* the words do not count */
    rf_probe_record(guest, broken);
    assert_int_not_equal(strncmp(rf_json_string(json_array_get(broken, 0), "since"), "2000", 4), 0);
    rf_probe_record(guest, again);
    const json_t *error = json_object_get(json_array_get(again, 0), "error");
    assert_string_equal(rf_json_string(error, "words"), "status 502"); /* what was wrong is still known */
    fixture_close(&fixture);
}

static void a_failure_names_the_probe_and_shows_the_console(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    fixture_open(&fixture, NULL, rf_runner_dry());
    two_probes(&fixture);
    fixture_write(&fixture, "/var/log/libvirt/qemu/dc1-console.log", "Booting\n\033[1mno space left\033[0m\n", 0644);
    struct fake_agent fake = FAKE(PONG, PID, BROKE);
    assert_int_equal(rf_health_wait(&fixture.env, &fixture.model->guests[0], &fake.agent, &error), -1);
    rf_autofree char *text = rf_error_text(error);
    assert_non_null(strstr(text, "dc1 is unhealthy: cloud-init: finished with 1 error: it broke"));
    assert_non_null(strstr(text, "Booting\n[1mno space left[0m"));
    assert_non_null(strstr(text, "'sudo virsh destroy dc1' and 'richtfest guest delete dc1 --with-its-disk'"));
    rf_error_free(error);
    rf_autojson json_t *recorded = rf_health_recorded(&fixture.model->guests[0]);
    assert_null(recorded);
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

/* It may hold years of work, and a reboot is all that it needs. */
static void nobody_is_told_to_remove_what_was_in_use(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    fixture_open(&fixture, NULL, rf_runner_dry());
    two_probes(&fixture);
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/settled.json", "{}\n", 0600);
    struct fake_agent fake = FAKE(PONG, PID, BROKE);
    assert_int_equal(rf_health_wait(&fixture.env, &fixture.model->guests[0], &fake.agent, &error), -1);
    rf_autofree char *text = rf_error_text(error);
    assert_non_null(strstr(text, "run 'richtfest apply --node' to check again; last console output"));
    assert_null(strstr(text, "delete"));
    assert_null(strstr(text, "destroy"));
    rf_error_free(error);
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

/* A member that was brought back has a machine password that its directory no longer takes: what heals it comes after this step. */
static void one_that_is_to_be_told_something_only_has_to_answer(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    two_probes(&fixture);
    struct rf_node_guest *guest = &fixture.model->guests[0];
    assert_int_equal(rf_step_ca.apply(&fixture.env, fixture.model, NULL), 0);
    assert_int_equal(rf_step_secret.apply(&fixture.env, guest, NULL), 0);
    assert_int_equal(rf_secret_remove(guest, NULL), 0);
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/settled.json", "{}\n", 0600);
    struct fake_agent fake = FAKE(PONG);
    assert_int_equal(rf_health_come_up(&fixture.env, guest, &fake.agent, NULL), 0);
    rf_autojson json_t *recorded = rf_health_recorded(guest);
    assert_null(recorded); /* nobody has seen that it is healthy */
    rf_agent_free(&fake.agent);
    assert_int_equal(rf_configure_seeded(guest, NULL), 0);
    assert_int_equal(rf_configure_settled(guest, NULL), 0);
    struct fake_agent again = FAKE(PONG, PID, BROKE);
    assert_int_equal(rf_health_come_up(&fixture.env, guest, &again.agent, NULL), -1);
    rf_agent_free(&again.agent);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_healthy_guest_is_recorded),
        cmocka_unit_test(what_was_wrong_with_its_logins_is_over),
        cmocka_unit_test(each_probe_has_the_whole_time),
        cmocka_unit_test(one_that_still_boots_is_waited_for),
        cmocka_unit_test(an_emulated_processor_gets_more_time_for_an_answer),
        cmocka_unit_test(a_result_that_is_missing_is_no_health),
        cmocka_unit_test(each_probe_has_its_history),
        cmocka_unit_test(a_failure_names_the_probe_and_shows_the_console),
        cmocka_unit_test(nobody_is_told_to_remove_what_was_in_use),
        cmocka_unit_test(one_that_is_to_be_told_something_only_has_to_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
