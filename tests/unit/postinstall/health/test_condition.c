/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/health/condition.h"
#include "postinstall/health/condition_record.h"
#include "postinstall/model/restored.h"
#include "tests/unit/postinstall/agent.h"
#include "tests/unit/postinstall/fixture.h"

#include <openssl/evp.h>

#define FS(name, mount, type, used, total)                                                                             \
    "{\"name\": \"" name "\", \"mountpoint\": \"" mount "\", \"type\": \"" type "\", \"used-bytes\": " #used           \
    ", \"total-bytes\": " #total "}"
#define LIST(entries) "{\"return\": [" entries "]}"
#define ROOMY LIST(FS("vda3", "/", "ext4", 1000000000, 20000000000))

enum { NOW = 1800000000 };

static const struct rf_node_guest *open_box(struct fixture *fixture)
{
    fixture_open_with(fixture, "  - {name: box, recipe: plain}\n", NULL, rf_runner_dry());
    fixture_write(fixture, RF_STATE_GUESTS "/box/settled.json", "{}", 0600);
    fixture_write(fixture, RF_STATE_GUESTS "/box/born", "first", 0600);
    return &fixture->model->guests[0];
}

/* `report` NULL: the guest must not be asked for one. */
static void check(const struct rf_node_guest *guest, time_t now, const char *filesystems, const char *report)
{
    unsigned char encoded[1024];
    EVP_EncodeBlock(encoded, (const unsigned char *)(report ?: ""), (int)strlen(report ?: ""));
    rf_autofree char *ended = rf_format(ENDED("0", ", \"out-data\": \"%s\""), encoded);
    struct fake_agent fake = FAKE(filesystems, PID, ended);
    rf_condition_check(guest, &fake.agent, false, now);
    assert_int_equal(strstr(fake.asked, "\"condition\"") != NULL, report != NULL);
    rf_agent_free(&fake.agent);
}

/* The keys, with "!" after those that fail `status`. */
static void assert_problems(const struct rf_node_guest *guest, time_t now, const char *expected)
{
    rf_autojson json_t *condition = rf_guest_condition(guest, now);
    const json_t *problems = json_object_get(condition, "problems");
    rf_autofree char *keys = rf_strdup("");
    assert_non_null(problems);
    for (size_t i = 0; i < json_array_size(problems); i++)
        rf_append(&keys, "%s%s%s", i ? " " : "", rf_json_string(json_array_get(problems, i), "key"),
                  json_is_true(json_object_get(json_array_get(problems, i), "fails")) ? "!" : "");
    assert_string_equal(keys, expected);
}

static bool has_mail_problem(const struct rf_node_guest *guest)
{
    rf_autojson json_t *record = rf_condition_load(guest);
    return rf_json_string(json_object_get(record, "report"), "mail_problem") != NULL;
}

/* Its network is disconnected while the hook runs. */
static void mail_is_not_judged_before_the_hook_after_a_restore(void **state)
{
    (void)state;
    struct fixture fixture;
    struct rf_node_guest box = *open_box(&fixture);
    rf_autojson json_t *hook = json_pack("[s]", "/bin/true");
    rf_recipe recipe = *box.recipe;
    recipe.after_restore = hook;
    box.recipe = &recipe;
    rf_restored_mark(&box, NULL, NULL);
    check(&box, NOW, ROOMY, "{\"mail_problem\": \"Network is unreachable\"}");
    assert_false(has_mail_problem(&box));
    rf_restored_clear(&box, NULL);
    check(&box, NOW + 1, ROOMY, "{\"mail_problem\": \"refused\"}");
    assert_true(has_mail_problem(&box));
    fixture_close(&fixture);
}

static void a_full_disk_is_a_problem_at_the_next_check(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *box = open_box(&fixture);
    assert_null(rf_guest_condition(box, NOW));
    check(box, NOW, ROOMY, "{}");
    assert_problems(box, NOW, "");
    check(box, NOW + 1, LIST(FS("vda3", "/", "ext4", 19000000000, 20000000000)), NULL);
    assert_problems(box, NOW, "guest/box/space");
    check(box, NOW + 2, LIST(FS("vda3", "/", "ext4", 20000000000, 20000000000)), NULL);
    assert_problems(box, NOW, "guest/box/space!");
    check(box, NOW + 3, "", NULL); /* a silent agent resolves nothing */
    assert_problems(box, NOW, "guest/box/space!");
    check(box, NOW + 4, LIST(FS("vda3", "/", "ext4", 3700000000000, 4000000000000)), NULL);
    assert_problems(box, NOW, "");
    fixture_write(&fixture, RF_STATE_GUESTS "/box/born", "restored", 0600);
    assert_null(rf_guest_condition(box, NOW));
    fixture_close(&fixture);
}

static void only_writable_file_systems_count_and_each_once(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *box = open_box(&fixture);
    check(box, NOW,
          LIST(FS("vda3", "/var/bound", "ext4", 1, 900) "," FS("vda3", "/", "ext4", 1, 900) ","             //
               FS("loop0", "/snap/core", "squashfs", 900, 900) "," FS("v1", "D:\\\\", "CDFS", 900, 900) "," //
               FS("v2", "System Reserved", "NTFS", 899, 900) "," FS("v3", "C:\\\\", "NTFS", 400, 900) ",{}, 7"),
          "[]");
    rf_autojson json_t *condition = rf_guest_condition(box, NOW);
    rf_autofree char *text = json_dumps(condition, JSON_COMPACT);
    assert_string_equal(text, "{\"problems\":[],\"filesystems\":[{\"mount\":\"/\",\"size\":900,\"free\":899},"
                              "{\"mount\":\"C:\\\\\",\"size\":900,\"free\":500}]}");
    fixture_close(&fixture);
}

static void the_guests_report_becomes_problems(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *box = open_box(&fixture);
    check(box, NOW, ROOMY, "{\"application\": {\"name\": \"A\", \"version\": \"1\", \"end_of_support\": 1800000100}}");
    assert_problems(box, NOW - 63 * 86400, "");
    assert_problems(box, NOW - 61 * 86400, "guest/box/support");
    assert_problems(box, NOW + 100, "guest/box/support");
    check(box, NOW + 3600, ROOMY,
          "{\"updates_problem\": \"x\", \"reboot_required\": true, \"restore_warning\": \"y\"}");
    assert_problems(box, NOW, "guest/box/updates guest/box/reboot guest/box/restore-warning");
    check(box, NOW + 3601, ROOMY, "{\"updates_problem\": null, \"reboot_required\": false}");
    assert_problems(box, NOW, "");
    fixture_close(&fixture);
}

static void a_report_that_timed_out_is_requested_at_the_next_check(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_node_guest *box = open_box(&fixture);
    struct fake_agent busy = FAKE(ROOMY, PID, "");
    rf_condition_check(box, &busy.agent, false, NOW);
    check(box, NOW + 1, ROOMY, "{}");
    rf_agent_free(&busy.agent);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(mail_is_not_judged_before_the_hook_after_a_restore),
        cmocka_unit_test(a_full_disk_is_a_problem_at_the_next_check),
        cmocka_unit_test(only_writable_file_systems_count_and_each_once),
        cmocka_unit_test(a_report_that_timed_out_is_requested_at_the_next_check),
        cmocka_unit_test(the_guests_report_becomes_problems),
    };
    return cmocka_run_group_tests_name("postinstall/condition", tests, NULL, NULL);
}
