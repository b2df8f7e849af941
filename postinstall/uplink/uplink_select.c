/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/uplink/uplink_select.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/uplink/card.h"
#include "postinstall/uplink/net_state.h"
#include "postinstall/uplink/stand_in.h"
#include "postinstall/uplink/uplink_config.h"

#include <string.h>

enum { POLL_US = 500000 };

/* Matches no NIC, so that all of them are up and request a lease while none is selected. */
#define NO_NIC "02:00:00:00:00:00"

struct selection {
    rf_runner *runner;
    const rf_node_model *node;
    struct rf_uplink_files *files;
    const char *preferred; /* MAC address, or NULL */
    bool by_lease;         /* the uplink is one of the untagged networks that hand out addresses */
    bool stay;
    const json_t *state;
};

bool rf_uplink_needs_selection(const rf_node_model *node, const struct rf_uplink_files *files)
{
    rf_autofree struct rf_card *nics = NULL;
    return rf_uplink_is_automatic(files) && (files->text[RF_FILE_OTHER_NICS] || rf_cards(node, &nics) > 1);
}

static bool is_preferred(const struct selection *selection, const struct rf_card *nic)
{
    return selection->preferred && strcasecmp(selection->preferred, nic->mac) == 0;
}

/* Unless a kernel argument chose it, a NIC with a private lease was selected for lack of a public one. */
static bool was_guessed(const struct selection *selection, const struct rf_card *nic)
{
    return selection->by_lease && !selection->files->text[RF_FILE_BOOT_ARGS] &&
           rf_net_has_address(selection->state, nic->name) && !rf_net_has_public_address(selection->state, nic->name);
}

enum rank { PREFERRED, PUBLIC, GUESSED, LIKELY, UNLIKELY, USB }; /* best first */

static int rank(const struct selection *selection, const struct rf_card *nic)
{
    if (is_preferred(selection, nic))
        return was_guessed(selection, nic) ? GUESSED : PREFERRED;
    if (rf_nic_is_usb(selection->node, nic->name))
        return USB;
    if (rf_net_has_public_address(selection->state, nic->name))
        return PUBLIC;
    return rf_net_has_address(selection->state, nic->name) == selection->by_lease ? LIKELY : UNLIKELY;
}

static int by_rank(const void *left, const void *right, void *selection)
{
    const struct rf_card *a = left, *b = right;
    const int difference = rank(selection, a) - rank(selection, b);
    return difference ? difference : strverscmp(a->name, b->name);
}

/* A private network's router answers too, and must not take over while the uplink's switch is down. */
static bool is_candidate(const struct selection *selection, const struct rf_card *nic)
{
    const char *excluded = selection->files->text[RF_FILE_EXCLUDED_NICS];
    rf_autofree char *pinned = rf_uplink_files_macs(selection->files);
    if (is_preferred(selection, nic))
        return true;
    if (selection->by_lease && (selection->stay || (excluded && strcasestr(excluded, nic->mac))) &&
        !rf_net_has_public_address(selection->state, nic->name))
        return false;
    return rf_card_carrier(selection->node, nic->name) &&
           ((pinned && strcmp(pinned, nic->mac) == 0) || !rf_nic_is_configured(selection->node, nic->mac));
}

static size_t candidates(struct selection selection, struct rf_card **ret_nics)
{
    rf_autojson json_t *state = rf_net_state(selection.runner);
    const size_t all = rf_cards(selection.node, ret_nics);
    size_t count = 0;
    selection.state = state;
    for (size_t i = 0; i < all; i++)
        if (is_candidate(&selection, &(*ret_nics)[i]))
            (*ret_nics)[count++] = (*ret_nics)[i];
    qsort_r(*ret_nics, count, sizeof(**ret_nics), by_rank, &selection);
    return count;
}

/* The quickest DHCP server must not decide. A NIC gets more time for its lease than for its carrier. */
static bool leases_pending(const struct selection *selection, double waited)
{
    rf_autojson json_t *state = rf_net_state(selection->runner);
    rf_autofree struct rf_card *nics = NULL;
    const size_t count = rf_cards(selection->node, &nics);
    bool pending = false;
    for (size_t i = 0; i < count; i++)
        pending |= !rf_net_has_address(state, nics[i].name) &&
                   waited < rf_gateway_seconds() * (rf_card_carrier(selection->node, nics[i].name) ? 0.7 : 0.2);
    return pending && !rf_net_has_public_address(state, NULL);
}

