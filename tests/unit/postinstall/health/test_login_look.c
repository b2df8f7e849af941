/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A login that breaks is told of within two hours, and looking for it locks no account. */
#include "base/core/paths.h"
#include "postinstall/health/login_look.h"
#include "postinstall/health/probe_record.h"
#include "tests/unit/postinstall/fixture.h"

#include <time.h>

#define LOGINS RF_STATE_GUESTS "/crm/logins"

enum { MINUTE = 60 };

static const struct rf_node_guest *open_crm(struct fixture *fixture)
{
    fixture_open_with(fixture, fixture_company, NULL, rf_runner_dry());
    fixture_write(fixture, RF_STATE_GUESTS "/crm/settled.json", "{}", 0600);
    return &fixture->model->guests[1];
}

/* As if the last turn had been so long ago. */
static void pass(const struct fixture *fixture, int seconds)
{
    rf_autofree char *path = rf_format("%s" LOGINS, fixture->root);
    rf_autojson json_t *known = rf_json_load(path, 4096, NULL);
    json_object_set_new(known, "at", json_integer(rf_json_integer(known, "at", 0) - seconds));
    rf_autofree char *text = rf_json_text(known);
    fixture_write(fixture, LOGINS, text, 0600);
}

static char *wrong(const struct rf_node_guest *guest, const char *web, const char *login)
{
    rf_autojson json_t *probes = json_pack("[{s:s,s:s,s:s}]", "probe", "web", "state", web, "words", "-");
    if (login)
        json_array_append_new(probes, json_pack("{s:s,s:s,s:s}", "probe", "login", "state", login, "words", "refused"));
    return rf_login_wrong(guest, probes, strcmp(web, "ok") == 0);
}

static void once_an_hour_and_later_after_a_miss(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *crm = open_crm(&fixture);
    assert_int_equal(rf_login_turn(crm), RF_ASK_LOGINS);
    assert_null(wrong(crm, "ok", "ok"));
    pass(&fixture, 59 * MINUTE);
    assert_int_equal(rf_login_turn(crm), RF_ASK_NOTHING);
    pass(&fixture, 2 * MINUTE);
    assert_int_equal(rf_login_turn(crm), RF_ASK_LOGINS);
    assert_null(wrong(crm, "ok", "waiting"));
    pass(&fixture, 16 * MINUTE); /* a directory counts wrong passwords for 15 minutes */
    assert_int_equal(rf_login_turn(crm), RF_ASK_NOTHING);
    pass(&fixture, 5 * MINUTE);
    assert_int_equal(rf_login_turn(crm), RF_ASK_LOGINS);
    rf_login_forget(crm);
    assert_int_equal(rf_login_turn(crm), RF_ASK_LOGINS);
    assert_int_equal(rf_login_turn(&fixture.model->guests[0]), RF_ASK_NOTHING); /* who makes it looks after it */
    fixture_close(&fixture);
}

static void what_fails_twice_is_wrong_until_it_works(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *crm = open_crm(&fixture);
    assert_null(wrong(crm, "ok", "waiting"));
    assert_null(wrong(crm, "ok", NULL));
    rf_autofree char *told = wrong(crm, "ok", "waiting"), *between = wrong(crm, "ok", NULL);
    assert_string_equal(told, "login: refused");
    assert_string_equal(between, "login: refused"); /* the looks in between don't ask, and it is not well again */
    assert_null(wrong(crm, "ok", "ok"));
    assert_null(wrong(crm, "ok", NULL));
    fixture_close(&fixture);
}

/* Else a guest that was away for an hour were called well twenty minutes late. */
static void where_nothing_answers_the_login_is_no_news(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *crm = open_crm(&fixture);
    assert_null(wrong(crm, "waiting", "waiting"));
    assert_null(wrong(crm, "waiting", "waiting"));
    assert_int_equal(rf_login_turn(crm), RF_ASK_NOTHING);
    assert_null(wrong(crm, "ok", NULL));
    pass(&fixture, 20 * MINUTE); /* it was just being started, say: nobody knows yet whether people can log in */
    assert_int_equal(rf_login_turn(crm), RF_ASK_LOGINS);
    fixture_close(&fixture);
}

static void who_has_no_login_is_not_asked(void **state)
{
    (void)state;
    struct fixture fixture;
    open_crm(&fixture);
    fixture_write(&fixture, RF_STATE_GUESTS "/ts1/settled.json", "{}", 0600);
    assert_int_equal(rf_login_turn(&fixture.model->guests[2]), RF_ASK_NOTHING);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(once_an_hour_and_later_after_a_miss),
        cmocka_unit_test(what_fails_twice_is_wrong_until_it_works),
        cmocka_unit_test(where_nothing_answers_the_login_is_no_news),
        cmocka_unit_test(who_has_no_login_is_not_asked),
    };
    return cmocka_run_group_tests_name("postinstall/login_look", tests, NULL, NULL);
}
