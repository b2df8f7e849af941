/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "postinstall/guest/enrol.h"
#include "postinstall/secrets/ca.h"
#include "postinstall/secrets/secret.h"
#include "tests/unit/postinstall/agent.h"
#include "tests/unit/postinstall/fixture.h"

/* crm, a member of dc1, with its secrets. */
static const struct rf_node_guest *open_member(struct fixture *fixture)
{
    fixture_open_with(fixture, fixture_company, NULL, rf_runner_dry());
    const struct rf_node_guest *guest = &fixture->model->guests[1];
    assert_int_equal(rf_step_ca.apply(&fixture->env, fixture->model, NULL), 0);
    assert_int_equal(rf_step_secret.apply(&fixture->env, guest, NULL), 0);
    return guest;
}

static void the_request_is_as_agreed(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_member(&fixture);
    rf_autojson json_t *secrets =
        json_pack("{s:s,s:s}", RF_SECRET_SERVICE, "ServicePassword", RF_SECRET_JOIN, "JoinPassword");
    rf_autojson json_t *request = rf_enrol_request(guest, secrets), *later = rf_enrol_request(guest, NULL);
    rf_autofree char *text = rf_json_text(request), *text_later = rf_json_text(later);
    rf_autofree char *both = rf_format("%s%s", text, text_later);
    assert_golden("enrol-crm.json", both);
    fixture_close(&fixture);
}

static void a_lan_address_is_registered_if_a_service_is_open(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, fixture_bridges, NULL, rf_runner_dry());
    struct rf_node_guest open = fixture.model->guests[1];
    open.directory = &fixture.model->guests[0];
    rf_recipe recipe = *open.recipe;
    recipe.ports = &(struct rf_recipe_port){.protocol = (char *)"tcp", .port = 445, .last = 445, .to = 1};
    recipe.ports_count = 1;
    open.recipe = &recipe;
    rf_autojson json_t *closed = rf_enrol_request(&open, NULL); /* it lists other ports */
    struct rf_guest asked = *open.asked;
    asked.lan.open = (char *[]){(char *)"tcp/445"};
    asked.lan.open_count = 1;
    open.asked = &asked;
    rf_autojson json_t *unused = rf_enrol_request(&open, NULL); /* no PC in the LAN can ask the controller */
    assert_null(json_object_get(unused, "lan_address"));
    struct rf_node_guest controller = *open.directory;
    controller.asked = fixture.model->guests[2].asked; /* `open: all` */
    controller.bridge = open.bridge;
    open.directory = &controller;
    rf_autojson json_t *request = rf_enrol_request(&open, NULL);
    assert_null(json_object_get(closed, "lan_address"));
    assert_string_equal(rf_json_string(request, "lan_address"), "203.0.113.5");
    fixture_close(&fixture);
}

