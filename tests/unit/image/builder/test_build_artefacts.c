/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a build does with artefacts that are there, and without those that are not. */
#include "image/builder/artefact_shelf.h"
#include "tests/unit/image/played_build.h"

/* A manifest with one artefact that recipe `ad` wants; `sha256` is its pin. */
static void want_artefact(struct fixture *self, const char *sha256)
{
    rf_autofree char *manifest =
        rf_format("manifest: 1\nartefacts:\n  cloud: {title: a, version: '1', licence: a, sha256: %s, format: tar.gz, "
                  "url: 'http://127.0.0.1:1/cloud.tar.gz'}\n",
                  sha256);
    put(self->source, "image/data/artefacts.yaml", manifest, strlen(manifest));
    static const char recipe[] = "image:\n  file: ad.qcow2\nartefacts: [cloud]\n";
    put(self->source, "postinstall/recipes/ad/recipe.yaml", recipe, sizeof(recipe) - 1);
}

static char *manifest_of(const struct fixture *self)
{
    rf_autofree char *path = rf_format("%s.json", self->output);
    char *text = NULL;
    assert_int_equal(rf_read_file(path, 1 << 20, &text, NULL, NULL), 0);
    return text;
}

static void a_missing_artefact_spoils_nothing(void **state)
{
    FIXTURE(self);
    char sha256[RF_SHA256_HEX];
    rf_sha256("cloud", 5, sha256);
    want_artefact(&self, sha256);
    remade(&self, "node-root initrd build-root guest-packages guest-base program squashfs guest-image/ad manifest");
    rf_autofree char *without = manifest_of(&self);
    assert_non_null(strstr(without, "\"state\": \"waiting\""));
    assert_null(strstr(self.fake.text, "bsdtar"));
    put(self.fake.top, "artefacts/cloud-1.tar.gz", "cloud", 5); /* a person brings it */
    remade(&self, "guest-image/ad manifest");
    rf_autofree char *with = manifest_of(&self);
    assert_non_null(strstr(with, "\"state\": \"included\""));
    assert_non_null(strstr(self.fake.text, "bsdtar --extract"));
    remade(&self, "");
}

/* Pruning removes every cached piece whose key the build does not know. */
static void building_another_recipe_keeps_an_image_that_lacks_its_artefact(void **state)
{
    FIXTURE(self);
    want_artefact(&self, "unknown");
    static const char other[] = "image:\n  file: crm.qcow2\n";
    put(self.source, "postinstall/recipes/crm/recipe.yaml", other, sizeof(other) - 1);
    struct rf_image_options options = options_of(&self);
    assert_int_equal(build_all(&self, &options, NULL, NULL, NULL), 0);
    options.recipe = "crm";
    rf_autobuild rf_build *build = NULL;
    assert_int_equal(new_build(&self, &options, &build, NULL), 0);
    assert_int_equal(build->recipes_count, 2);
    for (size_t i = 0; i < build->pieces_count; i++)
        assert_true(!build->pieces[i].recipe || rf_piece_done(&build->pieces[i].cached));
}

static void an_unpinned_artefact_waits(void **state)
{
    FIXTURE(self);
    want_artefact(&self, "unknown");
    put(self.fake.top, "artefacts/cloud-1.tar.gz", "cloud", 5);
    const struct rf_image_options options = options_of(&self);
    rf_autobuild rf_build *build = NULL;
    assert_int_equal(new_build(&self, &options, &build, NULL), 0);
    assert_non_null(strstr(build->waiting[0], "--pin cloud"));
}

static void an_unknown_artefact_is_said(void **state)
{
    FIXTURE(self);
    want_artefact(&self, "unknown");
    static const char recipe[] = "image:\n  file: ad.qcow2\nartefacts: [clod]\n";
    put(self.source, "postinstall/recipes/ad/recipe.yaml", recipe, sizeof(recipe) - 1);
    const struct rf_image_options options = options_of(&self);
    rf_build *build = NULL;
    rf_error *error = NULL;
    assert_int_equal(new_build(&self, &options, &build, &error), -1);
    assert_error_has(error, "error: ad: there is no artefact 'clod' in ");
}

/* What `artefact fetch` brought was not where `make iso` looks. */
static void the_cache_is_that_of_make_iso(void **state)
{
    FIXTURE(self);
    struct rf_image_options options = options_of(&self);
    options.cache = NULL;
    rf_autoshelf rf_artefact_shelf *shelf = NULL;
    assert_int_equal(rf_artefact_shelf_open(&options, true, &shelf, NULL), 0);
    rf_autofree char *cache = rf_format("%s/build/cache", self.source);
    assert_string_equal(rf_artefact_shelf_store(shelf)->cache, cache);
    assert_true(rf_exists(cache));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_missing_artefact_spoils_nothing),
        cmocka_unit_test(building_another_recipe_keeps_an_image_that_lacks_its_artefact),
        cmocka_unit_test(an_unpinned_artefact_waits),
        cmocka_unit_test(an_unknown_artefact_is_said),
        cmocka_unit_test(the_cache_is_that_of_make_iso),
    };
    return cmocka_run_group_tests_name("image/build_artefacts", tests, NULL, NULL);
}
