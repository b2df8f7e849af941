/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/early_start.h"
#include "tests/unit/postinstall/domains.h"

static void one_core_stays_free_for_the_controller(void **state)
{
    (void)state;
    assert_false(rf_boot_slot_take(1));
    assert_true(rf_boot_slot_take(3));
    assert_true(rf_boot_slot_take(3));
    assert_false(rf_boot_slot_take(3));
    rf_boot_slot_release();
    assert_true(rf_boot_slot_take(3));
    rf_boot_slot_release();
    rf_boot_slot_release();
}

static void a_stopped_controller_blocks_no_member_and_leaks_no_slot(void **state)
{
    (void)state;
    DEFINED(fixture, fixture_guests);
    struct rf_node_guest member = fixture.model->guests[0], controller = member;
    typeof(*member.asked) absent = {.name = "absent"};
    controller.asked = &absent;
    member.directory = &controller;
    assert_int_equal(rf_step_start_early.probe(&fixture.env, &member, NULL), RF_PROBE_TODO);
    assert_int_equal(rf_step_start_early.apply(&fixture.env, &member, NULL), 0);
    assert_int_equal(rf_step_start_early.probe(&fixture.env, &member, NULL), RF_PROBE_DONE);
    assert_true(rf_boot_slot_take(2));
    rf_boot_slot_release();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_core_stays_free_for_the_controller),
        cmocka_unit_test(a_stopped_controller_blocks_no_member_and_leaks_no_slot),
    };
    return cmocka_run_group_tests_name("guest/early_start", tests, NULL, NULL);
}
