/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Programs of a recipe that were mended reach guests that were made before. */
#include "base/core/paths.h"
#include "postinstall/guest/configure.h"
#include "postinstall/guest/programs.h"
#include "postinstall/plan_guest.h"
#include "postinstall/secrets/ca.h"
#include "postinstall/secrets/secret.h"
#include "tests/unit/postinstall/agent.h"
#include "tests/unit/postinstall/fixture.h"

#define SHARED RF_GUEST_PROGRAMS_DIR "/"
#define BRINGS "\"/usr/bin/python3\",\"-c\",\"# brings them\""
#define CONFIGURE "\"/usr/lib/richtfest/configure\""
#define WORKS PID, ENDED("0", "")
#define FAILS PID, ENDED("2", "")

/* dc1, made by a node that has these programs. */
static struct rf_node_guest *open_made(struct fixture *fixture)
{
    fixture_open_with(fixture, fixture_company, NULL, rf_runner_dry());
    struct rf_node_guest *guest = &fixture->model->guests[0];
    fixture_write(fixture, SHARED "guest-programs", "# brings them", 0755);
    fixture_write(fixture, SHARED "guest.py", "one", 0644);
    fixture_write(fixture, "/recipe/files/usr/lib/richtfest/enrol", "two", 0775);
    free(guest->recipe->directory);
    guest->recipe->directory = rf_format("%s/recipe", fixture->root);
    assert_int_equal(rf_step_ca.apply(&fixture->env, fixture->model, NULL), 0);
    assert_int_equal(rf_step_secret.apply(&fixture->env, guest, NULL), 0);
    assert_int_equal(rf_configure_seeded(guest, NULL), 0);
    assert_int_equal(rf_configure_settled(guest, NULL), 0);
    assert_int_equal(rf_secret_remove(guest, NULL), 0);
    fixture_write(fixture, RF_STATE_GUESTS "/dc1/settled.json", "{}\n", 0600);
    return guest;
}

