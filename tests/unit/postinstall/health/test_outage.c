/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A guest that dies on a Monday is told of on that Monday; and one that somebody shut down is not started against his will. */
#include "base/core/paths.h"
#include "postinstall/health/login_look.h"
#include "postinstall/health/outage.h"
#include "postinstall/health/probe_record.h"
#include "postinstall/libvirt/off.h"
#include "tests/unit/postinstall/domains.h"
#include "tests/unit/postinstall/libvirt_faults.h"

#define SETTLED RF_STATE_GUESTS "/dc1/settled.json"

/* As the watch does when it has reported it. */
static void tell(const struct fixture *fixture, bool over)
{
    rf_autojson json_t *news = json_pack("[{s:s,s:b}]", "guest", "dc1", "over", over);
    rf_outage_told(fixture->model, news);
}

static void one_miss_is_no_alarm(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    fixture_write(&fixture, SETTLED, "{}", 0600);
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    assert_int_equal(rf_outage_note(guest, true, false), RF_OUTAGE_NO_NEWS);
    assert_int_equal(rf_outage_note(guest, false, false), RF_OUTAGE_NO_NEWS);
    assert_int_equal(rf_outage_note(guest, true, false), RF_OUTAGE_NO_NEWS); /* it has passed, and nobody was told */
    assert_int_equal(rf_outage_note(guest, false, false), RF_OUTAGE_NO_NEWS);
    assert_int_equal(rf_outage_note(guest, false, false), RF_OUTAGE_BEGUN);
    assert_int_equal(rf_outage_note(guest, false, false), RF_OUTAGE_BEGUN); /* killed before anybody was told */
    tell(&fixture, false);
    assert_int_equal(rf_outage_note(guest, false, false), RF_OUTAGE_NO_NEWS); /* once */
    assert_int_equal(rf_outage_note(guest, true, false), RF_OUTAGE_OVER);
    assert_int_equal(rf_outage_note(guest, true, false), RF_OUTAGE_OVER);
    tell(&fixture, true);
    assert_int_equal(rf_outage_note(guest, true, false), RF_OUTAGE_NO_NEWS);
    assert_int_equal(rf_outage_note(guest, false, true), RF_OUTAGE_BEGUN);
    fixture_close(&fixture);
}

static const char *message(const json_t *news)
{
    return json_array_size(news) ? rf_json_string(json_array_get(news, 0), "message") : "";
}

static json_t *look(const struct fixture *fixture)
{
    rf_autojson json_t *looks = rf_outage_look(fixture->model);
    json_t *news = rf_outage_judge(fixture->model, looks, true);
    rf_outage_told(fixture->model, news);
    return news;
}

static bool runs(const struct fixture *fixture)
{
    return rf_domain_running(&fixture->model->guests[0], NULL) == 1;
}

static void who_was_shut_down_stays_off(void **state)
{
    (void)state;
    DEFINED(fixture, fixture_guests);
    rf_autodomain virDomainPtr domain = domain_of(&fixture, "dc1");
    assert_int_equal(virDomainCreate(domain), 0);
    assert_int_equal(virDomainShutdown(domain), 0);
    rf_autojson json_t *making = look(&fixture);
    assert_int_equal(json_array_size(making), 0); /* who makes it looks after it */
    fixture_write(&fixture, SETTLED, "{}", 0600);
    rf_autojson json_t *first = look(&fixture), *second = look(&fixture), *third = look(&fixture);
    assert_int_equal(json_array_size(first) + json_array_size(third), 0);
    assert_string_equal(message(second), "dc1 is unhealthy: the guest was shut down");
    assert_false(runs(&fixture));
    rf_autofree char *probes = fixture_read(&fixture, RF_STATE_GUESTS "/dc1/probes.json");
    assert_non_null(strstr(probes, "the guest was shut down"));
}

static void whose_qemu_died_is_started_again(void **state)
{
    (void)state;
    DEFINED(fixture, fixture_guests);
    rf_autofree char *core = rf_format("%s/core", fixture.root);
    rf_autodomain virDomainPtr domain = domain_of(&fixture, "dc1");
    const char *words;
    fixture_write(&fixture, SETTLED, "{}", 0600);
    assert_int_equal(virDomainCreate(domain), 0);
    assert_int_equal(virDomainCoreDump(domain, core, VIR_DUMP_CRASH), 0);
    assert_int_equal(rf_off_why(domain, &words), RF_OFF_DIED);
    rf_autojson json_t *news = look(&fixture);
    assert_string_equal(message(news), "dc1 is unhealthy: its QEMU process exited unexpectedly; it was restarted");
    assert_true(runs(&fixture));
}

