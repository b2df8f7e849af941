/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/deploy/root_network.h"
#include "postinstall/uplink/bridge.h"
#include "tests/unit/installer/deploy.h"

#define ROOT "target/system/roots/1"
#define FRESH "target/system/roots/2.new"
#define MAC "52:54:00:12:34:56"

static char *written(struct deployed *self, const char *path)
{
    assert_int_equal(rf_root_network_write(self->deploy, NULL), 0);
    assert_true(rf_root_network_is_written(self->deploy));
    return deployed_read(self, path);
}

static void the_nic_is_matched_by_its_mac(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    self.profile->network.uplink.match_mac = rf_strdup(MAC);
    assert_false(rf_root_network_is_written(self.deploy));
    rf_autofree char *text = written(&self, ROOT RF_UPLINK_NETWORK);
    assert_non_null(strstr(text, "PermanentMACAddress=" MAC "\n"));
}

static void a_bridge_over_the_uplink_holds_the_address(void **state)
{
    static const char *const paths[] = {ROOT RF_UPLINK_NETDEV, ROOT RF_UPLINK_NETWORK, ROOT RF_UPLINK_BRIDGE};
    DEPLOYED(self, rf_runner_dry());
    rf_autofree char *all = NULL;
    self.profile->network.uplink.match_mac = rf_strdup(MAC);
    self.profile->network.bridges = rf_alloc(sizeof(struct rf_bridge));
    self.profile->network.bridges[0] = (struct rf_bridge){.name = rf_strdup("lan"), .uplink = true};
    self.profile->network.bridges_count = 1;
    for (size_t i = 0; i < RF_COUNT(paths); i++) {
        rf_autofree char *text = written(&self, paths[i]);
        rf_append(&all, "--- %s %04o\n%s", paths[i] + strlen(ROOT), deployed_mode(&self, paths[i]), text);
    }
    unit_golden("tests/golden/installer/system-files-bridge.txt", all);
}

static void repair_and_deployment_keep_the_boot_arguments(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    free(RF_STEAL(self.profile->network.uplink.address));
    deployed_put(&self, ROOT "/etc/richtfest/uplink-boot-args", "ip=203.0.113.10::203.0.113.1:32:::none");
    rf_autofree char *repaired = written(&self, ROOT RF_UPLINK_NETWORK);
    assert_non_null(strstr(repaired, "Address=203.0.113.10/32\n\n[Route]\nGateway=203.0.113.1\nGatewayOnLink=yes\n"));
    rf_deploy_make_beside(self.deploy, 2, 1);
    rf_autofree char *deployed = written(&self, FRESH RF_UPLINK_NETWORK);
    assert_string_equal(deployed, repaired);
}

static void untested_settings_do_not_reach_a_new_root(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    rf_autofree char *working = written(&self, ROOT RF_UPLINK_NETWORK);
    self.profile->network.uplink.vlan = 7;
    rf_deploy_make_beside(self.deploy, 2, 1);
    rf_autofree char *deployed = written(&self, FRESH RF_UPLINK_NETWORK);
    assert_string_equal(deployed, working);
}

static void only_root_can_read_the_proxy_password(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    self.profile->network.proxy = rf_strdup("http://user:secret@proxy.example:3128");
    rf_autofree char *summary = written(&self, ROOT "/etc/richtfest/proxy-summary");
    assert_string_equal(summary, "proxy.example:3128, except for localhost,127.0.0.1,::1,10.20.0.0/24");
    assert_int_equal(deployed_mode(&self, ROOT "/etc/richtfest/proxy.env"), 0600);
    assert_int_equal(deployed_mode(&self, ROOT "/etc/apt/apt.conf.d/90richtfest-proxy"), 0600);
    free(RF_STEAL(self.profile->network.proxy));
    assert_null(written(&self, ROOT "/etc/richtfest/proxy.env"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_nic_is_matched_by_its_mac),
        cmocka_unit_test(a_bridge_over_the_uplink_holds_the_address),
        cmocka_unit_test(repair_and_deployment_keep_the_boot_arguments),
        cmocka_unit_test(untested_settings_do_not_reach_a_new_root),
        cmocka_unit_test(only_root_can_read_the_proxy_password),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
