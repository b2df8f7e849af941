/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/definition.h"
#include "tests/unit/postinstall/fixture.h"

#include <fcntl.h>
#include <sys/stat.h>

#define UUID "0b7d2f0c-3c0a-4d0e-9a55-0f4c1f1e2d3a"
#define NVRAM "/var/lib/libvirt/qemu/nvram/box_VARS.fd"
#define TPM "/var/lib/libvirt/swtpm/" UUID "/tpm2/"
#define RECORD "/var/lib/richtfest/guests/box/"
#define TPM_DEVICE "<tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>"

static void define(const struct fixture *fixture, const char *devices)
{
    rf_autofree char *xml =
        rf_format("<domain type='test'><name>box</name><uuid>" UUID "</uuid><memory>1024</memory><os><type>hvm</type>"
                  "<loader readonly='yes' type='pflash'>/code</loader><nvram>%s" NVRAM "</nvram></os>"
                  "<devices>%s</devices></domain>",
                  fixture->root, devices);
    rf_autodomain virDomainPtr domain = virDomainDefineXML(rf_libvirt_connect(fixture->model->libvirt, NULL), xml);
    assert_non_null(domain);
}

static void save(const struct fixture *fixture)
{
    assert_int_equal(rf_definition_save(fixture->model->libvirt, fixture->root, "box", NULL), 0);
}

static void open_saved(struct fixture *fixture)
{
    fixture_open(fixture, NULL, rf_runner_dry());
    define(fixture, TPM_DEVICE);
    fixture_write(fixture, NVRAM, "boot entries", 0600);
    fixture_write(fixture, TPM "tpm2-00.permall", "sealed key", 0600);
    fixture_write(fixture, TPM "TMP2-00.permall", "half a", 0600);
    fixture_write(fixture, TPM "tpm2-00.volatilestate", "migrating", 0600);
    fixture_write(fixture, TPM ".lock", "", 0600);
    save(fixture);
}

/* `expected` is NULL for a file that must not exist. */
static void assert_file(const struct fixture *fixture, const char *path, const char *expected)
{
    rf_autofree char *full = rf_format("%s%s", fixture->root, path);
    assert_int_equal(rf_exists(full), expected != NULL);
    rf_autofree char *text = expected ? fixture_read(fixture, path) : NULL;
    if (expected)
        assert_string_equal(text, expected);
}

static void a_record_replaces_stale_variables_and_tpm_state(void **state)
{
    (void)state;
    struct fixture fixture;
    open_saved(&fixture);
    assert_file(&fixture, RECORD "nvram", "boot entries");
    assert_file(&fixture, RECORD "tpm/tpm2/TMP2-00.permall", NULL);
    assert_file(&fixture, RECORD "tpm/tpm2/.lock", NULL);
    fixture_write(&fixture, NVRAM, "stale", 0600);
    fixture_write(&fixture, TPM "tpm2-00.permall", "stale", 0600);
    assert_int_equal(rf_definition_restore(fixture.model->libvirt, fixture.root, "box", NULL), 0);
    assert_file(&fixture, NVRAM, "boot entries");
    assert_file(&fixture, TPM "tpm2-00.permall", "sealed key");
    assert_file(&fixture, TPM "tpm2-00.volatilestate", NULL);
    fixture_close(&fixture);
}

/* Whether the file was written since the last call. */
static bool rewritten(const struct fixture *fixture, const char *file)
{
    struct stat status;
    rf_autofree char *path = rf_format("%s" RECORD "%s", fixture->root, file);
    assert_int_equal(stat(path, &status), 0);
    assert_int_equal(utimensat(AT_FDCWD, path, (struct timespec[2]){0}, 0), 0);
    return status.st_mtime != 0;
}

static void only_changed_files_are_written_again(void **state)
{
    (void)state;
    static const char *const files[] = {"tpm/tpm2/tpm2-00.permall", "nvram", "definition.json"};
    struct fixture fixture;
    open_saved(&fixture);
    for (size_t i = 0; i < RF_COUNT(files); i++)
        assert_true(rewritten(&fixture, files[i]));
    save(&fixture);
    for (size_t i = 0; i < RF_COUNT(files); i++)
        assert_false(rewritten(&fixture, files[i]));
    fixture_write(&fixture, TPM "tpm2-00.permall", "new key", 0600);
    save(&fixture);
    for (size_t i = 0; i < RF_COUNT(files); i++)
        assert_int_equal(rewritten(&fixture, files[i]), i == 0);
    fixture_close(&fixture);
}

static void the_copy_of_a_tpm_outlives_its_files_but_not_the_device(void **state)
{
    (void)state;
    struct fixture fixture;
    open_saved(&fixture);
    rf_autofirmware struct rf_firmware own = rf_firmware_named(fixture.root, "box", UUID, "fd");
    assert_int_equal(rf_firmware_remove(&own, NULL), 0);
    save(&fixture);
    assert_file(&fixture, RECORD "tpm/tpm2/tpm2-00.permall", "sealed key");
    define(&fixture, "");
    save(&fixture);
    assert_file(&fixture, RECORD "tpm", NULL);
    fixture_close(&fixture);
}

static void invalid_state_is_refused(void **state)
{
    (void)state;
    static const char *const invalid[] = {"{\"tpm\": {\"../key\": \"\"}}", "{\"tpm\": {\"tpm2/../../key\": \"\"}}",
                                          "{\"nvram\": \"?\"}", "{\"tpm\": {\"tpm2/tpm2-00.permall\": 1}}"};
    struct fixture fixture;
    open_saved(&fixture);
    rf_autofirmware struct rf_firmware own = rf_firmware_named(fixture.root, "box", UUID, "fd");
    for (size_t i = 0; i < RF_COUNT(invalid); i++) {
        rf_autojson json_t *sent = json_loads(invalid[i], 0, NULL);
        assert_int_equal(rf_firmware_write(sent, &own, NULL), -1);
    }
    assert_file(&fixture, NVRAM, "boot entries");
    assert_file(&fixture, TPM "tpm2-00.permall", "sealed key");
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_record_replaces_stale_variables_and_tpm_state),
        cmocka_unit_test(only_changed_files_are_written_again),
        cmocka_unit_test(the_copy_of_a_tpm_outlives_its_files_but_not_the_device),
        cmocka_unit_test(invalid_state_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
