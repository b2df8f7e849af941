/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/claim.h"
#include "postinstall/model/location.h"
#include "postinstall/operations/pool_connect.h"
#include "postinstall/operations/pool_forget.h"
#include "tests/unit/postinstall/fixture.h"

static struct fixture fixture;
static json_t *affected;
static int forgotten;

/* The real one unmounts on this machine. */
int rf_pool_forget(const char *name, rf_error **err)
{
    (void)err;
    assert_string_equal(name, "lost");
    forgotten++;
    return 0;
}

static int setup(void **state)
{
    (void)state;
    fixture_open(&fixture, NULL, rf_runner_dry());
    affected = json_array();
    forgotten = 0;
    return rf_location_set(fixture.root, "dc1", 0, "lost", NULL);
}

static int teardown(void **state)
{
    (void)state;
    json_decref(affected);
    fixture_close(&fixture);
    return 0;
}

static void assert_refused(const char *pool, bool confirmed, const char *reason)
{
    rf_error *error = NULL;
    assert_int_equal(rf_pool_give_up(fixture.model, pool, confirmed, affected, &error), -1);
    assert_error_has(error, reason);
    rf_autofree char *location = rf_location_of(fixture.root, "dc1", 0);
    assert_string_equal(location, "lost");
    assert_int_equal(forgotten + json_array_size(affected), 0);
}

static void a_disk_is_given_up_only_if_that_is_confirmed(void **state)
{
    (void)state;
    assert_refused("other", true, "this node has no pool 'other'");
    assert_refused("lost", false, "dc1 has a disk in pool lost; add --yes");
    assert_int_equal(rf_pool_give_up(fixture.model, "lost", true, affected, NULL), 0);
    rf_autofree char *location = rf_location_of(fixture.root, "dc1", 0);
    assert_string_equal(location, "main");
    assert_true(forgotten == 1 && rf_json_contains(affected, "dc1"));
}

static void the_move_of_any_guest_prevents_it(void **state)
{
    (void)state;
    rf_autolock struct rf_lock claim = {0};
    assert_int_equal(rf_guest_claim(fixture.model, "dc2", RF_OP_MOVE, &claim, NULL), 0);
    assert_refused("lost", true, "may be writing to this pool");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_disk_is_given_up_only_if_that_is_confirmed, setup, teardown),
        cmocka_unit_test_setup_teardown(the_move_of_any_guest_prevents_it, setup, teardown),
    };
    return cmocka_run_group_tests_name("postinstall/operations/pool_forget", tests, NULL, NULL);
}
