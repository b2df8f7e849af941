/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A node that starts with other cards than its profile names. */
#include "base/core/paths.h"
#include "postinstall/uplink/bridge.h"
#include "postinstall/uplink/stand_in.h"
#include "tests/unit/postinstall/cards.h"

#define NEW_MAC "52:54:00:00:00:01"
#define OTHER_MAC "52:54:00:00:00:02"

static const struct rf_patience none = {0, 0.3, 0.3};

/* networkd's files as the installation writes them, and no card yet. */
static void open_node(struct fixture *fixture, bool bridged)
{
    fixture_open_with(fixture, fixture_bridges, NULL, rf_runner_dry());
    if (!bridged)
        fixture->profile->network.bridges_count = 0;
    rf_autofree char *network = rf_uplink_network(fixture->profile), *itself = rf_uplink_bridge(fixture->profile);
    fixture_write(fixture, RF_UPLINK_NETWORK, network, 0644);
    if (itself)
        fixture_write(fixture, RF_UPLINK_BRIDGE, itself, 0644);
}

static void plug(const struct fixture *fixture, const char *name, const char *mac, const char *carrier)
{
    rf_autofree char *path = rf_format(NET "%s/carrier", name), *flags = rf_format(NET "%s/flags", name);
    make_card(fixture, name, mac);
    fixture_write(fixture, path, carrier, 0644);
    fixture_write(fixture, flags, "0x1002\n", 0644);
}

static char *look(const struct fixture *fixture, rf_error **err)
{
    char *said = NULL;
    assert_int_equal(rf_stand_in(fixture->runner, fixture->model, &none, &said, err), err && *err ? -1 : 0);
    return said;
}

static void nothing_is_done_for_the_named_card(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, false);
    plug(&fixture, "eth0", FIXTURE_UPLINK_MAC, "0\n"); /* there, and without a cable: the other one may be anybody's */
    plug(&fixture, "eth1", NEW_MAC, "1\n");
    assert_null(look(&fixture, NULL));
    assert_string_equal(rf_runner_dry_text(fixture.runner), "");
    fixture_close(&fixture);
}

static void the_only_one_with_a_carrier_stands_in(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, false);
    plug(&fixture, "eth0", NEW_MAC, "1\n");
    plug(&fixture, "eth1", OTHER_MAC, "0\n");
    rf_autofree char *said = look(&fixture, NULL), *file = fixture_read(&fixture, RF_STAND_IN_CARD);
    assert_string_equal(said, "the uplink NIC " FIXTURE_UPLINK_MAC
                              " (network.uplink.match.mac) is not in this machine: eth0 " NEW_MAC
                              " is used as the fallback NIC. Put its MAC address in the profile and apply the profile");
    assert_string_equal(rf_runner_dry_text(fixture.runner), "ip link set dev eth0 up\nip link set dev eth1 up\n"
                                                            "ip link set dev eth1 down\nnetworkctl reload\n");
    rf_autofree char *mac = rf_stand_in_mac(fixture.model);
    assert_string_equal(mac, NEW_MAC);
    strcpy(fixture.profile->network.uplink.match_mac, NEW_MAC);
    rf_autofree char *wanted = rf_uplink_network(fixture.profile);
    assert_string_equal(file, wanted); /* as if the profile had named it */
    assert_null(look(&fixture, NULL)); /* and it is not disturbed again */
    fixture_close(&fixture);
}

/* networkd may be busy just then, and nobody can reach this node to ask again. */
static void networkd_hears_of_it_in_the_end(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_autofree char *said = NULL;
    rf_autoerror rf_error *error = NULL;
    open_node(&fixture, false);
    plug(&fixture, "eth0", NEW_MAC, "1\n");
    rf_autorunner rf_runner *busy = rf_runner_fault(rf_runner_dry(), 2, 1);
    assert_int_equal(rf_stand_in(busy, fixture.model, &none, &said, &error), -1);
    assert_error_has(error, "networkctl exited");
    assert_null(look(&fixture, NULL));
    assert_string_equal(rf_runner_dry_text(fixture.runner), "networkctl reload\n");
    fixture_close(&fixture);
}

/* Under the bridge that guests are at, with its own address: DHCP knows the node by it, and the provider's switch may take no other. */
static void under_the_uplinks_bridge_too(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, true);
    plug(&fixture, "eth0", NEW_MAC, "1\n");
    rf_autofree char *said = look(&fixture, NULL), *card = fixture_read(&fixture, RF_STAND_IN_CARD),
                     *bridge = fixture_read(&fixture, RF_STAND_IN_BRIDGE);
    assert_non_null(said);
    assert_non_null(strstr(card, "PermanentMACAddress=" NEW_MAC "\n\n[Network]\nBridge=rfb-lan\n"));
    assert_non_null(strstr(bridge, "[Match]\nName=rfb-lan\n"));
    assert_non_null(strstr(bridge, "\n[Link]\nMACAddress=" NEW_MAC "\n"));
    fixture_close(&fixture);
}

