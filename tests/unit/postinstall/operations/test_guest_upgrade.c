/* SPDX-License-Identifier: GPL-3.0-or-later */
/* On libvirt's test driver, with a scripted guest agent. tests/lab/test_guest_upgrade.py has a real guest. */
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/operations/guest_upgrade.h"
#include "tests/unit/postinstall/agent.h"
#include "tests/unit/postinstall/fixture.h"

#define EXITS(status) PID, ENDED(status, "")
#define READY PONG, EXITS("0") /* the recipe's only probe, and `guest-upgrade check` */
#define REBOOT_DUE PID, ENDED("0", ", \"out-data\": \"b25seSBhIHJlYm9vdCBpcyBkdWU=\"") /* "only a reboot is due" */
#define STAGED PONG, PID, ENDED("0", ", \"out-data\": \"c3RhZ2VzOg==\"") /* the same, which prints "stages:" */

static void assert_upgrade_with(bool reboot, struct fake_agent fake, enum rf_code code, const char *message,
                                size_t snapshots)
{
    static const char xml[] = "<domain type='test'><name>box</name><memory>1024</memory><os><type>hvm</type></os>"
                              "<metadata><r:guest xmlns:r='urn:richtfest:guest:1' recipe='plain' digest='x'/>"
                              "</metadata></domain>";
    struct fixture fixture;
    fixture_open_with(&fixture, "  - {name: box, recipe: plain}\n", NULL, rf_runner_dry());
    fixture_write(&fixture, RF_STATE_GUESTS "/box/settled.json", "{}", 0600);
    virDomainPtr domain = virDomainDefineXML(rf_libvirt_connect(fixture.model->libvirt, NULL), xml);
    const struct rf_guest_upgrade upgrade = {
        .guest = &fixture.model->guests[0], .agent = &fake.agent, .reboot = reboot};
    rf_error *error = NULL;
    rf_autofree char *caveat = NULL;
    rf_guest_upgrade(&fixture.env, &upgrade, &caveat, &error);
    assert_int_equal(rf_error_code(error), code);
    if (message)
        assert_error_has(error, message);
    assert_null(*fake.answers);
    rf_autojson json_t *list = rf_snapshot_list(domain, NULL);
    assert_int_equal(json_array_size(list), snapshots);
    assert_null(rf_operation_load(fixture.root, "box"));
    for (size_t i = 0; i < json_array_size(list); i++)
        rf_snapshot_delete(domain, rf_json_string(json_array_get(list, i), "name"), NULL);
    virDomainUndefine(domain);
    virDomainFree(domain);
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

#define assert_upgrade(...) assert_upgrade_with(true, __VA_ARGS__)

static void a_good_upgrade_keeps_its_snapshot(void **state)
{
    (void)state;
    assert_upgrade(FAKE(READY, EXITS("0"), EXITS("0"), PONG), RF_OK, NULL, 1);
}

static void a_failed_installation_or_probe_is_rolled_back(void **state)
{
    (void)state;
    assert_upgrade(FAKE(READY, EXITS("2"), PONG), RF_FAILED, "-upgrade and is healthy", 2);
    assert_upgrade(FAKE(READY, EXITS("0"), EXITS("0"), "", PONG), RF_FAILED, "is healthy: probe \"guest agent\"", 2);
    assert_upgrade(FAKE(READY, EXITS("2"), ""), RF_FAILED, "but is unhealthy", 2);
}

static void an_unhealthy_guest_is_left_alone(void **state)
{
    (void)state;
    assert_upgrade(FAKE(""), RF_BAD_MACHINE, "unhealthy already", 0);
    assert_upgrade(FAKE(PONG, EXITS("2")), RF_BAD_MACHINE, "box was not upgraded", 0);
}

static void a_failed_download_causes_no_snapshot_or_rollback(void **state)
{
    (void)state;
    assert_upgrade(FAKE(STAGED, EXITS("2")), RF_FAILED, "box was not upgraded", 0);
    assert_upgrade(FAKE(STAGED, EXITS("0"), EXITS("2"), EXITS("0")), RF_FAILED, "box was not upgraded", 0);
    assert_upgrade(FAKE(STAGED, EXITS("0"), EXITS("0"), EXITS("0"), EXITS("0"), PONG), RF_OK, NULL, 1);
}

static void nothing_to_install_causes_no_downtime_or_snapshot(void **state)
{
    (void)state;
    assert_upgrade(FAKE(STAGED, PID, ENDED("0", ", \"out-data\": \"bm90aGluZyB0byBpbnN0YWxs\"")), RF_OK, NULL, 0);
    assert_upgrade_with(false, FAKE(STAGED, REBOOT_DUE), RF_OK, NULL, 0);
    assert_upgrade(FAKE(STAGED, REBOOT_DUE, EXITS("0"), EXITS("0"), EXITS("0"), PONG), RF_OK, NULL, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_good_upgrade_keeps_its_snapshot),
        cmocka_unit_test(a_failed_installation_or_probe_is_rolled_back),
        cmocka_unit_test(a_failed_download_causes_no_snapshot_or_rollback),
        cmocka_unit_test(nothing_to_install_causes_no_downtime_or_snapshot),
        cmocka_unit_test(an_unhealthy_guest_is_left_alone),
    };
    return cmocka_run_group_tests_name("postinstall/guest_upgrade", tests, NULL, NULL);
}
