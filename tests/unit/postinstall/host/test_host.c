/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The profile names another host name or time zone than the running node has. */
#include "postinstall/host/host.h"
#include "postinstall/plan.h"
#include "tests/unit/postinstall/fixture.h"

#include <unistd.h>

#define KERNEL "/proc/sys/kernel/hostname"
#define CERTIFICATES "/etc/cockpit/ws-certs.d/"
#define LINES "127.0.0.1 localhost\n127.0.1.1\told.example old\n192.0.2.7 backup # by hand\n"

static void link_zone(const struct fixture *fixture, const char *target)
{
    rf_autofree char *link = rf_format("%s/etc/localtime", fixture->root);
    unlink(link);
    assert_int_equal(symlink(target, link), 0);
}

/* As it was installed with another name and zone, and as a person has changed it since. */
static void open_node(struct fixture *fixture)
{
    fixture_open(fixture, NULL, rf_runner_dry());
    fixture_write(fixture, KERNEL, "old\n", 0644);
    fixture_write(fixture, RF_HOSTNAME_FILE, "old\n", 0644);
    fixture_write(fixture, RF_HOSTS_FILE, LINES, 0644);
    fixture_write(fixture, RF_TIMEZONE_FILE, "UTC\n", 0644);
    fixture_write(fixture, "/usr/share/zoneinfo/Europe/Berlin", "TZif", 0644);
    fixture_write(fixture, CERTIFICATES "0-self-signed.key", "key", 0640);
    fixture_write(fixture, CERTIFICATES "0-self-signed.cert", "old", 0644);
    fixture_write(fixture, CERTIFICATES "10-own.cert", "own", 0644);
    link_zone(fixture, "../usr/share/zoneinfo/UTC");
}

static bool there(const struct fixture *fixture, const char *path)
{
    rf_autofree char *full = rf_format("%s%s", fixture->root, path);
    return rf_exists(full);
}

static enum rf_probe probe(struct fixture *fixture, const struct rf_step_ops *ops)
{
    return ops->probe(&fixture->env, fixture->model, NULL);
}

static void the_name_is_taken_over(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture);
    assert_int_equal(probe(&fixture, &rf_step_hostname), RF_PROBE_TODO);
    assert_int_equal(rf_step_hostname.apply(&fixture.env, fixture.model, NULL), 0);
    assert_string_equal(rf_runner_dry_text(fixture.runner), "hostname n1\n");
    assert_int_equal(probe(&fixture, &rf_step_hostname), RF_PROBE_TODO); /* nobody has told the kernel */
    fixture_write(&fixture, KERNEL, "n1\n", 0644);
    assert_int_equal(probe(&fixture, &rf_step_hostname), RF_PROBE_DONE);
    rf_autofree char *hosts = fixture_read(&fixture, RF_HOSTS_FILE), *name = fixture_read(&fixture, RF_HOSTNAME_FILE);
    assert_string_equal(name, "n1\n");
    assert_string_equal(hosts,
                        "127.0.0.1 localhost\n127.0.1.1 n1.musterkunde.example n1\n192.0.2.7 backup # by hand\n");
    assert_false(there(&fixture, CERTIFICATES "0-self-signed.key"));
    assert_false(there(&fixture, CERTIFICATES "0-self-signed.cert"));
    assert_true(there(&fixture, CERTIFICATES "10-own.cert"));
    fixture_close(&fixture);
}

/* The kernel knows no domains, and neither does Cockpit's certificate. */
static void another_domain_changes_only_its_line(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture);
    fixture_write(&fixture, KERNEL, "n1\n", 0644);
    fixture_write(&fixture, RF_HOSTNAME_FILE, "n1\n", 0644);
    fixture_write(&fixture, RF_HOSTS_FILE, "::1 localhost\n", 0644);
    assert_int_equal(probe(&fixture, &rf_step_hostname), RF_PROBE_TODO);
    assert_int_equal(rf_step_hostname.apply(&fixture.env, fixture.model, NULL), 0);
    assert_int_equal(probe(&fixture, &rf_step_hostname), RF_PROBE_DONE);
    assert_string_equal(rf_runner_dry_text(fixture.runner), "");
    assert_true(there(&fixture, CERTIFICATES "0-self-signed.cert"));
    rf_autofree char *hosts = fixture_read(&fixture, RF_HOSTS_FILE);
    assert_string_equal(hosts, "127.0.1.1 n1.musterkunde.example n1\n::1 localhost\n");
    fixture_close(&fixture);
}