static void refused(struct fixture *fixture, const char *why)
{
    rf_error *error = NULL;
    char *said = NULL;
    assert_int_equal(rf_stand_in(fixture->runner, fixture->model, &none, &said, &error), -1);
    assert_null(said);
    assert_int_equal(rf_error_code(error), RF_FAILED);
    assert_error_has(error, why);
    rf_autofree char *file = fixture_read(fixture, RF_STAND_IN_CARD);
    assert_null(file);
    assert_null(strstr(rf_runner_dry_text(fixture->runner), "networkctl"));
}

static void of_several_none_is_taken(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, false);
    refused(&fixture, "no fallback NIC has a carrier (available NICs: none;");
    plug(&fixture, "eth0", NEW_MAC, "1\n");
    plug(&fixture, "eth1", OTHER_MAC, "1\n");
    refused(&fixture, "several other NICs have a carrier: eth0 " NEW_MAC ", eth1 " OTHER_MAC);
    assert_non_null(strstr(rf_runner_dry_text(fixture.runner), "ip link set dev eth0 down\n"));
    fixture_close(&fixture);
}

/* Made already, and only asked for by the profile; even one that this program does not understand. */
static void the_guests_cards_are_never_taken(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, false);
    plug(&fixture, "eth1", OTHER_MAC, "1\n");
    fixture_write(&fixture, RF_NETWORKD_DIR "/16-richtfest-card-dmz.network",
                  "[Match]\nPermanentMACAddress=" OTHER_MAC "\n", 0644);
    refused(&fixture, "no fallback NIC has a carrier");
    plug(&fixture, "eth2", NEW_MAC, "1\n");
    fixture_write(&fixture, RF_STATE_PROFILE,
                  "what: is this\nnetwork:\n  bridges:\n    - {name: a, uplink: true}\n    - {mac: '" NEW_MAC "'}\n",
                  0600);
    refused(&fixture, "no fallback NIC has a carrier");
    assert_string_equal(rf_runner_dry_text(fixture.runner), ""); /* nor touched */
    fixture_close(&fixture);
}

static void the_profile_may_be_changed_first(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, false);
    plug(&fixture, "eth0", OTHER_MAC, "1\n");
    plug(&fixture, "eth1", NEW_MAC, "1\n");
    fixture_write(&fixture, RF_STATE_PROFILE, "network:\n  uplink: {match: {mac: '" NEW_MAC "'}}\n", 0600);
    rf_autofree char *said = look(&fixture, NULL);
    assert_non_null(strstr(said, "eth1 " NEW_MAC " is used as the fallback NIC"));
    assert_null(strstr(rf_runner_dry_text(fixture.runner), "eth0"));
    fixture_close(&fixture);
}

/* A management processor shows its own network as a card at USB, always with a carrier. */
static void a_card_at_usb_is_not_taken(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, false);
    plug(&fixture, "eth0", NEW_MAC, "1\n");
    plug(&fixture, "usb0", OTHER_MAC, "1\n");
    fixture_write(&fixture, "/sys/bus/usb/x", "", 0644);
    rf_autofree char *link = rf_format("%s" NET "usb0/device/subsystem", fixture.root);
    assert_int_equal(symlink("../../../../bus/usb", link), 0);
    rf_autofree char *said = look(&fixture, NULL);
    assert_non_null(strstr(said, "eth0 " NEW_MAC " is used as the fallback NIC"));
    fixture_close(&fixture);
}

static void where_any_card_is_the_uplink_nothing_is_done(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, false);
    plug(&fixture, "eth0", NEW_MAC, "1\n");
    fixture_write(&fixture, RF_UPLINK_NETWORK, "[Match]\nType=ether\nName=en* eth*\n", 0644);
    assert_null(look(&fixture, NULL));
    assert_string_equal(rf_runner_dry_text(fixture.runner), "");
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_done_for_the_named_card),
        cmocka_unit_test(the_only_one_with_a_carrier_stands_in),
        cmocka_unit_test(networkd_hears_of_it_in_the_end),
        cmocka_unit_test(under_the_uplinks_bridge_too),
        cmocka_unit_test(of_several_none_is_taken),
        cmocka_unit_test(the_profile_may_be_changed_first),
        cmocka_unit_test(the_guests_cards_are_never_taken),
        cmocka_unit_test(a_card_at_usb_is_not_taken),
        cmocka_unit_test(where_any_card_is_the_uplink_nothing_is_done),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