/* A run may fetch an image for hours: nobody was told meanwhile that another guest was gone. */
static void who_dies_while_the_node_is_changed_is_told_of(void **state)
{
    (void)state;
    DEFINED(fixture, fixture_guests);
    rf_autofree char *core = rf_format("%s/core", fixture.root);
    rf_autodomain virDomainPtr domain = domain_of(&fixture, "dc1");
    fixture_write(&fixture, SETTLED, "{}", 0600);
    for (size_t died = 0; died < 2; died++) {
        rf_autojson json_t *looks = rf_outage_look_dead(fixture.model),
                           *news = rf_outage_judge(fixture.model, looks, false);
        assert_string_equal(message(news), died ? "dc1 is unhealthy: its QEMU process exited unexpectedly; it will be "
                                                  "restarted when the current run on this node has finished"
                                                : "");
        rf_outage_told(fixture.model, news);
        assert_false(runs(&fixture));
        if (!died) {
            assert_int_equal(virDomainCreate(domain), 0);
            assert_int_equal(virDomainCoreDump(domain, core, VIR_DUMP_CRASH), 0);
        }
    }
    rf_autojson json_t *later = look(&fixture);
    assert_int_equal(json_array_size(later), 0);
    assert_true(runs(&fixture));
}

/* A login that hangs held back for minutes that a dead guest was started again. */
static void logins_are_asked_behind_the_look(void **state)
{
    (void)state;
    DEFINED(fixture, fixture_guests);
    rf_autodomain virDomainPtr domain = domain_of(&fixture, "dc1");
    fixture_write(&fixture, SETTLED, "{}", 0600);
    assert_int_equal(virDomainCreate(domain), 0);
    rf_autojson json_t *news = look(&fixture);
    rf_autofree char *quick = fixture_read(&fixture, RF_STATE_GUESTS "/dc1/probes.json");
    assert_non_null(strstr(quick, "guest agent"));
    assert_null(strstr(quick, "Kerberos ticket"));
    rf_login_look(fixture.model);
    rf_autofree char *all = fixture_read(&fixture, RF_STATE_GUESTS "/dc1/probes.json");
    assert_non_null(strstr(all, "Kerberos ticket"));
    assert_int_equal(rf_login_turn(&fixture.model->guests[0]), RF_ASK_NOTHING);
}

/* Somebody starts it while the others are asked. */
static void one_that_was_not_asked_is_not_called_well(void **state)
{
    (void)state;
    DEFINED(fixture, fixture_guests);
    rf_autodomain virDomainPtr domain = domain_of(&fixture, "dc1");
    fixture_write(&fixture, SETTLED, "{}", 0600);
    assert_int_equal(rf_outage_note(&fixture.model->guests[0], false, true), RF_OUTAGE_BEGUN);
    assert_int_equal(virDomainCreate(domain), 0);
    faults()->states = 1;
    rf_autojson json_t *news = look(&fixture);
    assert_string_equal(message(news), "");
    assert_int_equal(rf_outage_note(&fixture.model->guests[0], true, false), RF_OUTAGE_OVER); /* not yet told */
}

/* Its daemon does not come up any more: nobody would start a guest again, or even see that one is gone. */
static void without_libvirt_somebody_is_told(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    fixture_write(&fixture, SETTLED, "{}", 0600);
    rf_libvirt_free(fixture.model->libvirt);
    fixture.model->libvirt = rf_libvirt_new("test:///nowhere", 0);
    rf_autojson json_t *first = look(&fixture), *second = look(&fixture), *third = look(&fixture);
    assert_int_equal(json_array_size(first) + json_array_size(third), 0);
    assert_int_equal(json_array_size(second), 1); /* dc2 is still being made */
    assert_non_null(strstr(message(second), "dc1 is unhealthy: state unknown: cannot connect to libvirt"));
    fixture_close(&fixture);
}

/* What the quick look does not ask keeps its history. */
static void what_was_not_asked_is_not_forgotten(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    rf_autojson json_t *all = json_pack("[{s:s,s:s,s:s},{s:s,s:s,s:s}]", "probe", "web", "state", "ok", "words", "-",
                                        "probe", "login", "state", "broken", "words", "refused");
    rf_autojson json_t *some = json_pack("[{s:s,s:s,s:s}]", "probe", "web", "state", "waiting", "words", "mute");
    rf_probe_record(guest, all);
    rf_probe_record(guest, some);
    rf_autofree char *text = fixture_read(&fixture, RF_STATE_GUESTS "/dc1/probes.json");
    assert_true(strstr(text, "refused") && strstr(text, "mute"));
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_miss_is_no_alarm),
        cmocka_unit_test(who_was_shut_down_stays_off),
        cmocka_unit_test(whose_qemu_died_is_started_again),
        cmocka_unit_test(who_dies_while_the_node_is_changed_is_told_of),
        cmocka_unit_test(logins_are_asked_behind_the_look),
        cmocka_unit_test(one_that_was_not_asked_is_not_called_well),
        cmocka_unit_test(without_libvirt_somebody_is_told),
        cmocka_unit_test(what_was_not_asked_is_not_forgotten),
    };
    return cmocka_run_group_tests_name("postinstall/outage", tests, NULL, NULL);
}