/* What a person sets apart otherwise, or adds, is no difference: no run writes it anew. */
static void further_names_on_that_line_are_no_difference(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture);
    fixture_write(&fixture, KERNEL, "n1\n", 0644);
    fixture_write(&fixture, RF_HOSTNAME_FILE, "n1\n", 0644);
    fixture_write(&fixture, RF_HOSTS_FILE, "127.0.1.1 \t n1.musterkunde.example\tn1 www\n", 0644);
    assert_int_equal(probe(&fixture, &rf_step_hostname), RF_PROBE_DONE);
    fixture_write(&fixture, RF_HOSTS_FILE, "127.0.1.1", 0644);
    assert_int_equal(probe(&fixture, &rf_step_hostname), RF_PROBE_TODO);
    assert_int_equal(rf_step_hostname.apply(&fixture.env, fixture.model, NULL), 0);
    rf_autofree char *hosts = fixture_read(&fixture, RF_HOSTS_FILE);
    assert_string_equal(hosts, "127.0.1.1 n1.musterkunde.example n1");
    fixture_close(&fixture);
}

static void the_time_zone_is_taken_over(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture);
    assert_int_equal(probe(&fixture, &rf_step_timezone), RF_PROBE_TODO);
    assert_int_equal(rf_step_timezone.apply(&fixture.env, fixture.model, NULL), 0);
    assert_int_equal(probe(&fixture, &rf_step_timezone), RF_PROBE_DONE);
    rf_autofree char *link = rf_format("%s/etc/localtime", fixture.root), *written = NULL;
    char target[64] = "";
    assert_true(readlink(link, target, sizeof(target) - 1) > 0);
    assert_string_equal(target, "/usr/share/zoneinfo/Europe/Berlin");
    written = fixture_read(&fixture, RF_TIMEZONE_FILE);
    assert_string_equal(written, "Europe/Berlin\n");
    link_zone(&fixture, "../usr/share/zoneinfo/Europe/Berlin"); /* as timedatectl(1) writes it */
    assert_int_equal(probe(&fixture, &rf_step_timezone), RF_PROBE_DONE);
    fixture_close(&fixture);
}

static void a_zone_that_this_root_lacks_changes_nothing(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    open_node(&fixture);
    free(fixture.profile->node.timezone);
    fixture.profile->node.timezone = rf_strdup("Europe/Nowhere");
    assert_int_equal(rf_step_timezone.apply(&fixture.env, fixture.model, &error), -1);
    assert_error(error, "node.timezone: time zone Europe/Nowhere is not available in this image");
    rf_autojson json_t *facts = rf_host_facts(fixture.root);
    assert_string_equal(rf_json_string(facts, "timezone"), "UTC");
    fixture_close(&fixture);
}

static char *planned(const struct fixture *fixture, const json_t *facts)
{
    rf_autoplan rf_plan *plan = rf_plan_new();
    char *text = rf_strdup("");
    rf_node_plan_add(fixture->model, facts, plan);
    for (size_t i = 0; i < plan->count; i++)
        if (plan->steps[i].ops == &rf_step_hostname || plan->steps[i].ops == &rf_step_timezone)
            rf_append(&text, "%s: %s\n", plan->steps[i].id, plan->steps[i].title);
    return text;
}

/* An installation writes both by itself, and a node that has them gets no step. */
static void the_plan_has_them_where_they_differ(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture);
    rf_autojson json_t *facts = json_pack("{s:o}", "host", rf_host_facts(fixture.root));
    rf_autojson json_t *same = json_pack("{s:{s:s,s:s,s:s,s:s}}", "host", "running", "n1", "hostname", "n1", "hosts",
                                         "n1.musterkunde.example n1", "timezone", "Europe/Berlin");
    rf_autofree char *differs = planned(&fixture, facts), *none = planned(&fixture, same),
                     *blank = planned(&fixture, NULL);
    assert_string_equal(differs, "hostname: Change the node's hostname to n1.musterkunde.example\ntimezone: Change the "
                                 "node's time zone to Europe/Berlin\n");
    assert_string_equal(none, "");
    assert_string_equal(blank, "");
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_name_is_taken_over),
        cmocka_unit_test(another_domain_changes_only_its_line),
        cmocka_unit_test(further_names_on_that_line_are_no_difference),
        cmocka_unit_test(the_time_zone_is_taken_over),
        cmocka_unit_test(a_zone_that_this_root_lacks_changes_nothing),
        cmocka_unit_test(the_plan_has_them_where_they_differ),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
