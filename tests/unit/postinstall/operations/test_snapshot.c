/* SPDX-License-Identifier: GPL-3.0-or-later */
/* On libvirt's mock. */
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/snapshot.h"
#include "tests/unit/postinstall/fixture.h"

static struct fixture fixture;
static virDomainPtr domain;

static int setup(void **state)
{
    (void)state;
    fixture_open(&fixture, NULL, rf_runner_dry());
    domain = virDomainDefineXML(
        rf_libvirt_connect(fixture.model->libvirt, NULL),
        "<domain type='test'><name>dc1</name><memory>1024</memory><os><type>hvm</type></os>"
        "<metadata><r:guest xmlns:r='urn:richtfest:guest:1' recipe='plain' digest='x'/></metadata></domain>");
    return domain ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    virDomainUndefineFlags(domain, VIR_DOMAIN_UNDEFINE_SNAPSHOTS_METADATA);
    virDomainFree(domain);
    fixture_close(&fixture);
    return 0;
}

static size_t count_snapshots(void)
{
    rf_autojson json_t *list = rf_guest_snapshots(fixture.model, "dc1", NULL);
    assert_non_null(list);
    return json_array_size(list);
}

static void a_snapshot_is_taken_listed_and_deleted(void **state)
{
    (void)state;
    rf_autofree char *warning = NULL;
    rf_autofree char *taken = rf_guest_snapshot(fixture.model, "dc1", NULL, &warning, NULL);
    assert_non_null(taken);
    assert_null(warning);
    assert_int_equal(count_snapshots(), 1);
    assert_int_equal(rf_guest_snapshot_delete(fixture.runner, fixture.model, "dc1", "other", NULL), -1);
    assert_int_equal(count_snapshots(), 1);
    assert_int_equal(rf_guest_snapshot_delete(fixture.runner, fixture.model, "dc1", taken, NULL), 0);
    assert_int_equal(count_snapshots(), 0);
}

static void a_name_that_qemu_mishandles_gets_a_warning(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"12", "by number"}, {"a b", "only letters"}, {"2030", NULL}};
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        rf_autofree char *warning = NULL;
        rf_autofree char *taken = rf_guest_snapshot(fixture.model, "dc1", cases[i][0], &warning, NULL);
        assert_string_equal(taken, cases[i][0]);
        assert_true(cases[i][1] ? warning && strstr(warning, cases[i][1]) : !warning);
    }
}

/* The mock has a domain "test" of its own. */
static void a_foreign_domain_is_left_alone(void **state)
{
    (void)state;
    rf_autofree char *warning = NULL;
    rf_autodomain virDomainPtr ours = rf_guest_domain(fixture.model, "dc1", NULL);
    assert_non_null(ours);
    assert_null(rf_guest_domain(fixture.model, "test", NULL));
    assert_null(rf_guest_snapshot(fixture.model, "test", "s", &warning, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_snapshot_is_taken_listed_and_deleted, setup, teardown),
        cmocka_unit_test_setup_teardown(a_name_that_qemu_mishandles_gets_a_warning, setup, teardown),
        cmocka_unit_test_setup_teardown(a_foreign_domain_is_left_alone, setup, teardown),
    };
    return cmocka_run_group_tests_name("postinstall/operations/snapshot", tests, NULL, NULL);
}
