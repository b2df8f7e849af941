/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "postinstall/guest/untold.h"
#include "tests/unit/postinstall/fixture.h"

static const char guests[] = "  - {name: web, recipe: plain}\n";

static char *said(struct fixture *fixture)
{
    const struct rf_node_guest *guest = &fixture->model->guests[0];
    assert_int_equal(rf_step_untold.probe(&fixture->env, guest, NULL), RF_PROBE_TODO);
    assert_int_equal(rf_step_untold.apply(&fixture->env, guest, NULL), 0);
    assert_int_equal(rf_step_untold.probe(&fixture->env, guest, NULL), RF_PROBE_DONE);
    rf_events_free(fixture->events); /* all is written then */
    fixture->events = fixture->env.events = rf_events_new("test");
    char *text = fixture_read(fixture, "/events.jsonl");
    return text ? text : rf_strdup("");
}

static void a_change_is_said_once(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, guests, NULL, rf_runner_dry());
    rf_autofree char *first = said(&fixture), *second = NULL;
    assert_null(strstr(first, "web")); /* as its seed told it */
    rf_autofree char *stream = rf_format("%s/events.jsonl", fixture.root);
    rf_events_add(fixture.events, rf_sink_file(stream, NULL));
    free(fixture.profile->node.admins[0].name);
    fixture.profile->node.admins[0].name = rf_strdup("anna");
    free(fixture.profile->node.timezone);
    fixture.profile->node.timezone = rf_strdup("UTC");
    second = said(&fixture);
    assert_non_null(strstr(
        second,
        "profile changes are not applied to web (node.admins, node.timezone), because recipe 'plain' does not "
        "reconfigure its guests; apply them manually in the guest; admins removed from node.admins can still log in"));
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_change_is_said_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
