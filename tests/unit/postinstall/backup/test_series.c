/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which backup is restored, and which ones expire. */
#include "postinstall/backup/restic.h"
#include "postinstall/backup/series.h"
#include "tests/unit/unit.h"

enum { HOUR = 3600, DAY = 24 * HOUR };

static struct rf_cluster_node members[] = {{.id = "n1"}, {.id = "n2"}};
static const rf_profile profile = {.node.id = "n1", .cluster = {.id = "c", .nodes = members, .nodes_count = 2}};
static const struct rf_series legacy = {&profile, "guest", "crm", {.id = "real", .inherits = true}};
static const struct rf_series recreated = {&profile, "guest", "crm", {.id = "empty"}};
static const struct rf_series diskless = {&profile, "guest", "crm", {.id = ""}};

static const time_t sunday = 1772326800; /* 2026-03-01 02:00 in the zone that main sets */
static const time_t future = (time_t)1 << 40;

static void add(json_t *snapshots, const char *id, time_t when, const char *lineage, const char *by)
{
    json_array_append_new(snapshots, json_pack("{s:s,s:I,s:s,s:s*,s:s*}", "id", id, "time", (json_int_t)when, "guest",
                                               "crm", "lineage", lineage, "by", by));
}

static const char *chosen(const struct rf_series *series, const json_t *snapshots, const char *at)
{
    const char *id = rf_json_string(rf_series_choose(series, snapshots, at, NULL), "id");
    return id ? id : "";
}

static void at_selects_by_local_time_or_id(void **state)
{
    static const char *const cases[][2] = {{NULL, "bbbb22"},
                                           {"2026-03-01", "aaaa11"},
                                           {"2026-03-01 02:00", "aaaa11"},
                                           {"2026-03-02T00:30", "bbbb22"},
                                           {"aaaa", "aaaa11"},
                                           {"2026-03-01 01:59", ""},
                                           {"cccc", ""},
                                           {"yesterday", ""}};
    rf_autojson json_t *snapshots = rf_restic_snapshots_parse(
        "[{\"id\":\"aaaa11\",\"time\":\"2026-03-01T02:00:30.123456789+01:00\",\"tags\":[\"guest=crm\"]},"
        "{\"id\":\"bbbb22\",\"time\":\"2026-03-01T23:30:00Z\",\"tags\":[\"richtfest\",\"guest=crm\"]},"
        "{\"id\":\"cccc33\",\"time\":\"2026-03-03T00:00:00Z\",\"tags\":[\"guest=crm2\",\"node=crm\"]},{}]");
    (void)state;
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        const char *id = rf_json_string(rf_series_choose(&legacy, snapshots, cases[i][0], NULL), "id");
        assert_string_equal(id ? id : "", cases[i][1]);
    }
}

static void the_own_lineage_comes_before_newer_backups_of_the_name(void **state)
{
    rf_autojson json_t *snapshots = json_array();
    (void)state;
    add(snapshots, "untagged", sunday, NULL, NULL);
    assert_string_equal(chosen(&legacy, snapshots, NULL), "untagged");
    assert_false(rf_series_conflicts(&legacy, snapshots));
    assert_true(rf_series_conflicts(&recreated, snapshots));
    add(snapshots, "real", sunday + DAY, "real", "n2");
    add(snapshots, "stranger", sunday + 2 * DAY, "other", "m1");
    add(snapshots, "clone", sunday + 3 * DAY, "real", "m1");
    assert_string_equal(chosen(&legacy, snapshots, NULL), "real");
    assert_string_equal(chosen(&recreated, snapshots, NULL), "real");
    assert_string_equal(chosen(&diskless, snapshots, NULL), "real");
    add(snapshots, "empty", sunday + 4 * DAY, "empty", "n1");
    assert_string_equal(chosen(&legacy, snapshots, NULL), "real");
    assert_string_equal(chosen(&recreated, snapshots, NULL), "empty");
    assert_string_equal(chosen(&recreated, snapshots, "2026-03-04"), "real");
    assert_false(rf_series_conflicts(&recreated, snapshots));
    rf_autojson json_t *managed = rf_series_managed(&legacy, snapshots);
    assert_int_equal(json_array_size(managed), 2);
    assert_true(rf_snapshot_find(managed, "untagged") && rf_snapshot_find(managed, "real"));
}

static void a_node_with_another_id_restores_the_newest(void **state)
{
    rf_autojson json_t *snapshots = json_array();
    (void)state;
    add(snapshots, "untagged", sunday, NULL, NULL);
    add(snapshots, "real", sunday + DAY, "real", "m1");
    assert_string_equal(chosen(&diskless, snapshots, NULL), "real");
    assert_string_equal(chosen(&legacy, snapshots, NULL), "real");
}

