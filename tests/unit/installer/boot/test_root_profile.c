/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A root that can't read the node's profile, or lacks a recipe of its own, must not be booted: its guests would stay off. */
#include "installer/boot/root_profile.h"
#include "tests/unit/installer/deploy.h"

#define RECIPES "/usr/share/richtfest/recipes/"
#define OLD "target/system/roots/1"
#define NEW "target/system/roots/2.new"

static void beside(struct deployed *self)
{
    deployed_put(self, OLD RECIPES "debian/recipe.yaml", "old");
    deployed_put(self, OLD RECIPES "till/recipe.yaml", "their own");
    deployed_put(self, NEW RECIPES "debian/recipe.yaml", "new");
    rf_deploy_make_beside(self->deploy, 2, 1);
}

/* Only what the new root lacks; then its own program is asked, with its own recipes. */
static void a_recipe_of_ones_own_comes_along(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    beside(&self);
    assert_int_equal(deployed_apply(&self, &rf_step_profile, NULL), 0);
    rf_autofree char *old = rf_format("%s/" OLD RECIPES, self.top), *new = rf_format("%s/" NEW, self.top);
    rf_autofree char *wanted = rf_format("cp --archive --no-target-directory %s"
                                         "till %s" RECIPES ".till.new\n"
                                         "mv --no-target-directory %s" RECIPES ".till.new %s" RECIPES "till\n"
                                         "chroot %s /usr/bin/richtfest check - <…\n",
                                         old, new, new, new, new);
    assert_string_equal(rf_runner_dry_text(self.runner), wanted);
}

static void a_root_that_was_complete_before_is_asked_too(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    deployed_put(&self, "target/system/roots/2/etc/os-release", "x");
    rf_deploy_make_beside(self.deploy, 2, 1);
    assert_int_equal(deployed_apply(&self, &rf_step_profile, NULL), 0);
    assert_non_null(strstr(rf_runner_dry_text(self.runner), "/system/roots/2 /usr/bin/richtfest check -"));
}

/* `kept` is what the node keeps by now, or NULL; `named` is whose problems the words are. */
static void assert_refused(const char *kept, const char *named)
{
    rf_autofree char *top = unit_directory(), *answers = rf_format("%s/answers", top);
    RF_CLEANUP(deployed_close) struct deployed self;
    deployed_open(&self, NULL);
    if (kept)
        deployed_put(&self, "target/system/state/profile.yaml", kept);
    rf_deploy_make_beside(self.deploy, 2, 1);
    rf_autofree char *line =
        rf_format("{\"argv\": [\"chroot\", \"%s/system/roots/2\", \"/usr/bin/richtfest\", \"check\", \"-\"], "
                  "\"status\": 1, \"out\": \"\", \"err\": \"<stdin>:9:3: error: guests[0].recipe: unknown\\n\"}\n",
                  self.target);
    assert_int_equal(rf_write_file(answers, line, strlen(line), 0600, NULL), 0);
    self.runner = rf_runner_replay(answers, NULL);
    rf_error *error = NULL;
    assert_int_equal(deployed_apply(&self, &rf_step_profile, &error), -1);
    assert_int_equal(rf_error_code(error), RF_BAD_PROFILE);
    rf_autofree char *words = rf_format("boot environment 2 will not be booted: the Richtfest version in that boot "
                                        "environment rejects this node's profile (%s):\n"
                                        "<stdin>:9:3: error: guests[0].recipe: unknown",
                                        named);
    assert_error_has(error, words);
    rf_remove_tree(top, NULL);
}

/* The words of a program that refuses, and what became of the root. */
static void a_root_that_refuses_the_profile_is_not_booted(void **state)
{
    (void)state;
    assert_refused(NULL, "profiles/musterkunde.yaml");
}

/* A person may have applied another one while the root was unpacked. */
static void the_profile_that_the_next_boot_reads_is_asked_about(void **state)
{
    (void)state;
    assert_refused("richtfest: 1\nnode: {id: musterkunde-n1}\n", "/var/lib/richtfest/profile.yaml");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_recipe_of_ones_own_comes_along),
        cmocka_unit_test(a_root_that_was_complete_before_is_asked_too),
        cmocka_unit_test(a_root_that_refuses_the_profile_is_not_booted),
        cmocka_unit_test(the_profile_that_the_next_boot_reads_is_asked_about),
    };
    return cmocka_run_group_tests_name("installer/root_profile", tests, NULL, NULL);
}
