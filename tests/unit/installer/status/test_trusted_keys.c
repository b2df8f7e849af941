/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "installer/status/trusted_keys.h"
#include "postinstall/guest/untold.h"
#include "postinstall/host/admins.h"
#include "tests/unit/postinstall/fixture.h"

static bool reports(const struct fixture *fixture, const char *part, const char *words)
{
    rf_autojson json_t *trusted = rf_trusted_keys(fixture->model);
    rf_autofree char *text = rf_json_text(json_object_get(trusted, part));
    return strstr(text, words);
}

static void sshd_settings_are_followed(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, "  - {name: web, recipe: plain}\n", NULL, rf_runner_dry());
    const char *key = fixture.profile->node.admins[0].ssh_keys[0];
    rf_autofree char *config = rf_sshd_config();
    fixture_write(&fixture, "/etc/passwd", "root:x:0:0::/root:/bin/sh\nold:x:1001:1001::/home/old:/bin/sh\n", 0644);
    fixture_write(&fixture, "/etc/shadow", "old:*:20000:0:99999:7::1:\n", 0600);
    fixture_write(&fixture, "/etc/ssh/sshd_config", "Include /etc/ssh/sshd_config.d/*.conf\nUsePAM yes\n", 0644);
    fixture_write(&fixture, RF_SSHD_CONFIG, config, 0644);
    fixture_write(&fixture, "/home/old/.ssh/authorized_keys", key, 0600);
    fixture_write(&fixture, "/root/.ssh/authorized_keys", key, 0600);
    fixture_write(&fixture, "/etc/keys/root", key, 0600);
    assert_false(reports(&fixture, "keys", "authorized_keys"));
    assert_true(reports(&fixture, "former", "old") && reports(&fixture, "unknown", "[]"));

    fixture_write(&fixture, "/etc/ssh/sshd_config.d/own.conf",
                  "Match Address 192.0.2.1\n permitrootlogin=yes\n AuthorizedKeysFile \"/etc/keys/%u\"\n"
                  " TrustedUserCAKeys /etc/ca\n",
                  0644);
    assert_true(reports(&fixture, "keys", "/root/.ssh/authorized_keys") && reports(&fixture, "keys", "/etc/keys/root"));
    assert_true(reports(&fixture, "unknown", "TrustedUserCAKeys"));
    fixture_write(&fixture, "/etc/ssh/sshd_config", "", 0644);
    assert_true(reports(&fixture, "unknown", "not in effect") && reports(&fixture, "unknown", "UsePAM"));
    fixture_close(&fixture);
}

static void a_guest_that_is_never_reconfigured_keeps_former_keys(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, "  - {name: web, recipe: plain}\n", NULL, rf_runner_dry());
    assert_int_equal(rf_step_untold.apply(&fixture.env, &fixture.model->guests[0], NULL), 0);
    rf_autofree char *former = fixture.profile->node.admins[0].name;
    fixture.profile->node.admins[0].name = rf_strdup("successor");
    assert_true(reports(&fixture, "keys", former));
    assert_int_equal(rf_step_untold.apply(&fixture.env, &fixture.model->guests[0], NULL), 0);
    assert_true(reports(&fixture, "keys", former) && reports(&fixture, "keys", "former-admins.json"));
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(sshd_settings_are_followed),
                                       cmocka_unit_test(a_guest_that_is_never_reconfigured_keeps_former_keys)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
