/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "postinstall/health/probe_cache.h"
#include "postinstall/health/status_ask.h"
#include "tests/unit/postinstall/agent.h"
#include "tests/unit/postinstall/fixture.h"

/* A desktop on a disk that was asleep takes a minute: with ten seconds a guest that was well was not healthy. */
static void a_program_in_the_guest_gets_its_own_time(void **state)
{
    (void)state;
    const struct rf_recipe_probe program = {.ops = &rf_probe_exec}, page = {.ops = &rf_probe_http};
    rf_node_model node = {.kvm = true};
    const struct rf_node_guest guest = {.node = &node};
    assert_int_equal(rf_status_seconds(&guest, &program, false), 180);
    assert_int_equal(rf_status_seconds(&guest, &program, true), 10); /* nobody starts it */
    assert_int_equal(rf_status_seconds(&guest, &page, false), 10);
    node.emulated = true;
    assert_int_equal(rf_status_seconds(&guest, &program, false), 720);
}

static const char *state_of(const json_t *results, size_t index)
{
    return rf_json_string(json_array_get(results, index), "state");
}

static void each_is_asked_once_and_in_order(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, fixture_company, NULL, rf_runner_dry());
    const struct rf_node_guest *dc1 = &fixture.model->guests[0];
    struct fake_agent well = FAKE(PONG, PID, FINE, PID, ENDED("0", "")), mute = FAKE("", "", "");
    rf_autojson json_t *results = rf_status_ask(dc1, &well.agent, RF_ASK_ALL);
    assert_int_equal(json_array_size(results), dc1->recipe->probes_count);
    for (size_t i = 0; i < dc1->recipe->probes_count; i++)
        assert_string_equal(rf_json_string(json_array_get(results, i), "probe"), dc1->recipe->probes[i].name);
    assert_string_equal(state_of(results, 0), "ok");
    rf_autojson json_t *silence = rf_status_ask(dc1, &mute.agent, RF_ASK_ALL);
    assert_string_equal(state_of(silence, 0), "waiting");
    assert_int_equal(json_array_size(silence), dc1->recipe->probes_count);
    rf_agent_free(&well.agent);
    rf_agent_free(&mute.agent);
    fixture_close(&fixture);
}

/* By the watch: a login needs a program in the guest; whether cloud-init has finished is no question any more. */
static void logins_are_asked_without_the_other_programs(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, fixture_company, NULL, rf_runner_dry());
    const struct rf_node_guest *crm = &fixture.model->guests[1];
    struct fake_agent quick = FAKE(PONG, PID, ENDED("0", "")), slow = FAKE(PONG, PID, ENDED("0", ""));
    rf_autojson json_t *by_node = rf_status_ask(crm, &quick.agent, RF_ASK_BY_NODE),
                       *logins = rf_status_ask(crm, &slow.agent, RF_ASK_LOGINS);
    assert_null(strstr(quick.asked, "guest-exec"));
    assert_non_null(strstr(slow.asked, "\"login\""));
    assert_int_equal(json_array_size(by_node) + 1, json_array_size(logins));
    rf_agent_free(&quick.agent);
    rf_agent_free(&slow.agent);
    fixture_close(&fixture);
}

/* Each run gave a desktop ten seconds, cut it off, and began another one. */
static void a_run_gives_them_the_same_time_and_a_dead_guest_none(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, fixture_company, NULL, rf_runner_dry());
    struct rf_node_guest guest = fixture.model->guests[0];
    const struct rf_recipe_probe *all = guest.recipe->probes;
    struct rf_recipe_probe some[] = {all[0], all[1], all[3]}; /* its agent, cloud-init, a program */
    rf_recipe recipe = *guest.recipe;
    recipe.probes = some;
    recipe.probes_count = RF_COUNT(some);
    some[2].seconds = 170;
    guest.recipe = &recipe;
    fixture.model->kvm = true;
    fixture.model->emulated = false;
    struct fake_agent well = FAKE(PONG, PID, FINE, PID, ENDED("0", "")),
                      mute = FAKE("", PID, FINE, PID, ENDED("0", ""));
    assert_true(rf_status_well(&fixture.env, &guest, &well.agent, RF_WELL_ALL));
    assert_non_null(strstr(well.asked, "\"175\""));
    rf_autojson json_t *recorded = rf_probe_cache_load(&guest, time(NULL));
    assert_true(json_is_false(json_object_get(recorded, "stale")));
    assert_false(rf_status_well(&fixture.env, &guest, &mute.agent, RF_WELL_ALL));
    assert_null(strstr(mute.asked, "guest-exec"));
    rf_agent_free(&well.agent);
    rf_agent_free(&mute.agent);
    fixture_close(&fixture);
}

struct hanging_agent {
    struct fake_agent fake;
    struct fixture *fixture;
    char *known; /* of its probes, when it was asked for the login */
};

static int hang(rf_agent *agent, const char *json, unsigned seconds, char **ret_answer, rf_error **err)
{
    struct hanging_agent *self = (struct hanging_agent *)agent;
    if (strstr(json, "\"login\""))
        self->known = fixture_read(self->fixture, RF_STATE_GUESTS "/crm/probes.json");
    return fake_command(agent, json, seconds, ret_answer, err);
}

/* Ten minutes later it was written over what the watch had found meanwhile. */
static void what_is_known_is_not_kept_until_a_login_has_ended(void **state)
{
    (void)state;
    static const struct rf_agent_ops ops = {hang, fake_release};
    struct fixture fixture;
    fixture_open_with(&fixture, fixture_company, NULL, rf_runner_dry());
    struct hanging_agent slow = {.fake = FAKE(PONG, PID, ENDED("0", "")), .fixture = &fixture};
    slow.fake.agent.ops = &ops;
    json_decref(rf_status_ask(&fixture.model->guests[1], &slow.fake.agent, RF_ASK_LOGINS));
    assert_non_null(slow.known);
    assert_non_null(strstr(slow.known, "guest agent"));
    free(slow.known);
    rf_agent_free(&slow.fake.agent);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_program_in_the_guest_gets_its_own_time),
        cmocka_unit_test(each_is_asked_once_and_in_order),
        cmocka_unit_test(logins_are_asked_without_the_other_programs),
        cmocka_unit_test(a_run_gives_them_the_same_time_and_a_dead_guest_none),
        cmocka_unit_test(what_is_known_is_not_kept_until_a_login_has_ended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
