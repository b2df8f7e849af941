/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/catalog/user_data.h"
#include "postinstall/guest/seed.h"
#include "postinstall/secrets/ca.h"
#include "postinstall/secrets/secret.h"
#include "tests/unit/postinstall/fixture.h"

#define OWN "## template: jinja\n#cloud-config\nown: {{ ds.meta_data.richtfest.name }}\n"

static bool seed_contains(struct fixture *fixture, const char *text)
{
    rf_autofree char *path = rf_format("%s/seed.iso", fixture->root), *image = NULL;
    size_t size = 0;
    assert_int_equal(rf_seed_write(&fixture->model->guests[0], path, NULL), 0);
    assert_int_equal(rf_read_file(path, 1 << 20, &image, &size, NULL), 0);
    return memmem(image, size, text, strlen(text)) != NULL;
}

static void the_seed_gets_the_default_unless_the_recipe_overrides_it(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    assert_int_equal(rf_step_ca.apply(&fixture.env, fixture.model, NULL), 0);
    assert_int_equal(rf_step_secret.apply(&fixture.env, guest, NULL), 0);
    free(guest->recipe->directory);
    guest->recipe->directory = rf_format("%s/elsewhere", fixture.root);
    rf_autofree char *standard = NULL;
    assert_int_equal(rf_read_file(SHIPPED "/../catalog/user-data.j2", RF_RECIPE_MAX, &standard, NULL, NULL), 0);

    rf_autofree char *text = rf_recipe_user_data(guest->recipe, NULL);
    assert_string_equal(text, standard);
    assert_true(seed_contains(&fixture, standard));

    fixture_write(&fixture, "/elsewhere/user-data.j2", OWN, 0644);
    assert_true(seed_contains(&fixture, OWN));
    assert_false(seed_contains(&fixture, standard));
    fixture_close(&fixture);
}

static void an_unreadable_override_is_an_error(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    fixture_open(&fixture, NULL, rf_runner_dry());
    fixture_write(&fixture, "/user-data.j2/file", "", 0644);
    assert_null(rf_recipe_user_data(&(rf_recipe){.directory = fixture.root}, &error));
    assert_error_has(error, "/user-data.j2");
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_seed_gets_the_default_unless_the_recipe_overrides_it),
        cmocka_unit_test(an_unreadable_override_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
