/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/uplink/stand_in.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/uplink/bridge.h"
#include "postinstall/uplink/card.h"
#include "postinstall/uplink/uplink_activate.h"
#include "postinstall/uplink/uplink_config.h"
#include "profiles/values/spelling.h"
#include "profiles/yaml/yaml.h"

#include <net/if.h>
#include <string.h>

enum { TEXT_MAX = 65536, POLL_MS = 200 };

struct candidate {
    struct rf_card card;
    bool raised; /* by us: a card that is down can't tell whether it has a carrier */
};

/* A file of the node, NULL where it is not there. The caller frees it. */
static char *read_text(const rf_node_model *node, const char *file, size_t max)
{
    rf_autofree char *path = rf_node_path(node, "%s", file);
    char *text = NULL;
    return rf_exists(path) && rf_read_file(path, max, &text, NULL, NULL) == 0 ? text : NULL;
}

bool rf_nic_is_configured(const rf_node_model *node, const char *mac)
{
    rf_autofree char *directory = rf_node_path(node, RF_NETWORKD_DIR);
    bool found = false;
    for (rf_autolisting entry = rf_list_directory(directory); !found && rf_listing_next(&entry);) {
        rf_autofree char *file = rf_format(RF_NETWORKD_DIR "/%s", entry.name);
        rf_autofree char *text = entry.name[0] == '.' ? NULL : read_text(node, file, TEXT_MAX);
        found = text && strcasestr(text, mac);
    }
    return found;
}

/* As a tree: one that this program does not understand counts, too. NULL: it is no such document. */
static rf_node *read_profile(const rf_node_model *node)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autosecret char *text = read_text(node, RF_STATE_PROFILE, RF_PROFILE_MAX); /* report.url may hold a token */
    return text ? rf_yaml_read("", text, strlen(text), &ignored) : NULL;
}

/* Is that what stands at the end of the path (its names end with NULL)? */
static bool says(const rf_node *at, const char *const names[], const char *mac)
{
    for (; at && *names; names++)
        at = rf_node_child(at, *names);
    rf_autofree char *trimmed = rf_spell_trimmed(at && at->kind == RF_NODE_TEXT ? at->text : "");
    rf_autofree char *written = rf_spell_mac(trimmed);
    return *written && strcasecmp(written, mac) == 0;
}

/* The bridge may not have been made yet. */
static bool of_a_bridge(const rf_node *profile, const char *mac)
{
    const rf_node *network = profile ? rf_node_child(profile, "network") : NULL,
                  *bridges = network ? rf_node_child(network, "bridges") : NULL;
    for (size_t i = 0; bridges && i < bridges->count; i++)
        if (says(&bridges->children[i], (const char *const[]){"mac", NULL}, mac))
            return true;
    return false;
}

/* Where the profile was changed before the hardware, it says which one it is. */
static size_t find_candidates(const rf_node_model *node, struct candidate **ret_candidates)
{
    static const char *const uplink[] = {"network", "uplink", "match", "mac", NULL};
    rf_autonode rf_node *profile = read_profile(node);
    rf_autofree struct rf_card *cards = NULL;
    const size_t all = rf_cards(node, &cards);
    size_t count = 0;
    *ret_candidates = rf_alloc((all + 1) * sizeof(**ret_candidates));
    for (size_t i = 0; i < all; i++) {
        const char *mac = cards[i].mac;
        if (says(profile, uplink, mac)) {
            (*ret_candidates)[0].card = cards[i];
            return 1;
        }
        if (!rf_nic_is_usb(node, cards[i].name) && !rf_nic_is_configured(node, mac) && !of_a_bridge(profile, mac))
            (*ret_candidates)[count++].card = cards[i];
    }
    return count;
}

static bool is_up(const rf_node_model *node, const char *card)
{
    rf_autofree char *path = rf_node_path(node, "/sys/class/net/%s/flags", card), *flags = rf_read_line(path);
    return flags && (strtoul(flags, NULL, 16) & IFF_UP);
}

static void bring_up(rf_runner *runner, const rf_node_model *node, struct candidate *candidates, size_t count)
{
    for (size_t i = 0; i < count; i++)
        candidates[i].raised =
            !is_up(node, candidates[i].card.name) &&
            rf_run_argv(runner, RF_ARGV("ip", "link", "set", "dev", candidates[i].card.name, "up"), NULL) == 0;
}

/* networkd raises the chosen one itself. */
static void take_down(rf_runner *runner, const struct candidate *candidates, size_t count, const struct rf_card *chosen)
{
    for (size_t i = 0; i < count; i++)
        if (candidates[i].raised && &candidates[i].card != chosen)
            rf_run_argv(runner, RF_ARGV("ip", "link", "set", "dev", candidates[i].card.name, "down"), NULL);
}

/* How many have a carrier, their names, and the last of them. */
static size_t count_carriers(const rf_node_model *node, const struct candidate *candidates, size_t count,
                             char **ret_names, const struct rf_card **ret_card)
{
    size_t found = 0;
    for (size_t i = 0; i < count; i++) {
        const struct rf_card *card = &candidates[i].card;
        if (!rf_card_carrier(node, card->name))
            continue;
        rf_append(ret_names, "%s%s %s", found++ ? ", " : "", card->name, card->mac);
        *ret_card = card;
    }
    return found;
}

