/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/guest/configure.h"
#include "postinstall/guest/health_step.h"
#include "postinstall/health/login_pass.h"
#include "postinstall/health/probe_cache.h"
#include "postinstall/network/proxy.h"
#include "postinstall/plan.h"
#include "tests/unit/postinstall/agent.h"
#include "tests/unit/postinstall/fixture.h"

#define PASSES PID, ENDED("0", "")
#define FAILS PID, ENDED("1", "")

enum { AGENT, LOGIN, OUTSIDE, PROBES };

/* The CRM with its agent probe and two logins, the second through the proxy. Both have passed. */
struct box {
    struct fixture fixture;
    struct rf_node_guest crm;
    rf_recipe recipe;
    struct rf_recipe_probe probes[PROBES];
};

static unsigned count_logins(struct fake_agent *fake)
{
    unsigned count = 0;
    for (const char *at = fake->asked; (at = strstr(at, "\"login\"")); at++)
        count++;
    rf_agent_free(&fake->agent);
    return count;
}

/* How many logins a successful check runs. */
static unsigned logins(struct box *box, enum rf_well which)
{
    struct fake_agent fake = FAKE(PONG, PASSES, PASSES);
    assert_true(rf_status_well(&box->fixture.env, &box->crm, &fake.agent, which));
    assert_non_null(strstr(fake.asked, "guest-ping"));
    return count_logins(&fake);
}

static int set_up(void **state)
{
    struct box *box = *state = rf_alloc(sizeof(*box));
    fixture_open_with(&box->fixture, fixture_company, NULL, rf_runner_dry());
    box->crm = box->fixture.model->guests[1];
    box->recipe = *box->crm.recipe;
    box->probes[AGENT] = box->recipe.probes[0];
    for (size_t i = 0; i < box->recipe.probes_count; i++)
        if (rf_status_logs_in(&box->recipe.probes[i]))
            box->probes[LOGIN] = box->probes[OUTSIDE] = box->recipe.probes[i];
    box->probes[LOGIN].name = (char *)"login of a user";
    box->probes[OUTSIDE].name = (char *)"login from outside";
    box->probes[OUTSIDE].via_proxy = true;
    box->probes[OUTSIDE].host = (char *)"host";
    box->recipe.probes = box->probes;
    box->recipe.probes_count = PROBES;
    box->recipe.health_seconds = 0;
    box->crm.recipe = &box->recipe;
    fixture_write(&box->fixture, "/run/libvirt/qemu/crm.pid", "1", 0600);
    assert_int_equal(logins(box, RF_WELL_CHANGED), 2);
    return 0;
}

static int tear_down(void **state)
{
    struct box *box = *state;
    fixture_close(&box->fixture);
    free(box);
    return 0;
}

static void store_result(struct box *box, const char *state, time_t when)
{
    rf_autojson json_t *result = json_pack("{s:s,s:s}", "probe", box->probes[LOGIN].name, "state", state);
    rf_probe_cache_store(&box->crm, result, when);
}

static void an_untouched_guest_skips_its_logins_and_keeps_their_time(void **state)
{
    struct box *box = *state;
    const time_t then = time(NULL) - 600;
    store_result(box, "ok", then);
    assert_int_equal(logins(box, RF_WELL_CHANGED), 0);
    rf_autojson json_t *recorded = rf_probe_cache_load(&box->crm, time(NULL));
    assert_int_equal(rf_json_integer(json_array_get(json_object_get(recorded, "probes"), LOGIN), "checked", 0), then);
    assert_false(rf_login_pass_valid(&box->crm, &box->probes[LOGIN], rf_now() + RF_LOGIN_PASS_SECONDS));
    assert_int_equal(logins(box, RF_WELL_ALL), 2);
}

static void progress_names_the_probe(void **state)
{
    struct box *box = *state;
    logins(box, RF_WELL_CHANGED);
    rf_autofree char *events = fixture_read(&box->fixture, "/events.jsonl");
    assert_non_null(strstr(events, "login of a user: checking"));
    assert_non_null(strstr(events, "login of a user: not repeated"));
}

