/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/file.h"
#include "installer/system/system_files.h"
#include "tests/unit/unit.h"

static const struct rf_system_ids ids = {
    .root = "roots/1",
    .system_uuid = "11111111-2222-5333-8444-555555555555",
    .system_md = "aaaaaaaa-bbbb-5ccc-8ddd-eeeeeeeeeeee",
    .data_md = "01234567-89ab-5cde-8f01-23456789abcd",
    .images_uuid = "99999999-8888-5777-8666-555555555555",
};

static void golden(const char *name, const char *text)
{
    rf_autofree char *path = rf_format("tests/golden/installer/%s", name);
    unit_golden(path, text);
}

static void test_files(void **state)
{
    (void)state;
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    assert_int_equal(rf_profile_load("profiles/musterkunde.yaml", &profile, &problems, NULL), 0);
    assert_non_null(profile);
    size_t count;
    struct rf_system_file *files = rf_system_files(profile, &ids, &count);
    rf_autofree char *all = NULL;
    for (size_t i = 0; i < count; i++)
        rf_append(&all, "--- %s %04o\n%s", files[i].path, files[i].mode, files[i].text);
    golden("system-files.txt", all);
    rf_system_files_free(files, count);
}

/* The guests' volume comes up with the folders that its guests need, or not at all. */
static void test_an_encrypted_node(void **state)
{
    (void)state;
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    struct rf_system_ids encrypted = ids;
    rf_profile_load("profiles/musterkunde.yaml", &profile, &problems, NULL);
    encrypted.encrypted_uuid = "77777777-8888-5777-8666-555555555555";
    encrypted.encrypted_name = "rf_1a2b3c4d_data";
    encrypted.private_device = "/dev/rf_1a2b3c4d/private";
    size_t count;
    struct rf_system_file *files = rf_system_files(profile, &encrypted, &count);
    rf_autofree char *all = NULL;
    for (size_t i = 0; i < count; i++)
        if (strstr(files[i].path, "fstab") || strstr(files[i].path, "crypttab"))
            rf_append(&all, "--- %s %04o\n%s", files[i].path, files[i].mode, files[i].text);
    golden("system-files-encrypted.txt", all);
    rf_system_files_free(files, count);
}

static void test_kernel_arguments(void **state)
{
    (void)state;
    struct rf_system_ids more = ids;
    more.arguments = "console=ttyS1,115200";
    rf_autofree char *plain = rf_node_cmdline(&ids), *cmdline = rf_node_cmdline(&more);
    rf_autofree char *wanted = rf_format("%s console=ttyS1,115200", plain);
    assert_string_equal(cmdline, wanted);
}

static void test_boot_texts(void **state)
{
    (void)state;
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_profile_load("profiles/musterkunde.yaml", &profile, &problems, NULL);
    rf_autofree char *config = rf_node_grub_config(profile, &ids);
    golden("grub.cfg", config);
    rf_autofree char *stub = rf_grub_stub(&ids);
    golden("grub-stub.cfg", stub);
}

static void test_md_uuid(void **state)
{
    (void)state;
    char text[36];
    rf_md_uuid(ids.system_md, text);
    assert_string_equal(text, "aaaaaaaa:bbbb5ccc:8dddeeee:eeeeeeee");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_files), cmocka_unit_test(test_an_encrypted_node),
                                       cmocka_unit_test(test_kernel_arguments), cmocka_unit_test(test_boot_texts),
                                       cmocka_unit_test(test_md_uuid)};
    return cmocka_run_group_tests_name("installer/system_files", tests, NULL, NULL);
}
