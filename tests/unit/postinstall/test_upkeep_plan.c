/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/config_file.h"
#include "postinstall/harden/access.h"
#include "postinstall/harden/cockpit_login.h"
#include "postinstall/harden/totp.h"
#include "postinstall/upkeep_plan.h"
#include "tests/unit/postinstall/fixture.h"

static const char debian_pam[] = "#%PAM-1.0\nauth substack common-auth\naccount include common-account\n";

static char *steps_to_do(const struct fixture *fixture)
{
    rf_autojson json_t *facts = json_object();
    rf_autoplan rf_plan *plan = rf_plan_new();
    char *ids = rf_strdup("");
    rf_upkeep_facts(facts, fixture->model->root);
    rf_upkeep_plan_add(fixture->model, facts, plan);
    for (size_t i = 0; i < plan->count; i++)
        if (!plan->steps[i].done)
            rf_append(&ids, "%s ", plan->steps[i].id);
    return ids;
}

static void totp_is_added_and_removed_and_keeps_its_seeds(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    const char *root = fixture.model->root, *admin = fixture.profile->node.admins[0].name;
    rf_autofree char *seed =
        rf_format("HOTP/T30/6\t%s\t-\t3132333435363738393031323334353637383930\t0\t287082\n", admin);
    rf_autofree char *seeds = rf_format("HOTP/T30/6 former - 00\n%s", seed);
    assert_int_equal(rf_config_file_set(root, RF_TOTP_FILE, seeds, 0600, NULL), 0);
    assert_int_equal(rf_config_file_set(root, RF_COCKPIT_PAM, debian_pam, 0644, NULL), 0);
    for (int totp = 1; totp >= 0; totp--) {
        fixture.profile->access.cockpit_totp = totp;
        rf_autofree char *before = steps_to_do(&fixture);
        assert_string_equal(before, "cockpit-login ");
        assert_int_equal(rf_step_cockpit_login.apply(&fixture.env, fixture.model, NULL), 0);
        assert_int_equal(rf_step_cockpit_login.probe(&fixture.env, fixture.model, NULL), RF_PROBE_DONE);
        rf_autofree char *wanted = rf_cockpit_pam_text(debian_pam, totp), *after = steps_to_do(&fixture);
        assert_true(rf_config_file_is(root, RF_COCKPIT_PAM, wanted) && !*after);
    }
    rf_autofree char *left = fixture_read(&fixture, RF_TOTP_FILE),
                     *uri = rf_totp_uri(root, fixture.profile, admin, NULL);
    assert_true(strstr(left, seed) && !strstr(left, "former"));
    assert_non_null(strstr(uri, "secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ&")); /* RFC 6238's test key */
    assert_null(rf_cockpit_pam_text("auth required pam_permit.so\n", true));
    fixture_close(&fixture);
}

static void access_rules_follow_the_profile(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    const char *root = fixture.model->root;
    char *sources[] = {(char *)"vpn", (char *)"198.51.100.0/24"};
    fixture.profile->access.ssh.from = (struct rf_sources){sources, 1};
    assert_true(rf_access_admits(root, fixture.profile, fixture.runner, "192.0.2.1")); /* no handshake yet */
    fixture.profile->access.ssh.from.count = 2;
    assert_false(rf_access_admits(root, fixture.profile, fixture.runner, "192.0.2.1"));
    assert_true(rf_access_admits(root, fixture.profile, fixture.runner, "198.51.100.9"));
    assert_true(rf_access_admits(root, fixture.profile, fixture.runner, "10.21.0.2"));
    for (int pass = 0; pass < 2; pass++) {
        rf_autofree char *before = steps_to_do(&fixture);
        assert_int_equal(rf_step_access.apply(&fixture.env, fixture.model, NULL), 0);
        rf_autofree char *after = steps_to_do(&fixture);
        assert_string_equal(before, "admin-access ");
        assert_string_equal(after, "");
        fixture.profile->access.ssh.from = (struct rf_sources){0};
    }
    assert_true(rf_config_file_is(root, RF_ACCESS_FILE, NULL));
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(totp_is_added_and_removed_and_keeps_its_seeds),
        cmocka_unit_test(access_rules_follow_the_profile),
    };
    return cmocka_run_group_tests_name("postinstall/upkeep_plan", tests, NULL, NULL);
}
