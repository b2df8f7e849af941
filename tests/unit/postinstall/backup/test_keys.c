/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The input of `backup login`, and the stored credentials. */
#include "postinstall/backup/keys.h"
#include "tests/unit/error_match.h"
#include "tests/unit/postinstall/fixture.h"

static void an_environment_file_is_read_as_a_shell_reads_it(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"RESTIC_PASSWORD=\"x\"", "x"},
        {"\xEF\xBB\xBF#!/bin/sh\r\n \r\n  export\tRESTIC_PASSWORD='a \"b\" $c\\' # vault\r\n", "a \"b\" $c\\"},
        {"\xEF\xBB\xBFRESTIC_PASSWORD=x", "x"},
        {"RESTIC_PASSWORD=\"a\\\"\\$\\\\\\n$b\"  ", "a\"$\\\\n$b"},
        {"RESTIC_PASSWORD='it'\\''s'", "it's"},
        {"RESTIC_PASSWORD=\"\"", ""},
        {"RESTIC_PASSWORD=a 'b' #c", "a 'b' #c"},
        {"RESTIC_PASSWORD=\"open\\", "\"open\\"},
        {"RESTIC_PASSWORD='two' words", "'two' words"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autojson json_t *given = rf_backup_credentials_parse(rows[i][0], RF_QUOTES_REMOVE, NULL);
        assert_int_equal(json_object_size(given), 1);
        assert_string_equal(rf_json_string(given, "RESTIC_PASSWORD"), rows[i][1]);
    }
    rf_error *error = NULL;
    assert_null(rf_backup_credentials_parse("\nexportRESTIC_PASSWORD=x", RF_QUOTES_REMOVE, &error));
    assert_error_has(error, "line 2 is not NAME=VALUE");
}

static void stored_values_keep_their_quotes(void **state)
{
    (void)state;
    RF_CLEANUP(fixture_close) struct fixture fixture;
    fixture_open_with(&fixture, "  - {name: a, recipe: plain}\n", NULL, rf_runner_real());
    fixture_write(&fixture, RF_BACKUP_KEYS "/credentials", "RESTIC_REST_PASSWORD=\"x\"\n", 0600);
    rf_autofree char *keys = rf_node_path(fixture.model, RF_BACKUP_KEYS);
    rf_autojson json_t *stored = rf_backup_credentials(keys, NULL);
    assert_string_equal(rf_json_string(stored, "RESTIC_REST_PASSWORD"), "\"x\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_environment_file_is_read_as_a_shell_reads_it),
        cmocka_unit_test(stored_values_keep_their_quotes),
    };
    return cmocka_run_group_tests_name("postinstall/backup/keys", tests, NULL, NULL);
}
