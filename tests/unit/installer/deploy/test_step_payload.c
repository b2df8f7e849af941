/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What is copied from a medium, and what is not copied again. */
#include "base/core/json.h"
#include "image/medium/medium.h"
#include "installer/deploy/image_import.h"
#include "tests/unit/installer/deploy.h"

#include <errno.h>
#include <sys/xattr.h>

#define BASE "target/images/base/"
#define FILES(...) ((const char *const[]){__VA_ARGS__, NULL})

static char *manifest_row(const struct deployed *self, const char *below)
{
    rf_autofree char *path = rf_format("%s/medium/%s", self->top, below);
    char xxh3[33];
    struct stat status;
    assert_int_equal(stat(path, &status), 0);
    assert_int_equal(rf_xxh3_file(path, xxh3, NULL, NULL, NULL), 0);
    return rf_format("{\"path\":\"/%s\",\"size\":%jd,\"sha256\":\"%064d\",\"xxh3\":\"%s\"}", below,
                     (intmax_t)status.st_size, 0, xxh3);
}

/* The medium's manifest, with a row for each of these files. */
static void put_manifest(const struct deployed *self, const char *const *files)
{
    rf_autofree char *rows = rf_strdup("");
    for (size_t i = 0; files[i]; i++) {
        rf_autofree char *row = manifest_row(self, files[i]);
        rf_append(&rows, "%s%s", i ? "," : "", row);
    }
    rf_autofree char *manifest =
        rf_format("{\"richtfest\":1,\"version\":\"" RF_VERSION "\",\"kernel\":\"k\",\"payloads\":[%s]}", rows);
    deployed_put(self, "medium/richtfest/manifest.json", manifest);
}

static void put_image(const struct deployed *self, const char *name, const char *text)
{
    rf_autofree char *below = rf_format("medium/guests/%s", name);
    deployed_put(self, below, text);
    put_manifest(self, FILES(below + strlen("medium/")));
}

static ino_t inode(const struct deployed *self, const char *below)
{
    rf_autofree char *path = rf_format("%s/%s", self->top, below);
    struct stat status;
    assert_int_equal(stat(path, &status), 0);
    return status.st_ino;
}

static void copied(struct deployed *self)
{
    assert_int_equal(deployed_apply(self, &rf_step_payload, NULL), 0);
}

static void holds(const struct deployed *self, const char *below, const char *wanted)
{
    rf_autofree char *text = deployed_read(self, below);
    assert_string_equal(text, wanted);
}

#define NEEDS_ATTRIBUTES(self)                                                                                         \
    if (setxattr((self)->top, "user.richtfest.test", "1", 1, 0) < 0 && errno == ENOTSUP)                               \
    skip()

static void images_are_copied_once(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    NEEDS_ATTRIBUTES(&self);
    rf_deploy_make_beside(self.deploy, 2, 1);
    deployed_put(&self, "medium/guests/ad.qcow2", "a guest's image");
    deployed_put(&self, "medium/guests/web.qcow2", "");
    deployed_put(&self, "medium/guests/.hidden", "x");
    put_manifest(&self, FILES("guests/ad.qcow2", "guests/web.qcow2"));
    copied(&self);
    rf_autofree char *hidden = deployed_read(&self, BASE ".hidden");
    holds(&self, BASE "ad.qcow2", "a guest's image");
    holds(&self, BASE "web.qcow2", "");
    assert_null(hidden);
    assert_int_equal(deployed_mode(&self, BASE "ad.qcow2"), 0644); /* QEMU's own user reads it */
    const ino_t before = inode(&self, BASE "ad.qcow2");
    copied(&self);
    assert_int_equal(inode(&self, BASE "ad.qcow2"), before);
    deployed_put(&self, BASE "ad.qcow2", "an older");
    copied(&self);
    holds(&self, BASE "ad.qcow2", "a guest's image");
}

static void other_bytes_of_the_same_size_are_copied(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    NEEDS_ATTRIBUTES(&self);
    deployed_put(&self, BASE "ad.qcow2", "old");
    put_image(&self, "ad.qcow2", "one");
    copied(&self);
    holds(&self, BASE "ad.qcow2", "one");
    put_image(&self, "ad.qcow2", "two");
    copied(&self);
    holds(&self, BASE "ad.qcow2", "two");
}

static void needs(struct deployed *self, const char *image)
{
    self->deploy->images = rf_alloc(2 * sizeof(char *));
    self->deploy->images[0] = rf_strdup(image);
}