static void changed_ones_are_brought_once_and_before_the_guest_is_told(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_made(&fixture);
    assert_int_equal(rf_step_guest_configure.probe(&fixture.env, guest, NULL), RF_PROBE_DONE);
    assert_false(rf_configure_owed(guest));
    fixture_write(&fixture, "/recipe/files/usr/lib/richtfest/enrol", "mended", 0755);
    assert_int_equal(rf_step_guest_configure.probe(&fixture.env, guest, NULL), RF_PROBE_TODO);
    assert_true(rf_configure_owed(guest)); /* the recipe's new probes ask the new programs */
    struct fake_agent fake = FAKE(PID, ENDED("0", ""), PID, ENDED("0", ""), PID, ENDED("0", ""));
    assert_int_equal(rf_configure_run(&fixture.env, guest, &fake.agent, NULL), 0);
    const char *brought = strstr(fake.asked, "# brings them\"]"), *told = strstr(fake.asked, CONFIGURE),
               *kept = strstr(fake.asked, BRINGS ",\"keep\"]");
    assert_true(brought && told && kept && brought < told && told < kept);
    assert_non_null(strstr(brought, "\"input-data\":\"ZUp")); /* zlib's header, in Base64 twice */
    assert_int_equal(rf_step_guest_configure.probe(&fixture.env, guest, NULL), RF_PROBE_DONE);
    assert_false(rf_configure_owed(guest));
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

/* By a program that did not write down which it had. */
static void a_guest_of_before_gets_them(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_made(&fixture);
    rf_autofree char *path = rf_node_path(guest->node, RF_STATE_GUESTS "/%s/%s", guest->asked->name, "configured.json");
    rf_autojson json_t *known = rf_json_load(path, 4096, NULL);
    json_object_del(known, "programs");
    rf_autofree char *text = rf_json_text(known);
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/configured.json", text, 0600);
    assert_int_equal(rf_step_guest_configure.probe(&fixture.env, guest, NULL), RF_PROBE_TODO);
    fixture_close(&fixture);
}

static void what_fails_is_brought_again(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_made(&fixture);
    rf_error *error = NULL;
    fixture_write(&fixture, SHARED "guest.py", "newer", 0644);
    guest->recipe->health_seconds = 0;
    struct fake_agent fake = FAKE(FAILS);
    assert_int_equal(rf_configure_run(&fixture.env, guest, &fake.agent, &error), -1);
    assert_error_has(error, "cannot reconfigure dc1: cannot install the programs of recipe 'active-directory'");
    assert_int_equal(rf_step_guest_configure.probe(&fixture.env, guest, NULL), RF_PROBE_TODO);
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

/* The newer ones fail in the guest, the former ones do not; *ret_error says what the run says. */
static void fail_by_newer(struct fixture *fixture, const struct rf_node_guest *guest, rf_error **ret_error)
{
    struct fake_agent fake = FAKE(WORKS, FAILS, WORKS, WORKS);
    assert_int_equal(rf_configure_run(&fixture->env, guest, &fake.agent, ret_error), -1);
    const char *failed = strstr(fake.asked, CONFIGURE), *back = strstr(fake.asked, BRINGS ",\"back\"]");
    assert_true(failed && back && failed < back && strstr(back, CONFIGURE));
    rf_agent_free(&fake.agent);
}

/* A package that an older guest lacks: no setting and no certificate reached it any more, whatever was done on the node. */
static void what_has_changed_is_told_by_the_former_ones(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_made(&fixture);
    rf_error *first = NULL, *last = NULL;
    fixture_write(&fixture, SHARED "guest.py", "newer", 0644);
    fail_by_newer(&fixture, guest, &first);
    assert_error_has(first, "the next run retries the new programs");
    assert_int_equal(rf_step_guest_configure.probe(&fixture.env, guest, NULL), RF_PROBE_TODO);
    json_array_append_new(json_object_get(guest->settings, "groups"), json_string("einkauf"));
    fail_by_newer(&fixture, guest, NULL);
    fail_by_newer(&fixture, guest, &last);
    assert_error_has(last, "(/usr/lib/richtfest/configure in the guest: status 2 (retrying will not help)); the new "
                           "programs are not retried: fix the cause in the guest, then run 'sudo rm ");
    assert_int_equal(rf_step_guest_configure.probe(&fixture.env, guest, NULL), RF_PROBE_DONE);
    assert_false(rf_configure_owed(guest));
    json_array_append_new(json_object_get(guest->settings, "groups"), json_string("lager"));
    assert_int_equal(rf_step_guest_configure.probe(&fixture.env, guest, NULL), RF_PROBE_TODO);
    assert_true(rf_configure_owed(guest)); /* probes that its programs can't answer must not keep it from that */
    struct fake_agent fake = FAKE(WORKS);
    assert_int_equal(rf_configure_run(&fixture.env, guest, &fake.agent, NULL), 0);
    assert_null(strstr(fake.asked, BRINGS));
    assert_int_equal(rf_step_guest_configure.probe(&fixture.env, guest, NULL), RF_PROBE_DONE);
    fixture_write(&fixture, SHARED "guest.py", "newest", 0644);
    assert_int_equal(rf_step_guest_configure.probe(&fixture.env, guest, NULL), RF_PROBE_TODO);
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

/* `richtfest plan` says what the next run does. */
static void a_plan_does_not_count_refused_ones_as_something_to_do(void **state)
{
    (void)state;
    struct fixture fixture;
    char description[RF_SHA256_HEX], programs[RF_SHA256_HEX];
    const struct rf_node_guest *guest = open_made(&fixture);
    rf_configure_digest(guest, description);
    rf_programs_digest(guest, programs);
    for (int refused = 0; refused < 2; refused++) {
        rf_autojson json_t *facts =
            json_pack("{s:{s:{s:b,s:s,s:s,s:s}}}", "guests", "dc1", "settled", 1, "configured", description, "programs",
                      "former", "refused", refused ? programs : "others");
        rf_autoplan rf_plan *plan = rf_plan_new();
        rf_guest_plan_add(guest, facts, plan);
        const struct rf_step *step = plan->steps;
        while (strcmp(step->id, "configure/dc1") != 0)
            assert_true(++step < plan->steps + plan->count);
        assert_int_equal(step->done, refused);
    }
    fixture_close(&fixture);
}

/* The directory does not answer, say: the newer programs are not to blame. */
static void where_the_former_ones_fail_too_nothing_is_held_against_the_newer(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_made(&fixture);
    rf_error *error = NULL;
    fixture_write(&fixture, SHARED "guest.py", "newer", 0644);
    struct fake_agent fake = FAKE(WORKS, FAILS, WORKS, FAILS);
    assert_int_equal(rf_configure_run(&fixture.env, guest, &fake.agent, &error), -1);
    assert_error_has(
        error,
        "; the retry with the previous programs also failed: /usr/lib/richtfest/configure in the guest: status 2");
    rf_autofree char *refused = fixture_read(&fixture, RF_STATE_GUESTS "/dc1/refused.json");
    assert_null(refused);
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

/* Cut off with newer programs on trial, the node boots its former root, whose programs the guest had before. */
static void after_a_kill_nobody_takes_it_for_having_its_former_ones(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_made(&fixture);
    fixture_write(&fixture, SHARED "guest.py", "newer", 0644);
    guest->recipe->health_seconds = 0;
    struct fake_agent fake = FAKE(WORKS, "");
    assert_int_equal(rf_configure_run(&fixture.env, guest, &fake.agent, NULL), -1);
    fixture_write(&fixture, SHARED "guest.py", "one", 0644);
    assert_int_equal(rf_step_guest_configure.probe(&fixture.env, guest, NULL), RF_PROBE_TODO);
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

/* A plan that is made on an admin's own machine. */
static void where_there_are_none_nobody_can_say_that_they_are_old(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_made(&fixture);
    char digest[RF_SHA256_HEX];
    rf_programs_digest(guest, digest);
    assert_int_equal(strlen(digest), RF_SHA256_HEX - 1);
    rf_autofree char *shared = rf_format("%s" SHARED, fixture.root);
    assert_int_equal(rf_remove_tree(shared, NULL), 0);
    rf_programs_digest(guest, digest);
    assert_string_equal(digest, "");
    assert_true(rf_configure_programs(guest, NULL));
    struct fake_agent fake = FAKE("");
    assert_int_equal(rf_programs_bring(&fixture.env, guest, &fake.agent, 1, NULL), 0);
    assert_null(fake.asked);
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changed_ones_are_brought_once_and_before_the_guest_is_told),
        cmocka_unit_test(a_guest_of_before_gets_them),
        cmocka_unit_test(what_fails_is_brought_again),
        cmocka_unit_test(what_has_changed_is_told_by_the_former_ones),
        cmocka_unit_test(a_plan_does_not_count_refused_ones_as_something_to_do),
        cmocka_unit_test(where_the_former_ones_fail_too_nothing_is_held_against_the_newer),
        cmocka_unit_test(after_a_kill_nobody_takes_it_for_having_its_former_ones),
        cmocka_unit_test(where_there_are_none_nobody_can_say_that_they_are_old),
    };
    return cmocka_run_group_tests_name("postinstall/programs", tests, NULL, NULL);
}
