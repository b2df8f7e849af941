/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/model/user_entries.h"
#include "tests/unit/unit.h"

static void change(json_t *entries, const char *key, const char *members)
{
    rf_autojson json_t *parsed = json_loads(members, 0, NULL);
    rf_entry_change(entries, key, parsed);
}

static void disabling_the_new_name_blocks_devices_under_the_old_one(void **state)
{
    (void)state;
    rf_autojson json_t *entries = json_object();
    change(entries, "anna", "{\"id\": \"1\"}");
    change(entries, "neu", "{\"id\": \"1\"}");
    assert_string_equal(rf_entry_successor(entries, "anna"), "neu");
    assert_false(rf_entries_block(entries, "anna", "key") || rf_entry_is_live(json_object_get(entries, "anna")));
    change(entries, "neu", "{\"disabled\": true}");
    assert_true(rf_entries_block(entries, "anna", "key") && rf_entries_block(entries, "neu", "key"));
    change(entries, "neu", "{\"devices\": [\"key\"]}");
    assert_true(rf_entries_block(entries, "anna", "key") && rf_entries_block(entries, "neu", "other"));
    assert_false(rf_entries_block(entries, "anna", "other"));
    change(entries, "neu", "{\"retired\": 5}");
    assert_false(rf_entries_block(entries, "anna", "key"));
}

static void a_namesake_neither_inherits_nor_replaces_a_disabled_entry(void **state)
{
    (void)state;
    rf_autojson json_t *entries = json_object();
    change(entries, "lena", "{\"id\": \"1\", \"disabled\": true}");
    assert_null(rf_entry_of(entries, "lena", "2"));
    change(entries, "lena", "{\"id\": \"2\"}");
    assert_true(json_is_false(json_object_get(rf_entry_of(entries, "lena", "2"), "disabled")));
    assert_true(json_is_true(json_object_get(rf_entry_of(entries, "lena.alt", "1"), "disabled")));
    assert_true(rf_entries_block(entries, "lena", "key"));
}

static void an_entry_of_release_0_2_0_is_extended(void **state)
{
    (void)state;
    rf_autojson json_t *entries = json_loads(
        "{\"max\": {\"at\": 5, \"disabled\": true, \"removed\": true, \"by_profile\": true, \"id\": \"\"}}", 0, NULL);
    change(entries, "max", "{\"id\": \"1\"}");
    change(entries, "moe", "{\"id\": \"1\"}");
    const json_t *moe = json_object_get(entries, "moe"), *max = json_object_get(entries, "max");
    assert_true(json_is_true(json_object_get(moe, "disabled")) && json_is_false(json_object_get(moe, "removed")));
    assert_true(json_is_true(json_object_get(max, "disabled")) && json_is_true(json_object_get(max, "removed")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(disabling_the_new_name_blocks_devices_under_the_old_one),
        cmocka_unit_test(a_namesake_neither_inherits_nor_replaces_a_disabled_entry),
        cmocka_unit_test(an_entry_of_release_0_2_0_is_extended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
