/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's side of revoked access. tests/lab/test_office.py runs the real hooks. */
#define RECIPES SHIPPED

#include "base/core/base64.h"
#include "postinstall/guest/account_hook.h"
#include "postinstall/health/condition.h"
#include "postinstall/model/description.h"
#include "postinstall/model/mail.h"
#include "postinstall/model/restored.h"
#include "postinstall/model/revocations.h"
#include "postinstall/office/mail.h"
#include "postinstall/office/profile_users.h"
#include "postinstall/operations/rollback.h"
#include "tests/unit/postinstall/agent.h"
#include "tests/unit/postinstall/fixture.h"

#define GUESTS                                                                                                         \
    "  - {name: dc1, recipe: active-directory, settings: {realm: AD.TEST.EXAMPLE, users: [{name: Anna}]}}\n"           \
    "  - {name: crm, recipe: tryton, directory: dc1, settings: {host: crm.test.example}}\n"                            \
    "  - {name: ts1, recipe: terminal-server, directory: dc1}\n"                                                       \
    "mail: {server: 'smtps://mail.test.example', user: office, from: office@test.example}\n"

struct office {
    struct fixture fixture;
    struct rf_node_guest *dc, *crm;
};

static int setup(void **state)
{
    struct office *office = *state = rf_alloc(sizeof(*office));
    fixture_open_with(&office->fixture, GUESTS, NULL, rf_runner_dry());
    fixture_write(&office->fixture, RF_STATE_GUESTS "/crm/settled.json", "{}", 0600);
    fixture_write(&office->fixture, RF_STATE_GUESTS "/dc1/generated.json", "[\"user.anna\", \"user.bernd\"]", 0600);
    office->dc = &office->fixture.model->guests[0];
    office->crm = &office->fixture.model->guests[1];
    return 0;
}

static int teardown(void **state)
{
    rf_autofree struct office *office = *state;
    fixture_close(&office->fixture);
    return 0;
}

struct hook {
    rf_agent agent;
    int status;
    const char *reply;
};

static int answer(rf_agent *agent, const char *json, unsigned seconds, char **ret_answer, rf_error **err)
{
    (void)seconds;
    (void)err;
    const struct hook *hook = (struct hook *)agent;
    rf_autofree char *out = rf_base64_encode(hook->reply, strlen(hook->reply));
    *ret_answer = strstr(json, "guest-exec-status")
                      ? rf_format(ENDED("%d", ", \"out-data\": \"%s\""), hook->status, out)
                      : rf_strdup(PID);
    return 0;
}

static int run_hook(const struct rf_node_guest *guest, int status, const char *reply)
{
    static const struct rf_agent_ops ops = {answer, NULL};
    struct hook hook = {{&ops}, status, reply};
    return rf_account_sync(guest, &hook.agent, 0, NULL);
}

static void by_admin(const struct office *office, const char *user, bool disabled)
{
    rf_autojson json_t *change = json_pack("{s:b,s:b}", "disabled", disabled, "by_profile", false);
    assert_int_equal(rf_revocations_set(office->dc, user, change, NULL), 0);
}

static void apply(struct office *office, const char *title)
{
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_profile_users_plan_add(office->fixture.model, plan);
    assert_int_equal(plan->count, 1);
    assert_non_null(strstr(plan->steps[0].title, title));
    assert_int_equal(plan->steps[0].ops->apply(&office->fixture.env, office->dc, NULL), 0);
    assert_false(rf_profile_users_changed(office->dc));
}

static void a_user_who_leaves_the_profile_is_disabled_until_the_return(void **state)
{
    struct office *office = *state;
    const rf_node_model *model = office->fixture.model;
    json_t *users = json_object_get(office->dc->settings, "users");
    apply(office, "dc1: disable bernd (no longer in the profile)");
    assert_true(rf_revocations_disabled(model, "bernd") && !rf_revocations_disabled(model, "anna"));
    json_array_append_new(users, json_pack("{s:s}", "name", "bernd"));
    apply(office, "enable bernd");
    assert_false(rf_revocations_disabled(model, "bernd"));
    by_admin(office, "bernd", true);
    json_array_remove(users, 1);
    apply(office, "disable bernd");
    json_array_append_new(users, json_pack("{s:s}", "name", "bernd"));
    apply(office, "keep bernd disabled");
    assert_true(rf_revocations_disabled(model, "bernd"));
}

static void restored_records_do_not_disable_an_enabled_user_again(void **state)
{
    struct office *office = *state;
    apply(office, "disable bernd");
    by_admin(office, "bernd", false);
    assert_false(rf_profile_users_changed(office->dc));
}

static void renamed(const struct office *office, const char *from, const char *to)
{
    rf_autojson json_t *change = json_pack("{s:s}", "id", from);
    assert_int_equal(rf_revocations_set(office->dc, from, change, NULL), 0);
    assert_int_equal(rf_revocations_set(office->dc, to, change, NULL), 0);
}

static bool is_disabled(const struct office *office, const char *key)
{
    rf_autojson json_t *entries = rf_revocations_of(office->dc, NULL);
    return json_is_true(json_object_get(json_object_get(entries, key), "disabled"));
}