static int activate_on(const struct selection *selection, const char *mac, rf_error **err)
{
    rf_autouplinkfiles struct rf_uplink_files current = rf_uplink_files_read(selection->node->root);
    rf_uplink_pin(selection->files, mac);
    if (rf_uplink_files_equal(&current, selection->files))
        return 0;
    return rf_uplink_activate(selection->runner, selection->node, selection->files, err);
}

static bool share_network(const json_t *state, const char *left, const char *right)
{
    size_t i = 0;
    for (const json_t *a; (a = rf_net_next_address(state, left, &i));) {
        size_t k = 0;
        for (const json_t *b; (b = rf_net_next_address(state, right, &k));)
            if (rf_ip_overlap(rf_json_string(a, "address"), rf_json_string(b, "address")))
                return true;
    }
    return false;
}

static int record_other_networks(const struct selection *selection, const char *uplink, rf_error **err)
{
    rf_autojson json_t *state = rf_net_state(selection->runner);
    rf_autofree struct rf_card *nics = NULL;
    char **excluded = &selection->files->text[RF_FILE_EXCLUDED_NICS];
    const size_t count = selection->by_lease ? rf_cards(selection->node, &nics) : 0;
    for (size_t i = 0; i < count; i++)
        if (rf_net_has_address(state, nics[i].name) && !share_network(state, uplink, nics[i].name) &&
            !(*excluded && strstr(*excluded, nics[i].mac)))
            rf_append(excluded, "%s\n", nics[i].mac);
    return rf_uplink_files_write(selection->node->root, selection->files, err);
}

/* 1: the gateway answers on a NIC, 0: on none. The best NIC's failure is kept in *why. */
static int try_each(const struct selection *selection, const struct rf_card *nics, size_t count, rf_error **why,
                    rf_error **err)
{
    for (size_t i = 0; i < count; i++) {
        const double seconds = rf_gateway_seconds() * (is_preferred(selection, &nics[i]) ? 0.7 : 0.25);
        if (activate_on(selection, nics[i].mac, err) < 0)
            return -1;
        if (rf_uplink_wait(selection->runner, selection->node, selection->files, 0, seconds, *why ? NULL : why) == 0)
            return record_other_networks(selection, nics[i].name, err) < 0 ? -1 : 1;
    }
    return 0;
}

static int survey(const struct selection *selection, rf_error **err)
{
    rf_autofree char *present = rf_card_named(selection->node, selection->preferred);
    if (present)
        return 0;
    if (activate_on(selection, selection->preferred ? selection->preferred : NO_NIC, err) < 0)
        return -1;
    for (const double start = rf_now(); selection->by_lease && leases_pending(selection, rf_now() - start);)
        usleep(POLL_US);
    return 0;
}

int rf_uplink_select(rf_runner *runner, const rf_node_model *node, struct rf_uplink_files *files, bool stay,
                     rf_error **err)
{
    rf_autofree char *preferred = rf_uplink_files_macs(files), *best = NULL;
    rf_autoerror rf_error *why = NULL;
    const struct selection selection = {.runner = runner,
                                        .node = node,
                                        .files = files,
                                        .preferred = preferred,
                                        .stay = stay && preferred,
                                        .by_lease = !rf_uplink_static_families(files) && !files->text[RF_FILE_VLAN]};
    if (survey(&selection, err) < 0)
        return -1;
    for (const double end = rf_now() + rf_gateway_seconds(); rf_now() < end; usleep(POLL_US)) {
        rf_autofree struct rf_card *nics = NULL;
        const size_t count = candidates(selection, &nics);
        const int found = try_each(&selection, nics, count, &why, err);
        if (found)
            return found < 0 ? -1 : 0;
        if (count && !best)
            best = rf_strdup(nics[0].mac);
    }
    if (best && activate_on(&selection, best, err) < 0)
        return -1;
    rf_autofree char *reason = rf_error_text(why), *all = rf_cards_text(node);
    return rf_fail(err, RF_BAD_MACHINE, "no NIC reaches a gateway (%s): %s", all,
                   reason ? reason : "no eligible NIC has a carrier");
}
