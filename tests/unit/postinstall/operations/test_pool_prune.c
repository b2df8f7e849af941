/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "postinstall/model/location.h"
#include "postinstall/operations/pool_prune.h"
#include "tests/unit/postinstall/fixture.h"

static struct fixture fixture;
static struct rf_pool pool = {.name = (char *)"fast"};
static char *orphan;
static json_t *pruned, *kept;

static int setup(void **state)
{
    (void)state;
    fixture_open(&fixture, NULL, rf_runner_dry());
    fixture.profile->storage.pools = &pool;
    fixture.profile->storage.pools_count = 1;
    fixture_write(&fixture, "/gone.qcow2", "x", 0600);
    orphan = rf_format("%s/gone.qcow2", fixture.root);
    pruned = json_array();
    kept = json_array();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fixture.profile->storage.pools = NULL;
    fixture.profile->storage.pools_count = 0;
    fixture_close(&fixture);
    free(orphan);
    json_decref(pruned);
    json_decref(kept);
    return 0;
}

static json_t *find_orphans(const char *name, rf_error **err)
{
    (void)err;
    assert_string_equal(name, "fast");
    return json_pack("[s]", orphan);
}

static int prune(bool confirmed, rf_error **err)
{
    const struct rf_pool_prune request = {"fast", confirmed, find_orphans, false};
    json_array_clear(pruned);
    return rf_pool_prune(fixture.runner, fixture.model, &request, pruned, kept, err);
}

static void an_orphan_is_deleted_only_if_that_is_confirmed(void **state)
{
    (void)state;
    assert_int_equal(prune(false, NULL), 0);
    assert_true(rf_json_contains(pruned, orphan) && rf_exists(orphan));
    assert_int_equal(prune(true, NULL), 0);
    assert_true(rf_json_contains(pruned, orphan) && !rf_exists(orphan));
    assert_int_equal(json_array_size(kept), 0);
}

static void nothing_is_deleted_while_a_guest_lacks_a_disk(void **state)
{
    (void)state;
    rf_error *error = NULL;
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/settled.json", "{}", 0600);
    assert_int_equal(rf_location_set(fixture.root, "dc1", 0, "fast", NULL), 0);
    assert_int_equal(prune(true, &error), -1);
    assert_error_has(error, "nothing is deleted while a guest of this pool lacks a disk");
    assert_true(rf_json_contains(kept, orphan) && rf_exists(orphan));
    assert_int_equal(json_array_size(pruned), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_orphan_is_deleted_only_if_that_is_confirmed, setup, teardown),
        cmocka_unit_test_setup_teardown(nothing_is_deleted_while_a_guest_lacks_a_disk, setup, teardown),
    };
    return cmocka_run_group_tests_name("postinstall/operations/pool_prune", tests, NULL, NULL);
}