static void a_renamed_user_is_disabled_if_the_profile_has_neither_name(void **state)
{
    struct office *office = *state;
    renamed(office, "bernd", "bert");
    apply(office, "disable bernd unless");
    assert_true(is_disabled(office, "bert"));
}

static void a_renamed_user_stays_enabled_if_the_profile_has_the_new_name(void **state)
{
    struct office *office = *state;
    renamed(office, "bernd", "anna");
    apply(office, "disable bernd unless");
    assert_false(is_disabled(office, "anna"));
}

static void deferred_work_keeps_a_guest_pending_without_an_alert(void **state)
{
    struct office *office = *state;
    by_admin(office, "anna", true);
    assert_int_equal(run_hook(office->crm, 0, "{\"deferred\": \"moving files\"}"), 0);
    rf_autofree char *failure = rf_revocations_failure(office->crm);
    assert_true(rf_revocations_pending(office->crm) && !failure);
}

static void a_change_for_the_controller_makes_no_member_pending(void **state)
{
    struct office *office = *state;
    assert_int_equal(run_hook(office->dc, 0, "{\"revocations\": {\"/set/1/mail\": {\"at\": 5, \"disabled\": false}}}"),
                     0);
    assert_true(rf_revocations_pending(office->dc) && !rf_revocations_pending(office->crm));
}

static bool has_problem(const struct rf_node_guest *guest, const char *key)
{
    rf_autojson json_t *condition = rf_guest_condition(guest, 0);
    rf_autofree char *text = json_dumps(condition, 0);
    return text && strstr(text, key);
}

static void a_guest_is_pending_until_its_hook_succeeds_and_again_after_a_rollback(void **state)
{
    struct office *office = *state;
    assert_false(rf_revocations_pending(office->crm));
    by_admin(office, "anna", true);
    assert_int_equal(run_hook(office->crm, 1, "{}"), -1);
    assert_int_equal(run_hook(office->crm, 0, "rubbish"), -1);
    assert_true(has_problem(office->crm, "guest/crm/accounts"));
    assert_int_equal(run_hook(office->crm, 0, "{}"), 0);
    assert_false(rf_revocations_pending(office->crm) || has_problem(office->crm, "guest/crm/accounts"));
    assert_int_equal(rf_guest_forget_changes(office->crm, NULL), 0);
    assert_true(rf_revocations_pending(office->crm) && rf_restored_pending(office->crm));
}

static void only_newer_entries_of_the_controller_are_adopted(void **state)
{
    static const char reply[] =
        "{\"revocations\": {\"anna\": {\"at\": 5, \"disabled\": false}, \"carl\": {\"at\": 5, \"disabled\": true}}}";
    struct office *office = *state;
    const rf_node_model *model = office->fixture.model;
    by_admin(office, "anna", true);
    assert_int_equal(run_hook(office->crm, 0, reply), 0);
    assert_false(rf_revocations_disabled(model, "carl"));
    assert_int_equal(run_hook(office->dc, 0, reply), 0);
    assert_true(rf_revocations_disabled(model, "carl") && rf_revocations_disabled(model, "anna"));
}

static void a_damaged_list_enables_nobody(void **state)
{
    struct office *office = *state;
    fixture_write(&office->fixture, RF_STATE_DIR "/ca/revocations.local", "{", 0600);
    assert_true(rf_revocations_disabled(office->fixture.model, "anna"));
    assert_int_equal(run_hook(office->crm, 0, "{}"), -1);
    assert_true(has_problem(office->crm, "revocations.local"));
}

static bool gets(const struct rf_node_guest *guest, const char *text)
{
    rf_autojson json_t *description = rf_description(guest);
    rf_autofree char *all = json_dumps(description, 0);
    return strstr(all, text);
}

static void the_mail_password_goes_only_to_its_server_and_to_guests_that_send(void **state)
{
    struct office *office = *state;
    const rf_node_model *model = office->fixture.model;
    assert_true(has_problem(office->crm, "mail login") && !gets(office->crm, "mail.test"));
    assert_int_equal(rf_mail_set_password(model, NULL, "the secret", NULL), 0);
    assert_true(gets(office->crm, "the secret") && gets(office->crm, "465") && gets(office->dc, "the secret"));
    assert_false(gets(&model->guests[2], "the secret"));
    *strstr(model->profile->mail.server, "mail") = 'f';
    assert_false(gets(office->crm, "the secret"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_user_who_leaves_the_profile_is_disabled_until_the_return),
        TEST(restored_records_do_not_disable_an_enabled_user_again),
        TEST(a_guest_is_pending_until_its_hook_succeeds_and_again_after_a_rollback),
        TEST(only_newer_entries_of_the_controller_are_adopted),
        TEST(a_renamed_user_is_disabled_if_the_profile_has_neither_name),
        TEST(a_renamed_user_stays_enabled_if_the_profile_has_the_new_name),
        TEST(deferred_work_keeps_a_guest_pending_without_an_alert),
        TEST(a_change_for_the_controller_makes_no_member_pending),
        TEST(a_damaged_list_enables_nobody),
        TEST(the_mail_password_goes_only_to_its_server_and_to_guests_that_send),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
