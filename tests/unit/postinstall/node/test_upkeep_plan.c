/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/config_file.h"
#include "postinstall/harden/access.h"
#include "postinstall/harden/cockpit_login.h"
#include "postinstall/harden/totp.h"
#include "postinstall/network/vpn.h"
#include "postinstall/node/upkeep_plan.h"
#include "postinstall/plan.h"
#include "tests/unit/postinstall/fixture.h"

static const char debian_pam[] = "#%PAM-1.0\nauth substack common-auth\naccount include common-account\n";

static char *steps_to_do(const struct fixture *fixture)
{
    rf_autojson json_t *facts = json_object();
    rf_autoplan rf_plan *plan = rf_plan_new();
    char *ids = rf_strdup("");
    rf_upkeep_facts(facts, fixture->model->root);
    rf_restrictions_plan_add(fixture->model, facts, plan);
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
    assert_true(rf_access_admits(root, fixture.profile, fixture.runner, "192.0.2.1")); /* no peer is known to work */
    fixture.profile->access.ssh.from.count = 2;
    assert_false(rf_access_admits(root, fixture.profile, fixture.runner, "192.0.2.1"));
    assert_true(rf_access_admits(root, fixture.profile, fixture.runner, "198.51.100.9"));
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

static size_t position(const rf_plan *plan, const char *id)
{
    for (size_t i = 0; i < plan->count; i++)
        if (strcmp(plan->steps[i].id, id) == 0)
            return i;
    fail_msg("no step %s", id);
    return 0;
}

static void restrictions_precede_passwords_and_the_firewall(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    fixture.profile->access.ssh.rate_limit = 30;
    fixture.profile->access.cockpit_totp = true;
    fixture.profile->access.passwordless_export = false;
    rf_autojson json_t *facts = json_object();
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_node_plan_add(fixture.model, facts, plan);
    const size_t password = position(plan, "password/jiku");
    assert_true(position(plan, "admin-access") < password && position(plan, "cockpit-login") < password);
    assert_true(position(plan, "export-password") < password && password < position(plan, "firewall"));
    fixture_close(&fixture);
}

static void configure_vpn(struct fixture *fixture)
{
    rf_autofree char *accounts = rf_format("systemd-network:x:%d:%d::/:/bin/false\n", (int)geteuid(), (int)getegid());
    fixture_write(fixture, "/etc/passwd", accounts, 0644);
    fixture_write(fixture, "/sys/class/net/" RF_VPN_INTERFACE "/mtu", "1420", 0644);
    fixture_write(fixture, RF_VPN_NETDEV, "", 0644);
    assert_int_equal(rf_step_vpn.apply(&fixture->env, fixture->model, NULL), 0);
}

/* The record is that of an earlier release, which did not say which peer had connected. */
static void vpn_only_ssh_depends_on_peers_that_keep_their_configuration(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    const char *root = fixture.model->root;
    char *sources[] = {(char *)"vpn"};
    struct rf_peer peers[] = {{.name = (char *)"anna"}, {.name = (char *)"ben"}};
    rf_profile *profile = fixture.profile;
    profile->access.ssh.from = (struct rf_sources){sources, 1};
    profile->access.vpn.peers = peers;
    profile->access.vpn.peers_count = 2;
    configure_vpn(&fixture);
    fixture_write(&fixture, RF_ACCESS_VPN_USED, "", 0600);
    assert_int_equal(rf_step_access.apply(&fixture.env, fixture.model, NULL), 0);
    assert_false(rf_access_deferred(root, profile) || rf_access_admits(root, profile, fixture.runner, "192.0.2.1"));
    assert_true(rf_access_admits(root, profile, fixture.runner, "10.21.0.2"));

    profile->access.vpn.port++;
    assert_false(rf_access_admits(root, profile, fixture.runner, "10.21.0.2"));
    profile->access.vpn.port--;
    peers[0].name = (char *)"anna-new";
    assert_false(rf_access_admits(root, profile, fixture.runner, "10.21.0.2"));
    assert_true(rf_access_admits(root, profile, fixture.runner, "10.21.0.3"));
    assert_int_equal(rf_step_access.apply(&fixture.env, fixture.model, NULL), 0);
    configure_vpn(&fixture);
    assert_false(rf_access_deferred(root, profile));

    peers[1].name = (char *)"ben-new";
    assert_int_equal(rf_step_access.apply(&fixture.env, fixture.model, NULL), 0);
    rf_autofree char *open = rf_access_text(fixture.model, false);
    assert_true(rf_access_deferred(root, profile) && rf_config_file_is(root, RF_ACCESS_FILE, open));
    profile->access.ssh.from = (struct rf_sources){0};
    profile->access.vpn.peers = NULL;
    profile->access.vpn.peers_count = 0;
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(totp_is_added_and_removed_and_keeps_its_seeds),
        cmocka_unit_test(access_rules_follow_the_profile),
        cmocka_unit_test(restrictions_precede_passwords_and_the_firewall),
        cmocka_unit_test(vpn_only_ssh_depends_on_peers_that_keep_their_configuration),
    };
    return cmocka_run_group_tests_name("postinstall/upkeep_plan", tests, NULL, NULL);
}
