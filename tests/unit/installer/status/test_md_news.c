/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What mdadm's monitor said, kept for who asks later. */
#include "installer/status/md_event.h"
#include "installer/status/md_news.h"
#include "tests/unit/unit.h"

/* As `richtfest md-event` does it: one process for each event. */
static void say_lacking(const char *path, const char *event, const char *array, const char *component, unsigned lacking)
{
    rf_autofree char *step = NULL, *title = NULL, *message = NULL;
    struct rf_event one;
    const struct rf_md_news news = {.event = event,
                                    .array = array,
                                    .component = component,
                                    .lacking = lacking,
                                    .gone = rf_md_news_gone(path, array)};
    assert_true(rf_md_event(&news, &one, &step, &title, &message));
    rf_autoevents rf_events *events = rf_events_new("n1");
    rf_events_add(events, rf_sink_md_news(path, event));
    rf_emit(events, &one);
    rf_emit_message(events, RF_DONE, "the mdadm event was reported");
}

static void say(const char *path, const char *event, const char *array, const char *component)
{
    say_lacking(path, event, array, component, 0);
}

static json_t *arrays(const char *system, const char *data)
{
    return json_pack("[{s:s,s:s},{s:s,s:s}]", "name", "system", "state", system, "name", "data", "state", data);
}

/* The text without its times. */
static void assert_news(const char *path, json_t *now, const char *expected)
{
    rf_autojson json_t *news = rf_md_news_json(path), *list = now;
    rf_autofree char *text = rf_md_news_text(news, list), *rest = rf_strdup("");
    for (const char *line = text; *line; line += strcspn(line, "\n") + 1) {
        const char *words = strstr(line, ": ");
        assert_int_equal(words[-1], 'Z'); /* ISO 8601 */
        rf_append(&rest, "%.*s", (int)strcspn(words + 2, "\n") + 1, words + 2);
    }
    assert_string_equal(rest, expected);
}

static void the_last_failure_stays_until_the_array_is_whole(void **state)
{
    (void)state;
    rf_autofree char *path = rf_format("%s/md_news.json", unit_scratch());
    assert_news(path, arrays("clean", "degraded"), "");
    say(path, "Fail", "system", "sdb3 (serial S2)");
    say(path, "Fail", "data", "sdb4 (serial S2)");
    say(path, "RebuildStarted", "data", NULL);
    say(path, "Rebuild20", "data", NULL);
    assert_news(path, arrays("degraded", "rebuilding"),
                "array system has lost its member sdb3 (serial S2) and continues with the others\n"
                "array data has lost its member sdb4 (serial S2) and continues with the others\n");
    say(path, "SpareActive", "system", "sdc3");
    assert_news(path, arrays("degraded", "rebuilding"),
                "array data has lost its member sdb4 (serial S2) and continues with the others\n");
    assert_news(path, arrays("clean", "clean"), ""); /* mended while no monitor ran */
}

/* The node was restarted before anybody looked. */
static void which_member_is_lost_is_known_after_a_restart(void **state)
{
    (void)state;
    rf_autofree char *path = rf_format("%s/restart.json", unit_scratch());
    say(path, "Fail", "data", "sdb4 (serial S2)");
    say(path, "DegradedArray", "data", NULL);
    assert_news(path, arrays("clean", "degraded"),
                "array data has lost its member sdb4 (serial S2) and continues with the others\n");
    say(path, "DeviceDisappeared", "data", NULL);
    say(path, "DegradedArray", "data", NULL);
    assert_news(path, arrays("clean", "degraded"), "array data is degraded\n");
}

static void two_are_lost_and_one_is_replaced(void **state)
{
    (void)state;
    rf_autofree char *path = rf_format("%s/two.json", unit_scratch());
    say_lacking(path, "Fail", "data", "sdb4", 1);
    say_lacking(path, "Fail", "data", "sdc4", 2);
    say_lacking(path, "RebuildFinished", "data", NULL, 1);
    say_lacking(path, "SpareActive", "data", "sdd4", 1);
    assert_news(path, arrays("clean", "degraded"),
                "array data has lost its member sdc4 and continues with the others\n");
    say_lacking(path, "SpareActive", "data", "sde4", 0);
    assert_news(path, arrays("clean", "degraded"), "");
}

static void an_array_that_is_gone_is_news(void **state)
{
    (void)state;
    rf_autofree char *path = rf_format("%s/gone.json", unit_scratch());
    say(path, "DeviceDisappeared", "data", NULL);
    assert_news(path, json_array(), "array data has stopped\n");
    say(path, "NewArray", "data", NULL);
    assert_news(path, json_array(), "");
}

static void a_file_that_can_not_be_read_says_nothing(void **state)
{
    (void)state;
    rf_autofree char *path = rf_format("%s/bad.json", unit_scratch());
    assert_int_equal(rf_write_file(path, "[", 1, 0600, NULL), 0);
    assert_news(path, arrays("degraded", "degraded"), "");
    say(path, "DegradedArray", "data", NULL);
    assert_news(path, arrays("degraded", "degraded"), "array data is degraded\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_failure_stays_until_the_array_is_whole),
        cmocka_unit_test(which_member_is_lost_is_known_after_a_restart),
        cmocka_unit_test(two_are_lost_and_one_is_replaced),
        cmocka_unit_test(an_array_that_is_gone_is_news),
        cmocka_unit_test(a_file_that_can_not_be_read_says_nothing),
    };
    return cmocka_run_group_tests_name("installer/md_news", tests, unit_scratch_open, unit_scratch_close);
}