/* The manifest knows the images as they were made; one was read wrong since. */
static void a_spare_image_that_is_damaged_is_left_out(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    NEEDS_ATTRIBUTES(&self);
    rf_deploy_make_beside(self.deploy, 2, 1);
    needs(&self, "ad.qcow2");
    deployed_put(&self, "medium/guests/ad.qcow2", "one");
    deployed_put(&self, "medium/guests/crm.qcow2", "old");
    put_manifest(&self, FILES("guests/ad.qcow2", "guests/crm.qcow2"));
    copied(&self);
    holds(&self, BASE "crm.qcow2", "old");
    deployed_put(&self, "medium/guests/crm.qcow2", "two");
    put_manifest(&self, FILES("guests/ad.qcow2", "guests/crm.qcow2"));
    deployed_put(&self, "medium/guests/crm.qcow2", "tWo");
    copied(&self);
    holds(&self, BASE "ad.qcow2", "one");
    assert_null(deployed_read(&self, BASE "crm.qcow2"));
}

static void a_needed_image_that_is_damaged_is_said(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    NEEDS_ATTRIBUTES(&self);
    needs(&self, "crm.qcow2");
    put_image(&self, "crm.qcow2", "two");
    deployed_put(&self, "medium/guests/crm.qcow2", "tWo");
    rf_error *error = NULL;
    assert_int_equal(deployed_apply(&self, &rf_step_payload, &error), -1);
    assert_error_has(error, "the medium's manifest specifies");
    assert_null(deployed_read(&self, BASE "crm.qcow2"));
}

static void an_older_base_stays(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    NEEDS_ATTRIBUTES(&self);
    put_image(&self, "base-1.qcow2", "old");
    copied(&self);
    rf_autofree char *gone = rf_format("%s/medium/guests/base-1.qcow2", self.top);
    assert_int_equal(unlink(gone), 0);
    put_image(&self, "base-2.qcow2", "new");
    copied(&self);
    holds(&self, BASE "base-1.qcow2", "old");
    holds(&self, BASE "base-2.qcow2", "new");
}

static void a_medium_without_guests_is_fine(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    deployed_put(&self, "medium/live/vmlinuz", "x");
    put_manifest(&self, FILES("live/vmlinuz"));
    copied(&self);
}

static void a_medium_that_can_not_be_read_is_said(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    rf_error *error = NULL;
    assert_int_equal(deployed_apply(&self, &rf_step_payload, &error), -1);
    assert_error_has(error, "richtfest/manifest.json");
    deployed_put(&self, "medium/guests", "no directory");
    put_manifest(&self, FILES("guests"));
    assert_int_equal(deployed_apply(&self, &rf_step_payload, &error), -1);
    assert_error_has(error, "medium/guests: Not a directory");
}

/* What the images lack goes along: the node fetches it. */
static void the_list_of_artefacts_goes_along(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    put_image(&self, "base-1.qcow2", "base");
    copied(&self);
    assert_null(deployed_read(&self, BASE "artefacts.json")); /* an older medium has none */
    rf_autofree char *row = manifest_row(&self, "guests/base-1.qcow2");
    rf_autofree char *manifest = rf_format("{\"richtfest\":1,\"version\":\"0\",\"kernel\":\"k\",\"payloads\":[%s],"
                                           "\"artefacts\":[{\"name\":\"app\",\"state\":\"waiting\"}]}",
                                           row);
    deployed_put(&self, "medium/richtfest/manifest.json", manifest);
    copied(&self);
    rf_autofree char *left = deployed_read(&self, BASE "artefacts.json");
    rf_autojson json_t *json = json_loads(left, 0, NULL);
    const json_t *first = json_array_get(json_object_get(json, "artefacts"), 0);
    assert_string_equal(rf_json_string(first, "name"), "app");
    deployed_put(&self, BASE "artefacts.json", "{}"); /* another medium's */
    copied(&self);
    rf_autofree char *again = deployed_read(&self, BASE "artefacts.json");
    assert_string_equal(again, left);
}

static void put_full_medium(struct deployed *self, const char *build)
{
    const char *const *files =
        FILES("live/root.squashfs", "guests/base-1.qcow2", "guests/ad.qcow2", "guests/crm.qcow2", "guests/web.qcow2");
    for (size_t i = 0; files[i]; i++) {
        rf_autofree char *path = rf_format("medium/%s", files[i]);
        deployed_put(self, path, build);
    }
    put_manifest(self, files);
}

static void install_for_one_guest(struct deployed *self)
{
    needs(self, "ad.qcow2");
    put_full_medium(self, "one");
    copied(self);
}

