/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "base/core/private.h"
#include "tests/unit/unit.h"

#include <unistd.h>

static void only_a_link_that_leads_nowhere_is_locked(void **state)
{
    (void)state;
    rf_autofree char *root = unit_directory(), *above = rf_format("%s" RF_STATE_DIR, root),
                     *guests = rf_format("%s" RF_STATE_GUESTS, root),
                     *behind = rf_format("%s" RF_STATE_PRIVATE "/guests", root);
    rf_error *error = NULL;
    assert_false(rf_private_locked(root)); /* no node */
    assert_int_equal(rf_make_dirs(guests, 0700, NULL), 0);
    assert_false(rf_private_locked(root)); /* one that is not encrypted, or was by an earlier version */
    assert_int_equal(rmdir(guests), 0);
    assert_int_equal(symlink("private/guests", guests), 0);
    assert_true(rf_private_locked(root));
    assert_int_equal(rf_private_there(root, &error), -1);
    assert_int_equal(rf_error_code(error), RF_FAILED);
    assert_error_has(error, "nothing is mounted at /var/lib/richtfest/private, so nothing was created there");
    assert_int_equal(rf_make_dirs(behind, 0700, NULL), 0);
    assert_false(rf_private_locked(root));
    assert_int_equal(rf_private_there(root, NULL), 0);
    rf_remove_tree(root, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_link_that_leads_nowhere_is_locked)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
