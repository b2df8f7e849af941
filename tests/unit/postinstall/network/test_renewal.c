/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "postinstall/network/proxy.h"
#include "postinstall/network/renewal.h"
#include "postinstall/secrets/ca.h"
#include "tests/unit/postinstall/fixture.h"

#define HOST "crm.musterkunde.example"
#define STORED RF_PROXY_STATE "/certificates/acme-v02.api.letsencrypt.org-directory/" HOST "/" HOST ".crt"

static void store_certificate(struct fixture *fixture, unsigned days)
{
    static const char *const hosts[] = {HOST, NULL};
    const struct rf_certificate_request request = {
        .kind = RF_CERTIFICATE_SERVER, .name = "crm", .hosts = hosts, .days = days};
    rf_autosecret char *key = NULL;
    rf_autofree char *certificate = NULL;
    assert_int_equal(rf_step_ca.apply(&fixture->env, fixture->model, NULL), 0);
    assert_int_equal(rf_ca_issue(fixture->model, &request, &key, &certificate, NULL), 0);
    fixture_write(fixture, STORED, certificate, 0600);
}

/* `expected` NULL: nothing is reported on that day. */
static void assert_report(const struct fixture *fixture, time_t day, const char *expected)
{
    rf_autojson json_t *changes = rf_renewal_changes(fixture->model, time(NULL) + day * 24 * 3600);
    assert_int_equal(json_array_size(changes), expected != NULL);
    if (expected)
        assert_non_null(strstr(rf_json_string(json_array_get(changes, 0), "message"), expected));
    rf_renewal_reported(fixture->model, changes);
}

static void overdue_expired_and_renewed_are_each_reported_once(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, fixture_company, NULL, rf_runner_dry());
    assert_report(&fixture, 0, NULL);
    store_certificate(&fixture, 90);
    assert_report(&fixture, 73, NULL);
    assert_report(&fixture, 76, HOST " expires on");
    assert_report(&fixture, 77, NULL);
    assert_report(&fixture, 91, HOST " expired on");
    store_certificate(&fixture, 180);
    assert_report(&fixture, 92, "no longer overdue for crm");
    assert_report(&fixture, 93, NULL);
    fixture_close(&fixture);
}

static void a_leftover_certificate_is_ignored_without_acme(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, fixture_company, NULL, rf_runner_dry());
    store_certificate(&fixture, 90);
    fixture.profile->access.tls = RF_TLS_OWN;
    assert_report(&fixture, 91, NULL);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(overdue_expired_and_renewed_are_each_reported_once),
        cmocka_unit_test(a_leftover_certificate_is_ignored_without_acme),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
