/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The live system's decision. Those on a node and a workstation are in tests/cli/test_profile_input.py. */
#include "base/core/file.h"
#include "base/core/paths.h"
#include "installer/run/inputs.h"
#include "tests/unit/raid/loop.h"

#include <sched.h>
#include <sys/mount.h>

static bool accepts(const char *node_id)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autofree char *text =
        rf_format("richtfest: 1\nstorage: {level: single}\nrequires: {storage: 8.000 GB}\nnode: {id: %s, hostname: "
                  "n1.a.example, admins: [{name: jiku, ssh_keys: [ssh-ed25519 " RF_EXAMPLE_KEY "]}]}\n",
                  node_id);
    rf_autoprofile rf_profile *profile = rf_check_profile("p.yaml", text, strlen(text), &problems);
    assert_true(profile ? profile->requires.storage == 8000000000
                        : strstr(problems.items[0].text, "two readings") != 0);
    return profile != NULL;
}

static void a_reinstallation_keeps_deprecated_values(void **state)
{
    FIXTURE(self, "512");
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount("none", "/run", "tmpfs", 0, NULL) < 0 || mount("none", "/var/lib", "tmpfs", 0, NULL) < 0) {
        print_message("skipped: no mount namespace\n");
        skip();
    }
    assert_int_equal(rf_make_dirs(RF_MEDIUM_DIR, 0755, NULL), 0);
    assert_false(accepts(self.node));
    free(replan(&self));
    assert_int_equal(apply(&self, NULL), 0);
    assert_true(accepts(self.node));
    assert_false(accepts("another-node"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_reinstallation_keeps_deprecated_values)};
    return cmocka_run_group_tests_name("installer/deprecated", tests, NULL, NULL);
}
