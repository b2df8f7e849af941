/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/kvm.h"
#include "installer/engine/on_node.h"
#include "postinstall/health/guest_exec.h"
#include "tests/unit/postinstall/fixture.h"

static void a_command_waits_longer_for_an_emulated_guest(void **state)
{
    (void)state;
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = fixture_profile("  []\n");
    rf_autonodemodel rf_node_model *model = rf_on_node_model(profile, &problems);
    rf_autofree char *no_kvm = rf_kvm_problem("");
    assert_non_null(model);
    assert_int_equal(rf_guest_answer_seconds(&(struct rf_node_guest){.node = model}, 60),
                     no_kvm || rf_cpu_emulated() ? 240 : 60);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_command_waits_longer_for_an_emulated_guest)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
