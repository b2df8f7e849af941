/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/monitor/load.h"
#include "tests/unit/postinstall/fixture.h"

/* A guest with two cores that has used `seconds` of CPU time and written 1000 bytes in each of them. */
static json_t *sample(int clock, int instance, int seconds)
{
    return json_pack("{s:i,s:i,s:{s:i,s:i},s:{s:{s:i,s:i,s:i,s:i}}}", "time", clock, "clock", clock, "node", "cores", 8,
                     "cpu_seconds", seconds, "guests", "crm", "instance", instance, "cores", 2, "cpu_seconds", seconds,
                     "written", seconds * 1000);
}

static void a_point_is_the_average_between_samples(void **state)
{
    (void)state;
    rf_autojson json_t *before = sample(100, 1, 50), *after = sample(200, 1, 130), *restarted = sample(200, 2, 130);
    rf_autojson json_t *point = rf_load_point(before, after), *gap = rf_load_point(before, restarted);
    const json_t *crm = json_object_get(json_object_get(point, "guests"), "crm");
    assert_int_equal(rf_json_integer(crm, "cpu", -1), 40);
    assert_int_equal(rf_json_integer(crm, "written", -1), 800);
    assert_int_equal(rf_json_integer(json_object_get(point, "node"), "cpu", -1), 10);
    assert_int_equal(json_object_size(json_object_get(gap, "guests")), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_point_is_the_average_between_samples),
    };
    return cmocka_run_group_tests_name("postinstall/monitor/load", tests, NULL, NULL);
}
