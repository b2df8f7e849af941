// SPDX-License-Identifier: GPL-3.0-or-later
#include "postinstall/model/record.h"
#include "postinstall/monitor/load_history.h"
#include "tests/unit/postinstall/fixture.h"

enum { HOUR = 3600, DAY = 24 * HOUR, START = 20000 * DAY };

static void record(const struct fixture *fixture, int time, int memory)
{
    rf_autojson json_t *sample =
        json_pack("{s:i,s:i,s:{s:i},s:{s:{s:i,s:i},s:{s:i}}}", "time", time, "clock", time, "node", "memory", memory,
                  "guests", "crm", "instance", 1, "memory", memory, "dc1", "instance", 1);
    assert_int_equal(rf_load_record(fixture->model, sample, NULL), 0);
}

static json_int_t memory_of(const json_t *points, size_t index)
{
    const json_t *guests = json_object_get(json_array_get(points, index), "guests");
    return rf_json_integer(json_object_get(guests, "crm"), "memory", -1);
}

static void an_hour_is_averaged_across_a_reboot(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    record(&fixture, START, 0);
    record(&fixture, START + 180, 100);
    rf_record_remove(rf_record(fixture.model->root, RF_REC_LOAD, NULL), NULL);
    record(&fixture, START + 900, 0);
    record(&fixture, START + 1080, 300);
    record(&fixture, START + HOUR, 700);
    rf_autojson json_t *day = rf_load_history(fixture.model, START + HOUR, 24, NULL),
                       *month = rf_load_history(fixture.model, START + HOUR, RF_LOAD_HOURS_MAX, "crm");
    assert_int_equal(json_array_size(day), 3);
    assert_int_equal(memory_of(day, 0), 100);
    assert_int_equal(json_object_size(json_object_get(json_array_get(day, 0), "guests")), 2);
    assert_int_equal(json_array_size(month), 2);
    assert_int_equal(memory_of(month, 0), 200);
    assert_int_equal(memory_of(month, 1), 700);
    assert_int_equal(json_object_size(json_object_get(json_array_get(month, 0), "guests")), 1);
    fixture_close(&fixture);
}

static void a_month_is_kept_in_spite_of_a_wrong_clock(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    for (int day = 0; day <= 40; day++)
        record(&fixture, START + day * DAY, day);
    rf_autojson json_t *month = rf_load_history(fixture.model, START + 40 * DAY, RF_LOAD_HOURS_MAX, NULL),
                       *files = rf_record_keys(fixture.model->root, RF_REC_LOAD_DAY);
    assert_int_equal(json_array_size(files), 32);
    assert_int_equal(memory_of(month, 0), 9);
    record(&fixture, START + 4000 * DAY, 0);
    rf_autojson json_t *rest = rf_load_history(fixture.model, START + 40 * DAY, RF_LOAD_HOURS_MAX, NULL);
    assert_int_equal(json_array_size(rest), 31);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_hour_is_averaged_across_a_reboot),
        cmocka_unit_test(a_month_is_kept_in_spite_of_a_wrong_clock),
    };
    return cmocka_run_group_tests_name("postinstall/monitor/load_history", tests, NULL, NULL);
}
