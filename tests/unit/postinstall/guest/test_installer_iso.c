/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A guest of the `node` recipe, which installs itself from an ISO. */
#include "base/core/paths.h"
#include "postinstall/guest/disk.h"
#include "postinstall/guest/seed.h"
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/model/disks.h"
#include "tests/unit/postinstall/fixture.h"

#define SHA256 "aa11223344556677889900112233445566778899001122334455667788990011"
#define BOOT_RECORD "CD001\1EL TORITO SPECIFICATION"

static const struct rf_node_guest *open_guest(struct fixture *fixture, const char *descriptor)
{
    const char *guests =
        "  - {name: inner, recipe: node, settings: {url: 'https://msp.example/n.iso', sha256: " SHA256 "}}\n";
    rf_autoproblems rf_problems problems = {0};
    fixture_open(fixture, NULL, rf_runner_real());
    rf_node_model_free(fixture->model);
    rf_profile_free(fixture->profile);
    const struct rf_node_options options = {.recipes_dir = SHIPPED, .root = fixture->root, .uri = "test:///default"};
    fixture->profile = fixture_profile(guests);
    fixture->model = rf_node_model_new(fixture->profile, NULL, &options, &problems);
    assert_non_null(fixture->model);
    rf_autofree char *iso = rf_format("%*s%s", 17 * 2048 + 1, "", descriptor);
    fixture_write(fixture, RF_FETCHED_DIR "/" SHA256, iso, 0600);
    return &fixture->model->guests[0];
}

static void the_guest_gets_a_blank_disk_and_the_iso(void **state)
{
    (void)state;
    RF_CLEANUP(fixture_close) struct fixture fixture;
    const struct rf_node_guest *guest = open_guest(&fixture, BOOT_RECORD);
    assert_int_equal(rf_step_disk.apply(&fixture.env, guest, NULL), 0);
    assert_int_equal(rf_step_disk.probe(&fixture.env, guest, NULL), RF_PROBE_DONE);
    rf_autofree char *disk = rf_image_path(guest->node->root, guest->asked->name, 0), *map = NULL;
    assert_int_equal(rf_run_output(fixture.runner, RF_ARGV("qemu-img", "map", "--output=json", disk), &map, NULL), 0);
    assert_null(strstr(map, "\"data\": true"));
    for (int run = 0; run < 2; run++)
        assert_int_equal(rf_step_seed.apply(&fixture.env, guest, NULL), 0);
    rf_autofree char *inserted = fixture_read(&fixture, RF_POOL_DIR "/.inner.installer.iso");
    assert_non_null(strstr(inserted, BOOT_RECORD));
}

static void the_drive_is_empty_after_provisioning(void **state)
{
    (void)state;
    RF_CLEANUP(fixture_close) struct fixture fixture;
    const struct rf_node_guest *guest = open_guest(&fixture, BOOT_RECORD);
    rf_autoxml xmlDoc *installing = rf_domain_xml(guest, true), *provisioned = rf_domain_xml(guest, false);
    rf_autofree char *before = rf_xml_text(installing), *after = rf_xml_text(provisioned);
    assert_non_null(strstr(before, ".inner.installer.iso"));
    assert_non_null(strstr(before, "<boot dev=\"cdrom\"/>"));
    assert_null(strstr(after, ".iso"));
    assert_non_null(strstr(after, "device=\"cdrom\""));
}

static void another_kind_of_file_is_refused(void **state)
{
    (void)state;
    RF_CLEANUP(fixture_close) struct fixture fixture;
    const struct rf_node_guest *guest = open_guest(&fixture, "<html>");
    rf_autoerror rf_error *error = NULL;
    rf_autofree char *disk = rf_image_path(guest->node->root, guest->asked->name, 0);
    assert_int_equal(rf_step_disk.apply(&fixture.env, guest, &error), -1);
    assert_error_has(error, "inner: settings.url: https://msp.example/n.iso: not a bootable ISO image");
    assert_false(rf_exists(disk));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_guest_gets_a_blank_disk_and_the_iso),
        cmocka_unit_test(the_drive_is_empty_after_provisioning),
        cmocka_unit_test(another_kind_of_file_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
