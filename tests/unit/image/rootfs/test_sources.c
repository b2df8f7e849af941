/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which archives a build requires, and which ones the finished systems get. */
#include "image/rootfs/sources.h"
#include "tests/unit/image/played_build.h"

static void an_unreachable_security_archive_fails_and_is_not_cached(void **state)
{
    FIXTURE(self);
    const struct rf_image_options options = options_of(&self);
    rf_autobuild rf_build *build = NULL;
    rf_error *error = NULL;
    self.fake.failing = (char *)"trixie-security";
    assert_int_equal(new_build(&self, &options, &build, &error), -1);
    assert_int_equal(rf_error_code(error), RF_BAD_MACHINE);
    assert_error_has(error, "--no-security");
    self.fake.failing = NULL;
    assert_int_equal(new_build(&self, &options, &build, NULL), 0);
    assert_non_null(strstr(build->archive.sources, "trixie-security"));
}

static void a_cache_that_dropped_the_security_archive_is_renewed(void **state)
{
    FIXTURE(self);
    const struct rf_image_options options = options_of(&self);
    rf_autobuild rf_build *first = NULL, *second = NULL;
    assert_int_equal(new_build(&self, &options, &first, NULL), 0);
    static const char old[] = "{\"sources\": \"deb http://mirror/debian trixie main\\n\", \"state\": \"0\"}";
    rf_autofree char *path = rf_piece_path(&first->archive.piece, "archive.json");
    put("", path, old, strlen(old));
    assert_int_equal(new_build(&self, &options, &second, NULL), 0);
    assert_string_equal(second->archive.sources, first->archive.sources);
}

static void explicit_mirrors_stay_in_the_finished_systems(void **state)
{
    FIXTURE(self);
    static const struct {
        const char *mirror, *security, *expected;
    } rows[] = {
        {"http://mirror/debian/", NULL, "http://mirror/debian-security trixie-security"},
        {"http://mirror/apt", NULL, RF_DEBIAN_SECURITY " trixie-security"},
        {"http://mirror/debian", "http://other/fixes/", "http://other/fixes trixie-security"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        struct rf_image_options options = options_of(&self);
        rf_autobuild rf_build *build = NULL;
        options.mirror = rows[i].mirror;
        options.security_mirror = rows[i].security;
        assert_int_equal(new_build(&self, &options, &build, NULL), 0);
        assert_non_null(strstr(build->installed_sources, rows[i].expected));
        assert_string_equal(build->installed_sources, build->archive.sources);
    }
}

static void the_hosts_sources_stay_on_the_host(void **state)
{
    FIXTURE(self);
    struct rf_image_options options = options_of(&self);
    rf_autobuild rf_build *build = NULL;
    options.mirror = NULL;
    options.no_security = true;
    assert_int_equal(new_build(&self, &options, &build, NULL), 0);
    assert_null(strstr(build->archive.sources, "trixie-security"));
    rf_autofree char *node = rf_sources_for_node(build->installed_sources, true, false);
#define DEB "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/"
    assert_string_equal(node, DEB "debian trixie main non-free-firmware\n" DEB
                                  "debian trixie-updates main non-free-firmware\n" DEB
                                  "debian-security trixie-security main non-free-firmware\n");
}

static void a_mirror_of_main_alone_can_be_used_on_request(void **state)
{
    FIXTURE(self);
    struct rf_image_options options = options_of(&self);
    options.no_security = options.no_firmware = true;
    assert_int_equal(build_all(&self, &options, NULL, NULL, NULL), 0);
    assert_null(strstr(self.fake.text, "trixie-security"));
    assert_null(strstr(self.fake.text, "intel-microcode"));
    options.no_firmware = false;
    rf_autofree char *made = NULL;
    assert_int_equal(build_all(&self, &options, &made, NULL, NULL), 0);
    assert_string_equal(made, "node-root initrd squashfs manifest");
    assert_non_null(strstr(self.fake.text, "intel-microcode"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_unreachable_security_archive_fails_and_is_not_cached),
        cmocka_unit_test(a_cache_that_dropped_the_security_archive_is_renewed),
        cmocka_unit_test(explicit_mirrors_stay_in_the_finished_systems),
        cmocka_unit_test(the_hosts_sources_stay_on_the_host),
        cmocka_unit_test(a_mirror_of_main_alone_can_be_used_on_request),
    };
    return cmocka_run_group_tests_name("image/sources", tests, NULL, NULL);
}