static void set_in_manifest(const struct deployed *self, const char *key, json_t *value)
{
    rf_autofree char *before = deployed_read(self, "medium/richtfest/manifest.json");
    rf_autojson json_t *manifest = json_loads(before, 0, NULL);
    json_object_set_new(manifest, key, value);
    rf_autofree char *after = rf_json_text(manifest);
    deployed_put(self, "medium/richtfest/manifest.json", after);
}

/* The number of imported images, or -1. */
static int import(const struct deployed *self, bool pending_only, rf_error **err)
{
    rf_autofree char *directory = rf_deploy_images(self->deploy, "/base");
    const struct rf_image_import wanted = {self->deploy->medium, directory, pending_only};
    const struct rf_step step = {.id = (char *)"import", .title = (char *)"Import"};
    struct rf_step_env env = {.step = &step};
    size_t count = 0;
    return rf_image_import(&env, &wanted, &count, err) < 0 ? -1 : (int)count;
}

static void spare_images_are_left_to_the_node(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    NEEDS_ATTRIBUTES(&self);
    install_for_one_guest(&self);
    holds(&self, BASE "base-1.qcow2", "one");
    holds(&self, BASE "ad.qcow2", "one");
    assert_null(deployed_read(&self, BASE "crm.qcow2"));
    assert_int_equal(import(&self, true, NULL), 2);
    holds(&self, BASE "crm.qcow2", "one");
    assert_null(deployed_read(&self, BASE ".pending"));
    assert_int_equal(import(&self, false, NULL), 0);
}

static void an_import_continues_after_a_damaged_image(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    NEEDS_ATTRIBUTES(&self);
    install_for_one_guest(&self);
    deployed_put(&self, "medium/guests/crm.qcow2", "oNe");
    rf_error *error = NULL;
    assert_int_equal(import(&self, true, &error), -1);
    assert_error_has(error, "crm.qcow2 has the checksum");
    assert_null(deployed_read(&self, BASE "crm.qcow2"));
    assert_null(deployed_read(&self, BASE ".crm.qcow2.new"));
    holds(&self, BASE "web.qcow2", "one");
    deployed_put(&self, "medium/guests/crm.qcow2", "one");
    assert_int_equal(import(&self, true, NULL), 1);
}

static json_t *artefacts(const char *of_ad, const char *of_crm)
{
    return json_pack("[{ssssss}{ssssss}]", "name", "a", "recipes", "ad", "state", of_ad, "name", "c", "recipes",
                     "shop, crm", "state", of_crm);
}

static void another_build_is_imported_only_on_request_and_replaces_nothing(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    NEEDS_ATTRIBUTES(&self);
    install_for_one_guest(&self);
    set_in_manifest(&self, "artefacts", artefacts("waiting", "waiting"));
    copied(&self);
    deployed_put(&self, BASE ".pending", "the first build");
    put_full_medium(&self, "two");
    set_in_manifest(&self, "artefacts", artefacts("included", "included"));
    assert_int_equal(import(&self, true, NULL), 0);
    assert_int_equal(import(&self, false, NULL), 2);
    holds(&self, BASE "ad.qcow2", "one");
    holds(&self, BASE "crm.qcow2", "two");
    rf_autofree char *text = deployed_read(&self, BASE "artefacts.json");
    rf_autojson json_t *list = json_loads(text, 0, NULL), *expected = artefacts("waiting", "included");
    assert_true(json_equal(json_object_get(list, "artefacts"), expected));
}

static void another_release_is_not_imported(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    put_full_medium(&self, "one");
    set_in_manifest(&self, "version", json_string("99.0"));
    rf_error *error = NULL;
    assert_int_equal(import(&self, false, &error), -1);
    assert_int_equal(rf_error_code(error), RF_BAD_MACHINE);
    assert_error_has(error, "the medium holds Richtfest 99.0");
    assert_null(deployed_read(&self, BASE "base-1.qcow2"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(images_are_copied_once),
        cmocka_unit_test(other_bytes_of_the_same_size_are_copied),
        cmocka_unit_test(a_spare_image_that_is_damaged_is_left_out),
        cmocka_unit_test(a_needed_image_that_is_damaged_is_said),
        cmocka_unit_test(an_older_base_stays),
        cmocka_unit_test(a_medium_without_guests_is_fine),
        cmocka_unit_test(a_medium_that_can_not_be_read_is_said),
        cmocka_unit_test(the_list_of_artefacts_goes_along),
        cmocka_unit_test(spare_images_are_left_to_the_node),
        cmocka_unit_test(an_import_continues_after_a_damaged_image),
        cmocka_unit_test(another_build_is_imported_only_on_request_and_replaces_nothing),
        cmocka_unit_test(another_release_is_not_imported),
    };
    return cmocka_run_group_tests_name("installer/step_payload", tests, NULL, NULL);
}