/* The quickest card must not win: the others get their time from then on. */
static void wait_for_carriers(const rf_node_model *node, const struct candidate *candidates, size_t count,
                              const struct rf_patience *patience)
{
    const struct rf_card *ignored;
    double end = rf_now() + patience->carrier;
    for (bool first = true; rf_now() < end; usleep(POLL_MS * 1000)) {
        rf_autofree char *names = NULL;
        if (first && count_carriers(node, candidates, count, &names, &ignored)) {
            first = false;
            end = rf_now() + patience->others;
        }
    }
}

static bool wait_for_card(const rf_node_model *node, const char *mac, double seconds)
{
    for (const double end = rf_now() + seconds;; usleep(POLL_MS * 1000)) {
        rf_autofree char *card = rf_card_named(node, mac);
        if (card || rf_now() >= end)
            return card != NULL;
    }
}

/* A bridge over the uplink had the named card's address, by which DHCP knows the node, and gets the new one's. */
static int configure(rf_runner *runner, const rf_node_model *node, const char *named, const struct rf_card *card,
                     rf_error **err)
{
    rf_autouplinkfiles struct rf_uplink_files files = rf_uplink_files_read(node->root);
    const char *text = files.text[RF_FILE_NIC], *bridge = files.text[RF_FILE_BRIDGE];
    rf_uplink_files_set(&files, RF_FILE_FALLBACK_NIC, card && text ? rf_replace(text, named, card->mac) : NULL);
    rf_uplink_files_set(&files, RF_FILE_FALLBACK_BRIDGE,
                        card && bridge ? rf_format("%s\n[Link]\nMACAddress=%s\n", bridge, card->mac) : NULL);
    return rf_uplink_activate(runner, node, &files, err);
}

/* A static gateway answers on the right network only. Leaves the NIC that it returns configured; NULL: none. */
static const struct rf_card *find_by_gateway(rf_runner *runner, const rf_node_model *node, const char *named,
                                             const struct candidate *candidates, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct rf_card *nic = &candidates[i].card;
        if (!rf_card_carrier(node, nic->name) || configure(runner, node, named, nic, NULL) < 0)
            continue;
        rf_autouplinkfiles struct rf_uplink_files files = rf_uplink_files_read(node->root);
        if (rf_uplink_wait(runner, node, &files, 0, rf_gateway_seconds() * 0.7, NULL) == 0)
            return nic;
        configure(runner, node, named, NULL, NULL);
        rf_run_argv(runner, RF_ARGV("ip", "link", "set", "dev", nic->name, "nomaster"), NULL);
    }
    return NULL;
}

#define LOST "the uplink NIC %s (network.uplink.match.mac) is not in this machine"

static int refuse(const rf_node_model *node, const char *named, const char *several, rf_error **err)
{
    rf_autofree char *all = rf_cards_text(node);
    if (several)
        return rf_fail(err, RF_FAILED,
                       LOST ", and several other NICs have a carrier: %s; disconnect all cables except the uplink's, "
                            "or specify the correct NIC: " RF_DOCS "/how-to/replace-hardware.md",
                       named, several);
    return rf_fail(err, RF_FAILED,
                   LOST ", and no fallback NIC has a carrier (available NICs: %s; USB NICs and those of guest bridges "
                        "are excluded); check the cable",
                   named, all);
}

int rf_stand_in(rf_runner *runner, const rf_node_model *node, const struct rf_patience *patience, char **ret_said,
                rf_error **err)
{
    rf_autofree char *named = rf_card_in_file(node, RF_UPLINK_NETWORK), *names = NULL;
    rf_autofree struct candidate *candidates = NULL;
    const struct rf_card *card = NULL;
    rf_autofree char *before = rf_stand_in_mac(node), *stands_in = rf_card_named(node, before);
    if (stands_in) /* an attempt before this one chose it, and may have ended before networkd heard of it */
        return rf_run_argv(runner, RF_ARGV("networkctl", "reload"), err);
    if (!named || wait_for_card(node, named, patience->card))
        return 0;
    const size_t count = find_candidates(node, &candidates);
    bring_up(runner, node, candidates, count);
    wait_for_carriers(node, candidates, count, patience);
    const size_t carriers = count_carriers(node, candidates, count, &names, &card);
    rf_autouplinkfiles struct rf_uplink_files files = rf_uplink_files_read(node->root);
    if (carriers > 1)
        card = rf_uplink_static_families(&files) ? find_by_gateway(runner, node, named, candidates, count) : NULL;
    take_down(runner, candidates, count, card);
    if (!card)
        return refuse(node, named, carriers ? names : NULL, err);
    if (carriers == 1 && configure(runner, node, named, card, err) < 0)
        return -1;
    *ret_said =
        rf_format(LOST ": %s %s is used as the fallback NIC. Put its MAC address in the profile and apply the profile",
                  named, card->name, card->mac);
    return 0;
}

char *rf_stand_in_mac(const rf_node_model *node)
{
    return rf_card_in_file(node, RF_STAND_IN_CARD);
}
