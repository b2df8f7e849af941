/* SPDX-License-Identifier: GPL-3.0-or-later */
/* An image that takes the place of a guest's disk; the rest of rf_guest_import is in test_guest_file.c. */
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/guest_import.h"
#include "tests/unit/postinstall/images.h"

/* The service may have made the guest anew before the import: nothing of either is lost. */
static void one_that_has_a_disk_keeps_it_beside_the_new_one(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    fixture_open(&fixture, NULL, rf_runner_real());
    if (!qemu_img(fixture.runner)) {
        print_message("skipped: qemu-img is not installed\n");
        fixture_close(&fixture);
        skip();
    }
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    rf_autofree char *file = make_image(&fixture, "/export.qcow2", "qcow2"), *kept = NULL, *none = NULL;
    rf_autodomain virDomainPtr domain = define(&fixture, "dc1");
    fixture_write(&fixture, POOL "/dc1.qcow2", "made anew", 0600);
    assert_int_equal(virDomainCreate(domain), 0);
    assert_int_equal(rf_guest_import(fixture.runner, guest, RF_ARGV(file), &kept, &error), -1);
    assert_error(error, "dc1 is running; shut it down first ('sudo richtfest guest shutdown dc1')");
    assert_int_equal(virDomainDestroy(domain), 0);
    assert_int_equal(rf_guest_import(fixture.runner, guest, RF_ARGV("/nonexistent"), &kept, &error), -1);
    assert_error_has(error, "cannot read /nonexistent"); /* and nothing was touched */
    rf_autofree char *untouched = fixture_read(&fixture, POOL "/dc1.qcow2");
    assert_string_equal(untouched, "made anew");
    assert_int_equal(rf_guest_import(fixture.runner, guest, RF_ARGV(file), &kept, &error), 0);
    rf_autofree char *former = fixture_read(&fixture, kept + strlen(fixture.root)),
                     *found = rf_guest_kept_disks(fixture.model, "dc1"),
                     *disk = fixture_read(&fixture, POOL "/dc1.qcow2");
    assert_string_equal(former, "made anew");
    assert_string_equal(found, kept);
    assert_int_equal(strncmp(disk, "QFI", 3), 0);
    assert_true(rf_guest_settled(guest));
    assert_null(virDomainLookupByName(rf_libvirt_connect(fixture.model->libvirt, NULL), "dc1"));
    assert_int_equal(rf_guest_delete(fixture.model, "dc1", NULL), 0);
    assert_int_equal(rf_guest_import(fixture.runner, guest, RF_ARGV(file), &none, &error), 0);
    assert_null(none);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(one_that_has_a_disk_keeps_it_beside_the_new_one)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
