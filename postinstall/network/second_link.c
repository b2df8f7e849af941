/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/second_link.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/network/service.h"
#include "postinstall/uplink/card.h"

#include <string.h>

enum { LANE = RF_LANE_LOCKED - 11 };

const char *rf_second_link_address(const rf_profile *profile)
{
    const struct rf_cluster_node *self = rf_profile_cluster_node(profile, profile->node.id);
    return self ? self->second_address : NULL;
}

/* Host routes need no prefix length, and draw no other traffic to the NIC. */
char *rf_second_link_text(const rf_profile *profile)
{
    const char *own = rf_second_link_address(profile);
    if (!own || !profile->network.second_link.mac)
        return NULL;
    char *text = rf_format(RF_GENERATED "[Match]\nType=ether\nPermanentMACAddress=%s\n\n"
                                        "[Link]\nRequiredForOnline=no\n\n"
                                        "[Network]\nAddress=%s/32\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n"
                                        "ConfigureWithoutCarrier=yes\n",
                           profile->network.second_link.mac, own);
    for (size_t i = 0; i < profile->cluster.nodes_count; i++) {
        const char *other = profile->cluster.nodes[i].second_address;
        if (other && strcmp(other, own) != 0)
            rf_append(&text, "\n[Route]\nDestination=%s/32\nScope=link\n", other);
    }
    return text;
}

static enum rf_probe probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const rf_node_model *model = arg;
    rf_autofree char *text = rf_second_link_text(model->profile);
    return rf_config_file_is(model->root, RF_SECOND_LINK_FILE, text) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int check_nic(const rf_node_model *model, rf_error **err)
{
    const char *mac = model->profile->network.second_link.mac;
    rf_autofree char *nic = rf_card_named(model, mac), *all = rf_cards_text(model);
    if (!nic)
        return rf_fail(err, RF_BAD_MACHINE, "no NIC has the MAC address %s of network.second_link; available NICs: %s",
                       mac, all);
    if (rf_way_out(model, nic))
        return rf_fail(err, RF_BAD_MACHINE,
                       "NIC %s (%s) carries a default route of the node; set network.second_link.mac to another NIC",
                       nic, mac);
    return 0;
}

static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    rf_autofree char *text = rf_second_link_text(model->profile);
    if ((text && check_nic(model, err) < 0) ||
        rf_config_file_set(model->root, RF_SECOND_LINK_FILE, text, 0644, err) < 0)
        return -1;
    return rf_run_argv(env->runner, RF_ARGV("networkctl", "reload"), err);
}

static const struct rf_step_ops step_ops = {"second-link", probe, apply, NULL};

void rf_second_link_plan_add(const rf_node_model *model, const json_t *files, rf_plan *plan)
{
    rf_autoservice struct rf_service wanted = {0};
    char *text = rf_second_link_text(model->profile);
    if (text)
        rf_service_add(&wanted, RF_SECOND_LINK_FILE, text);
    else if (!json_object_get(files, RF_SECOND_LINK_FILE))
        return;
    struct rf_step *step = rf_plan_add(plan, &step_ops, model, RF_PHASE_NODE, step_ops.name,
                                       "%s the NIC of the cluster's second link", text ? "Configure" : "Release");
    step->lane = LANE;
    step->independent = true;
    step->done = text && rf_service_recorded(&wanted, files);
}
