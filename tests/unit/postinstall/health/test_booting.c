/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "postinstall/health/booting.h"
#include "postinstall/health/health.h"
#include "postinstall/health/status_ask.h"
#include "postinstall/node/status.h"
#include "tests/unit/postinstall/agent.h"
#include "tests/unit/postinstall/fixture.h"

#include <utime.h>

#define PID_FILE "/run/libvirt/qemu/dc1.pid"
#define CONSOLE "/var/log/libvirt/qemu/dc1-console.log"
#define RESPONSE RF_RUN_DIR "/agent-responses/dc1"

enum { NEVER = -1000000 };

static void written(struct fixture *fixture, const char *file, time_t now, time_t age)
{
    if (age == NEVER)
        return;
    rf_autofree char *path = rf_format("%s%s", fixture->root, file);
    fixture_write(fixture, file, "1\n", 0600);
    assert_int_equal(utime(path, &(struct utimbuf){now - age, now - age}), 0);
}

static struct rf_node_guest *open_guest(struct fixture *fixture, unsigned timeout)
{
    fixture_open(fixture, NULL, rf_runner_dry());
    fixture->model->kvm = true;
    fixture->model->guests[0].recipe->health_seconds = timeout;
    return &fixture->model->guests[0];
}

static void only_a_recent_boot_explains_a_silent_agent(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        time_t started, output, responded; /* seconds ago */
        bool booting;
    } cases[] = {
        {"just started", 5, NEVER, NEVER, true},
        {"started again", 5, 100, 50, true},
        {"slow boot", 900, 10, NEVER, true},
        {"hung boot", 900, 700, NEVER, false},
        {"boot loop", 1900, 1, NEVER, false},
        {"agent died", 100, 60, 50, false},
        {"reboot from inside", 9000, 5, 50, true},
        {"hung reboot", 9000, 200, 300, false},
        {"console noise long after the agent died", 9000, 5, 700, false},
        {"clock set back", -5000, NEVER, NEVER, false},
        {"no QEMU process", NEVER, 5, NEVER, false},
    };
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        struct fixture fixture;
        const struct rf_node_guest *guest = open_guest(&fixture, 600);
        const time_t now = time(NULL);
        written(&fixture, PID_FILE, now, cases[i].started);
        written(&fixture, CONSOLE, now, cases[i].output);
        written(&fixture, RESPONSE, now, cases[i].responded);
        if (rf_booting(guest, now) != cases[i].booting)
            fail_msg("%s", cases[i].name);
        fixture_close(&fixture);
    }
}

static void progress_shows_a_booting_guest_until_its_agent_responds(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_guest(&fixture, 600);
    rf_autodomain virDomainPtr domain = fixture_running(&fixture);
    written(&fixture, PID_FILE, time(NULL), 5);
    struct fake_agent fake = FAKE("", PONG);
    assert_int_equal(rf_health_wait_agent(&fixture.env, guest, &fake.agent, NULL), 0);
    rf_autofree char *events = fixture_read(&fixture, "/events.jsonl");
    assert_non_null(strstr(events, "\"the guest is booting\""));
    assert_null(strstr(events, "it does not answer"));
    assert_false(rf_booting(guest, time(NULL)));
    rf_agent_free(&fake.agent);
    virDomainDestroy(domain);
    fixture_close(&fixture);
}

static void a_silent_agent_ends_as_an_error(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    const struct rf_node_guest *guest = open_guest(&fixture, 1);
    rf_autodomain virDomainPtr domain = fixture_running(&fixture);
    written(&fixture, PID_FILE, time(NULL), 0);
    struct fake_agent fake = FAKE("");
    assert_int_equal(rf_health_wait_agent(&fixture.env, guest, &fake.agent, &error), -1);
    assert_error_has(error, "dc1 is unhealthy: guest agent: it does not answer (timed out)");
    rf_agent_free(&fake.agent);
    virDomainDestroy(domain);
    fixture_close(&fixture);
}

/* Without the probes that would connect to the guest's address. */
static json_t *ask_agent_only(const struct rf_node_guest *guest, struct fake_agent fake)
{
    rf_recipe recipe = *guest->recipe;
    struct rf_node_guest view = *guest;
    recipe.probes_count = 2; /* guest agent, cloud-init */
    view.recipe = &recipe;
    json_t *results = rf_status_ask(&view, &fake.agent, RF_ASK_ALL);
    rf_agent_free(&fake.agent);
    return results;
}

static void status_shows_a_booting_guest_without_errors(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_guest(&fixture, 600);
    written(&fixture, PID_FILE, time(NULL), 5);
    rf_autojson json_t *booting = ask_agent_only(guest, FAKE(""));
    assert_false(rf_health_all_ok(booting, 2));
    for (size_t i = 0; i < 2; i++) {
        const json_t *probe = json_array_get(booting, i);
        assert_string_equal(rf_json_string(probe, "state"), "waiting");
        assert_string_equal(rf_json_string(probe, "words"), "the guest is booting");
        assert_null(json_object_get(probe, "error"));
    }
    rf_autojson json_t *status =
        json_pack("{s:[{s:s,s:b,s:O}]}", "guests", "name", "dc1", "healthy", 0, "probes", booting);
    rf_autofree char *text = rf_node_status_text(status);
    assert_non_null(strstr(text, " booting      -\n"));

    rf_autojson json_t *up = ask_agent_only(guest, FAKE(PONG, PID, FINE));
    assert_true(rf_health_all_ok(up, 2));
    assert_null(json_object_get(json_array_get(up, 0), "error"));

    rf_autojson json_t *died = ask_agent_only(guest, FAKE(""));
    assert_string_equal(rf_json_string(json_array_get(died, 0), "words"), "it does not answer");
    json_object_set(json_array_get(json_object_get(status, "guests"), 0), "probes", died);
    rf_autofree char *later = rf_node_status_text(status);
    assert_non_null(strstr(later, " unhealthy    -\n"));
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_recent_boot_explains_a_silent_agent),
        cmocka_unit_test(progress_shows_a_booting_guest_until_its_agent_responds),
        cmocka_unit_test(a_silent_agent_ends_as_an_error),
        cmocka_unit_test(status_shows_a_booting_guest_without_errors),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