static void only_its_id_selects_a_future_backup(void **state)
{
    rf_autojson json_t *snapshots = json_array();
    (void)state;
    add(snapshots, "real", sunday, "real", "n1");
    add(snapshots, "aaaa", future, "real", "n1");
    add(snapshots, "bbbb", future, "empty", "n1");
    assert_string_equal(chosen(&legacy, snapshots, NULL), "real");
    assert_string_equal(chosen(&legacy, snapshots, "aaaa"), "aaaa");
    assert_string_equal(chosen(&recreated, snapshots, NULL), "");
    rf_autojson json_t *managed = rf_series_managed(&legacy, snapshots);
    assert_int_equal(json_array_size(managed), 1);
}

static void assert_kept(unsigned daily, unsigned weekly, unsigned monthly, unsigned yearly, const char *expected)
{
    const rf_profile policy = {.backup.keep = {daily, weekly, monthly, yearly}};
    rf_autojson json_t *snapshots = json_array();
    rf_autofree char *kept = NULL;
    for (int age = 0; age < 70; age++) {
        rf_autofree char *id = rf_format("%d", age);
        add(snapshots, id, sunday - age * DAY, "real", "n1");
    }
    add(snapshots, "manual", sunday - HOUR, "real", "n1");
    rf_autojson json_t *expired = rf_series_expired(policy.backup.keep, snapshots);
    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        const char *id = rf_json_string(json_array_get(snapshots, i), "id");
        if (!rf_snapshot_find(expired, id))
            rf_append(&kept, "%s%s", kept ? " " : "", id);
    }
    assert_string_equal(kept, expected);
}

static void retention_keeps_the_last_backup_of_each_period(void **state)
{
    (void)state;
    assert_kept(1, 0, 0, 0, "0 manual");
    assert_kept(3, 3, 0, 0, "0 1 2 7 14 manual");
    assert_kept(1, 0, 3, 0, "0 1 29 manual");
    assert_kept(1, 0, 12, 0, "0 1 29 60 69 manual"); /* the oldest stays while periods are left */
    assert_kept(1, 0, 0, 2, "0 60 manual");
}

static void tag(json_t *snapshots, const char *key, json_t *value)
{
    json_object_set_new(json_array_get(snapshots, json_array_size(snapshots) - 1), key, value);
}

static void add_in(json_t *snapshots, const char *id, time_t when, time_t epoch)
{
    add(snapshots, id, when, "real", "n2");
    tag(snapshots, "epoch", json_integer(epoch));
}

static void a_former_member_is_not_foreign(void **state)
{
    rf_autojson json_t *snapshots = json_array();
    rf_autoerror rf_error *error = NULL;
    (void)state;
    add(snapshots, "aaaa", sunday, "real", "n1");
    add(snapshots, "bbbb", sunday + DAY, "real", "gone");
    const json_t *older = rf_series_choose(&legacy, snapshots, NULL, NULL);
    assert_int_equal(rf_series_refuse_older(&legacy, snapshots, NULL, older, &error), -1);
    rf_autofree char *text = rf_error_text(error);
    assert_true(strstr(text, "aaaa") && strstr(text, "bbbb"));
    assert_int_equal(rf_series_refuse_older(&diskless, snapshots, NULL, older, NULL), -1);
    assert_int_equal(rf_series_refuse_older(&legacy, snapshots, "aaaa", older, NULL), 0);
    assert_int_equal(rf_series_refuse_older(&legacy, snapshots, "2026-03-01", older, NULL), 0);
    tag(snapshots, "cluster", json_string("c"));
    assert_string_equal(chosen(&legacy, snapshots, NULL), "bbbb");
    assert_string_equal(chosen(&diskless, snapshots, NULL), "bbbb");
    rf_autojson json_t *managed = rf_series_managed(&legacy, snapshots);
    assert_int_equal(json_array_size(managed), 2);
}

