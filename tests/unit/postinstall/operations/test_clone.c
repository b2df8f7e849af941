/* SPDX-License-Identifier: GPL-3.0-or-later */
#define RECIPES "postinstall/recipes" /* for the recipe `custom` */
#include "base/core/paths.h"
#include "postinstall/operations/clone.h"
#include "tests/unit/postinstall/fixture.h"

static const char guests[] = "  - {name: old, recipe: custom}\n"
                             "  - {name: new, recipe: custom}\n"
                             "  - {name: two, recipe: custom, data_disks: [10 GB]}\n"
                             "  - {name: own, recipe: debian}\n";

static struct fixture fixture;

static int setup(void **state)
{
    (void)state;
    fixture_open_with(&fixture, guests, NULL, rf_runner_dry());
    fixture_write(&fixture, RF_STATE_GUESTS "/old/settled.json", "{}", 0600);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fixture_close(&fixture);
    return 0;
}

static const struct rf_node_guest *guest(const char *name)
{
    return rf_node_guest_named(fixture.model, name);
}

static void only_a_blank_guest_of_the_same_kind_becomes_a_copy(void **state)
{
    (void)state;
    static const char *const refused[][3] = {{"own", "new", "use --trial"},
                                             {"new", "old", "old already has a disk"},
                                             {"old", "two", "data disks of old"},
                                             {"old", "own", "give own the recipe `custom`"}};
    assert_int_equal(rf_clone_check(guest("old"), guest("new"), NULL), 0);
    for (size_t i = 0; i < RF_COUNT(refused); i++) {
        rf_error *error = NULL;
        assert_int_equal(rf_clone_import(fixture.runner, guest(refused[i][0]), guest(refused[i][1]), &error), -1);
        assert_error_has(error, refused[i][2]);
    }
}

static void one_clone_runs_at_a_time_in_an_empty_directory(void **state)
{
    (void)state;
    rf_autolock struct rf_lock first = {0}, second = {0};
    rf_autofree char *directory = rf_format("%s" RF_CLONE_DIR, fixture.root);
    rf_error *unsettled = NULL, *busy = NULL;
    fixture_write(&fixture, RF_CLONE_DIR "/killed.qcow2", "x", 0600);
    assert_int_equal(rf_clone_begin(guest("new"), &first, &unsettled), -1);
    assert_error(unsettled, "new has no system to copy yet");
    assert_int_equal(rf_clone_begin(guest("old"), &first, NULL), 0);
    assert_null(fixture_read(&fixture, RF_CLONE_DIR "/killed.qcow2"));

    fixture_write(&fixture, RF_CLONE_DIR "/old.qcow2", "x", 0600);
    assert_int_equal(rf_clone_begin(guest("old"), &second, &busy), -1);
    assert_error_has(busy, "another clone is being made");
    rf_autofree char *exported = fixture_read(&fixture, RF_CLONE_DIR "/old.qcow2");
    assert_non_null(exported);
    assert_int_equal(rf_clone_end(fixture.model, NULL), 0);
    assert_false(rf_exists(directory));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_a_blank_guest_of_the_same_kind_becomes_a_copy, setup, teardown),
        cmocka_unit_test_setup_teardown(one_clone_runs_at_a_time_in_an_empty_directory, setup, teardown),
    };
    return cmocka_run_group_tests_name("postinstall/operations/clone", tests, NULL, NULL);
}