static void a_change_repeats_the_logins_that_depend_on_it(void **state)
{
    struct box *box = *state;
    rf_autofree char *console = rf_guest_console_path(&box->crm);
    const struct {
        const char *path;
        unsigned logins;
    } changes[] = {
        {"/run/libvirt/qemu/crm.pid", 2},
        {"/run/libvirt/qemu/dc1.pid", 2},
        {console + strlen(box->fixture.model->root), 2},
        {RF_STATE_GUESTS "/crm/configured.json", 2},
        {RF_STATE_GUESTS "/crm/configured.json", 2}, /* with the same content */
        {RF_STATE_GUESTS "/crm/born", 2},
        {RF_STATE_GUESTS "/crm/certificate.pem", 2},
        {RF_STATE_GUESTS "/dc1/configured.json", 2},
        {RF_PROXY_FILE, 1},
        {RF_STATE_GUESTS "/other/configured.json", 0},
    };
    for (size_t i = 0; i < RF_COUNT(changes); i++) {
        fixture_write(&box->fixture, changes[i].path, "{}", 0600);
        assert_int_equal(logins(box, RF_WELL_CHANGED), changes[i].logins);
        assert_int_equal(logins(box, RF_WELL_CHANGED), 0);
    }
}

static void any_failure_repeats_the_logins(void **state)
{
    struct box *box = *state;
    struct fake_agent mute = FAKE(""), controller = FAKE(""), refusing = FAKE(PONG, FAILS);
    assert_false(rf_status_well(&box->fixture.env, &box->crm, &mute.agent, RF_WELL_CHANGED));
    assert_int_equal(logins(box, RF_WELL_CHANGED), 2);
    assert_false(rf_status_well(&box->fixture.env, box->crm.directory, &controller.agent, RF_WELL_CHANGED));
    assert_int_equal(logins(box, RF_WELL_CHANGED), 2);
    store_result(box, "waiting", time(NULL));
    assert_int_equal(logins(box, RF_WELL_CHANGED), 2);
    box->fixture.env.started = rf_now();
    assert_int_equal(rf_health_wait(&box->fixture.env, &box->crm, &refusing.agent, NULL), -1);
    assert_int_equal(logins(box, RF_WELL_CHANGED), 2);
    assert_int_equal(count_logins(&mute) + count_logins(&controller) + count_logins(&refusing), 1);
}

static void a_step_does_not_repeat_a_login_that_it_saw_pass(void **state)
{
    struct box *box = *state;
    struct fake_agent fake = FAKE(PONG, PASSES, FAILS, PONG, PASSES, PASSES);
    box->fixture.env.started = rf_now();
    assert_false(rf_status_well(&box->fixture.env, &box->crm, &fake.agent, RF_WELL_ALL));
    assert_int_equal(rf_health_wait(&box->fixture.env, &box->crm, &fake.agent, NULL), 0);
    assert_int_equal(count_logins(&fake), 3);
}

static void a_pending_reconfiguration_decides_the_scope(void **state)
{
    struct box *box = *state;
    assert_int_equal(rf_health_scope(&box->crm), RF_WELL_CHANGED);
    fixture_write(&box->fixture, RF_STATE_GUESTS "/dc1/settled.json", "{}", 0600);
    assert_int_equal(rf_health_scope(&box->crm), RF_WELL_ALL);
    fixture_write(&box->fixture, RF_STATE_GUESTS "/crm/settled.json", "{}", 0600);
    assert_int_equal(logins(box, rf_health_scope(&box->crm)), 0);
    assert_int_equal(rf_health_scope(&box->crm), RF_WELL_AGENT);
}

static void logins_at_a_controller_elsewhere_are_always_repeated(void **state)
{
    struct box *box = *state;
    struct rf_node_guest member = box->crm, controller = *member.directory;
    controller.existing = &(struct rf_directory){0};
    member.directory = &controller;
    assert_int_equal(rf_health_scope(&member), RF_WELL_ALL);
}

static void a_published_guest_is_checked_after_a_change_of_the_proxy(void **state)
{
    struct box *box = *state;
    rf_autojson json_t *facts = json_pack("{s:{s:{s:b}}}", "guests", "crm", "healthy", 1);
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_node_plan_add(box->fixture.model, facts, plan);
    const char *after = "";
    for (size_t i = 0; i < plan->count; i++)
        if (strcmp(plan->steps[i].id, "health/crm") == 0)
            after = plan->steps[i].after ?: "";
    assert_string_equal(after, "proxy");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_untouched_guest_skips_its_logins_and_keeps_their_time),
        TEST(progress_names_the_probe),
        TEST(a_change_repeats_the_logins_that_depend_on_it),
        TEST(any_failure_repeats_the_logins),
        TEST(a_step_does_not_repeat_a_login_that_it_saw_pass),
        TEST(a_pending_reconfiguration_decides_the_scope),
        TEST(logins_at_a_controller_elsewhere_are_always_repeated),
        TEST(a_published_guest_is_checked_after_a_change_of_the_proxy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