static void what_a_former_host_writes_after_a_failover_is_not_the_newest(void **state)
{
    struct rf_series successor = legacy;
    rf_autojson json_t *snapshots = json_array();
    (void)state;
    successor.lineage.fork = (struct rf_fork){.epoch = sunday + HOUR, .term = sunday + HOUR};
    add_in(snapshots, "before", sunday, 0);
    add_in(snapshots, "cut off", sunday + 2 * HOUR, 0);
    assert_string_equal(chosen(&successor, snapshots, NULL), "before");
    add_in(snapshots, "after", sunday + 3 * HOUR, sunday + HOUR);
    add_in(snapshots, "still cut off", sunday + 4 * HOUR, 0);
    assert_string_equal(chosen(&successor, snapshots, NULL), "after");
    assert_string_equal(chosen(&diskless, snapshots, NULL), "after");
    rf_autojson json_t *of_former_host = rf_series_managed(&legacy, snapshots);
    assert_null(rf_snapshot_find(of_former_host, "after"));
    add(snapshots, "by 0.2.0", sunday + 5 * HOUR, "real", "n2");
    assert_string_equal(chosen(&successor, snapshots, NULL), "by 0.2.0");
}

static void a_repair_on_the_former_host_costs_its_successor_no_backup(void **state)
{
    const rf_profile daily = {.backup.keep.daily = 7};
    const time_t failover = sunday + HOUR, repair = sunday + 2 * HOUR;
    rf_autojson json_t *snapshots = json_array();
    (void)state;
    add_in(snapshots, "repaired", repair + 1, repair);
    tag(snapshots, "term", json_integer(0));
    for (int day = 1; day <= 5; day++)
        add_in(snapshots, day == 5 ? "last" : "real", sunday + day * DAY, failover);
    add_in(snapshots, "still cut off", sunday + 5 * DAY + HOUR, repair);
    tag(snapshots, "term", json_integer(0));
    assert_string_equal(chosen(&diskless, snapshots, NULL), "last");
    rf_autojson json_t *expired = rf_series_expired(daily.backup.keep, snapshots);
    assert_int_equal(json_array_size(expired), 1);
    assert_non_null(rf_snapshot_find(expired, "repaired"));
}

static void the_last_backup_before_a_failover_stays_for_thirty_days(void **state)
{
    const rf_profile daily = {.backup.keep.daily = 1};
    rf_autojson json_t *snapshots = json_array();
    (void)state;
    add_in(snapshots, "earlier", sunday - HOUR, 0);
    add_in(snapshots, "last", sunday, 0);
    add_in(snapshots, "cut off", sunday + 2 * HOUR, 0);
    add_in(snapshots, "new", sunday + 29 * DAY, sunday + HOUR);
    rf_autojson json_t *first = rf_series_expired(daily.backup.keep, snapshots);
    assert_true(rf_snapshot_find(first, "earlier") && json_array_size(first) == 1);
    add_in(snapshots, "newer", sunday + 31 * DAY, sunday + HOUR);
    rf_autojson json_t *later = rf_series_expired(daily.backup.keep, snapshots);
    assert_non_null(rf_snapshot_find(later, "last"));
}

static void a_guest_overrides_single_periods_of_the_retention(void **state)
{
    static const char text[] =
        "{richtfest: 1, node: {id: n1}, guests: [{name: crm, backup: {keep: {weekly: 0, yearly: 10}}}, "
        "{name: n1, backup: {keep: {daily: 1}}}, {name: web, backup: {every: 1h}}], "
        "backup: {repository: /srv, keep: {daily: 30}}}";
    static const struct {
        const char *key, *name;
        struct rf_retention keep;
    } rows[] = {{"guest", "crm", {30, 0, 12, 10}},
                {"guest", "n1", {1, 4, 12, 0}},
                {"guest", "web", {30, 4, 12, 0}},
                {"node", "n1", {30, 4, 12, 0}}};
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *parsed = rf_profile_glean("", text, sizeof(text) - 1, &problems);
    (void)state;
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        const struct rf_retention keep =
            rf_series_retention(&(struct rf_series){parsed, rows[i].key, rows[i].name, {.id = ""}});
        assert_memory_equal(&keep, &rows[i].keep, sizeof(keep));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_former_member_is_not_foreign),
        cmocka_unit_test(what_a_former_host_writes_after_a_failover_is_not_the_newest),
        cmocka_unit_test(a_repair_on_the_former_host_costs_its_successor_no_backup),
        cmocka_unit_test(the_last_backup_before_a_failover_stays_for_thirty_days),

        cmocka_unit_test(at_selects_by_local_time_or_id),
        cmocka_unit_test(the_own_lineage_comes_before_newer_backups_of_the_name),
        cmocka_unit_test(a_node_with_another_id_restores_the_newest),
        cmocka_unit_test(only_its_id_selects_a_future_backup),
        cmocka_unit_test(retention_keeps_the_last_backup_of_each_period),
        cmocka_unit_test(a_guest_overrides_single_periods_of_the_retention),
    };
    setenv("TZ", "CET-1", 1);
    tzset();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
