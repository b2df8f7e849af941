/* SPDX-License-Identifier: GPL-3.0-or-later */
/* UEFI variables that can have a snapshot: without, the engine changes such a guest with no way back. */
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/libvirt/uefi.h"
#include "tests/unit/postinstall/fixture.h"

#define NVRAM "/var/lib/libvirt/qemu/nvram/"
#define VARIABLES NVRAM "dc1_VARS"

static struct rf_node_guest *open_uefi(struct fixture *fixture, rf_runner *runner)
{
    fixture_open(fixture, NULL, runner);
    fixture_write(fixture, NVRAM ".here", "", 0600);
    fixture->model->guests[0].recipe->uefi = true;
    return &fixture->model->guests[0];
}

static char *definition_of(const struct rf_node_guest *guest)
{
    rf_autoxml xmlDoc *document = rf_domain_xml(guest, false);
    return rf_xml_text(document);
}

static void a_new_guest_has_a_qcow2(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_uefi(&fixture, rf_runner_real());
    if (!rf_exists("/usr/share/OVMF/OVMF_VARS_4M.fd") || !rf_exists("/usr/bin/qemu-img")) {
        print_message("skipped: ovmf or qemu-img is not installed\n");
        fixture_close(&fixture);
        skip();
    }
    rf_error *error = NULL;
    assert_int_equal(rf_uefi_make(fixture.runner, guest, &error), 0);
    rf_autofree char *made = fixture_read(&fixture, VARIABLES ".qcow2"),
                     *left = fixture_read(&fixture, NVRAM ".dc1_VARS.qcow2.new");
    assert_int_equal(strncmp(made, "QFI\xfb", 4), 0);
    assert_null(left);
    fixture_write(&fixture, VARIABLES ".qcow2", "its own", 0600);
    assert_int_equal(rf_uefi_make(fixture.runner, guest, &error), 0); /* whatever it has written there stays */
    rf_autofree char *kept = fixture_read(&fixture, VARIABLES ".qcow2"), *text = definition_of(guest);
    assert_string_equal(kept, "its own");
    assert_non_null(strstr(text, "<nvram format=\"qcow2\">"));
    fixture_close(&fixture);
}

/* Other variables would take its boot entries, and with them what a disk is encrypted to. */
static void who_has_raw_ones_keeps_them(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *guest = open_uefi(&fixture, rf_runner_dry());
    fixture_write(&fixture, VARIABLES ".fd", "x", 0600);
    assert_int_equal(rf_uefi_make(fixture.runner, guest, NULL), 0);
    assert_string_equal(rf_runner_dry_text(fixture.runner), "");
    rf_autofree char *text = definition_of(guest);
    assert_true(strstr(text, "<os firmware=\"efi\">") && !strstr(text, "nvram"));
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_guest_has_a_qcow2),
        cmocka_unit_test(who_has_raw_ones_keeps_them),
    };
    return cmocka_run_group_tests_name("postinstall/uefi", tests, NULL, NULL);
}