static void it_is_asked_until_it_is_done(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    const struct rf_node_guest *guest = open_member(&fixture);
    assert_int_equal(rf_step_enrol.probe(&fixture.env, guest, NULL), RF_PROBE_TODO);
    struct fake_agent fake = FAKE(PID, ENDED("1", ""), PID, ENDED("0", ""));
    assert_int_equal(rf_enrol_ask(&fixture.env, guest, &fake.agent, 120, &error), 0);
    assert_int_equal(rf_step_enrol.probe(&fixture.env, guest, NULL), RF_PROBE_DONE);
    rf_autojson json_t *secrets = rf_secret_load(guest);
    assert_null(strstr(fake.asked, rf_json_string(secrets, RF_SECRET_SERVICE))); /* base64 on standard input only */
    const char *first = strstr(fake.asked, BOUNDED("125", "/usr/lib/richtfest/enrol") "]");
    assert_non_null(first);
    assert_null(strstr(strchr(first, '\n'), "\"125\"")); /* the second has only the time that is left */
    rf_autofree char *events = fixture_read(&fixture, "/events.jsonl");
    assert_non_null(strstr(events, "status 1"));
    assert_null(strstr(events, rf_json_string(secrets, RF_SECRET_SERVICE)));
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

static void never_ends_it(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    const struct rf_node_guest *guest = open_member(&fixture);
    struct fake_agent fake = FAKE(PID, ENDED("2", ", \"err-data\": \"bm8K\""));
    assert_int_equal(rf_enrol_ask(&fixture.env, guest, &fake.agent, 20, &error), -1);
    assert_error(error,
                 "domain controller dc1: /usr/lib/richtfest/enrol in the guest: no, status 2 (retrying will not help)");
    assert_int_equal(rf_step_enrol.probe(&fixture.env, guest, NULL), RF_PROBE_TODO);
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

static void what_changes_is_asked_again(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_member(&fixture);
    struct fake_agent fake = FAKE(PID, ENDED("0", ""));
    assert_int_equal(rf_enrol_ask(&fixture.env, guest, &fake.agent, 20, NULL), 0);
    fixture_write(&fixture, RF_STATE_GUESTS "/crm/settled.json", "{}\n", 0600);
    assert_int_equal(rf_secret_remove(guest, NULL), 0);
    assert_int_equal(rf_step_enrol.probe(&fixture.env, guest, NULL), RF_PROBE_DONE); /* without the passwords too */
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/born", "another\n", 0600);
    assert_int_equal(rf_step_enrol.probe(&fixture.env, guest, NULL),
                     RF_PROBE_TODO); /* a directory that was made anew */
    rf_autofree char *born = rf_format("%s" RF_STATE_GUESTS "/dc1/born", fixture.root);
    assert_int_equal(unlink(born), 0);
    assert_int_equal(rf_step_enrol.probe(&fixture.env, guest, NULL), RF_PROBE_DONE);
    char **address = &fixture.model->guests[1].address;
    free(*address);
    *address = rf_strdup("10.20.0.99");
    assert_int_equal(rf_step_enrol.probe(&fixture.env, guest, NULL), RF_PROBE_TODO);
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

static char *probe_input(const struct rf_node_guest *guest)
{
    rf_autojson json_t *argv = json_pack("[s]", "/login"), *own = rf_secret_kept(guest);
    rf_autojson json_t *shared = json_pack("{s:s}", "probe", "shared");
    const struct rf_recipe_probe probe = {.argv = argv, .secret = (char *)"probe", .of_directory = true};
    struct fake_agent fake = FAKE(PID, ENDED("0", ""));
    const struct rf_probe_context context = {.agent = &fake.agent, .secrets = own, .directory_secrets = shared};
    rf_autofree char *words = NULL;
    rf_probe_exec.ask(&probe, &context, &words);
    return fake.asked;
}

static void a_member_gets_its_own_probe_password_once_the_controller_can(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_member(&fixture);
    guest->recipe->own_probe_account = guest->directory->recipe->own_probe_account = true;
    struct fake_agent older = FAKE(PID, ENDED("0", ""), PID, ENDED("1", ""));
    assert_int_equal(rf_enrol_ask(&fixture.env, guest, &older.agent, 20, NULL), 0);
    assert_int_equal(rf_step_enrol.verify(&fixture.env, guest, NULL), 0);
    assert_int_equal(rf_step_enrol.probe(&fixture.env, guest, NULL), RF_PROBE_TODO);
    rf_autofree char *before = probe_input(guest);
    assert_non_null(strstr(before, "c2hhcmVkCg==")); /* "shared\n" */
    struct fake_agent newer = FAKE(PID, ENDED("0", ""), PID, ENDED("0", ""), PID, ENDED("0", ""));
    assert_int_equal(rf_enrol_ask(&fixture.env, guest, &newer.agent, 20, NULL), 0);
    assert_int_equal(rf_step_enrol.probe(&fixture.env, guest, NULL), RF_PROBE_DONE);
    rf_autofree char *after = probe_input(guest);
    rf_autojson json_t *secrets = rf_secret_load(guest);
    assert_non_null(rf_json_string(secrets, RF_SECRET_PROBE));
    assert_null(strstr(after, "c2hhcmVkCg=="));
    rf_agent_free(&older.agent);
    rf_agent_free(&newer.agent);
    fixture_close(&fixture);
}

/* "crm is enrolled with its own probe accounts" */
#define CONFIRMED ", \"out-data\": \"Y3JtIGlzIGVucm9sbGVkIHdpdGggaXRzIG93biBwcm9iZSBhY2NvdW50cwo=\""

static void a_confirmed_probe_account_needs_no_second_call(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_member(&fixture);
    guest->recipe->own_probe_account = guest->directory->recipe->own_probe_account = true;
    struct fake_agent fake = FAKE(PID, ENDED("0", CONFIRMED));
    assert_int_equal(rf_enrol_ask(&fixture.env, guest, &fake.agent, 20, NULL), 0);
    assert_null(strstr(fake.asked, "enrol-probe"));
    assert_int_equal(rf_step_enrol.probe(&fixture.env, guest, NULL), RF_PROBE_DONE);
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_request_is_as_agreed),
        cmocka_unit_test(a_lan_address_is_registered_if_a_service_is_open),
        cmocka_unit_test(it_is_asked_until_it_is_done),
        cmocka_unit_test(never_ends_it),
        cmocka_unit_test(a_confirmed_probe_account_needs_no_second_call),
        cmocka_unit_test(a_member_gets_its_own_probe_password_once_the_controller_can),
        cmocka_unit_test(what_changes_is_asked_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
