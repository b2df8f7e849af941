/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/placement.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/model/disks.h"
#include "postinstall/storage/image.h"

#include <string.h>

/* `host`: where the guest is or will be; NULL if nothing is known of it. */
static enum rf_placement classify(const rf_cluster *cluster, const char *name, const char *host)
{
    if (!cluster)
        return RF_GUEST_HERE;
    const json_t *entry = rf_cluster_guest(cluster, name), *ha = rf_guest_entry_of(entry).ha;
    const char *ha_state = rf_json_string(ha, "state");
    if (rf_guest_entry_of(entry).move)
        return RF_GUEST_MOVING;
    if (ha && !(ha_state && strcmp(ha_state, "enabling") == 0)) /* until then its file is the valid disk */
        return RF_GUEST_HA;
    if (host && (strcmp(host, cluster->self->id) != 0 || cluster->state == RF_CLUSTER_REMOVED))
        return RF_GUEST_ELSEWHERE;
    if (host && !rf_cluster_guest_confirmed(cluster, name))
        return RF_GUEST_UNCONFIRMED;
    return rf_guest_entry_of(entry).lost ? RF_GUEST_LOST : RF_GUEST_HERE;
}

static const char *host_of(const rf_node_model *model, const char *name)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    return guest ? guest->host : rf_cluster_placement(model->cluster, name);
}

enum rf_placement rf_guest_placement(const struct rf_node_guest *guest)
{
    return classify(guest->node->cluster, guest->asked->name, guest->host);
}

enum rf_placement rf_placement_of(const rf_node_model *model, const char *name)
{
    return classify(model->cluster, name, host_of(model, name));
}

const char *rf_placement_name(enum rf_placement placement)
{
    static const char *const names[] = {"here", "elsewhere", "moving", "ha", "unconfirmed", "lost"};
    return names[placement];
}

static bool has_disk(const rf_cluster *cluster, const char *name)
{
    rf_autofree char *disk = rf_image_path(cluster->root, name, 0);
    return rf_image_reachable(disk);
}

static char *reason(const rf_cluster *cluster, const char *name, const char *host)
{
    switch (classify(cluster, name, host)) {
    case RF_GUEST_ELSEWHERE:
        if (cluster->state == RF_CLUSTER_REMOVED)
            return rf_format("%s belongs to cluster %s, from which this node was removed", name, cluster->id);
        if (!rf_cluster_member(cluster, host))
            return rf_format("%s is placed on node %s, which has not joined yet", name, host);
        return rf_format(
            "%s is on node %s; run the command there, or `richtfest guest recover --from %s` if that node is lost",
            name, host, host);
    case RF_GUEST_MOVING:
        return rf_format("%s is being moved; see `richtfest status --cluster`", name);
    case RF_GUEST_HA:
        return rf_format("%s is managed by Pacemaker and was last recorded on node %s", name, host ? host : "-");
    case RF_GUEST_UNCONFIRMED:
        if (cluster->state != RF_CLUSTER_MEMBER)
            return rf_format("%s waits until this node has joined cluster %s", name, cluster->id);
        if (rf_cluster_entry(cluster, name).standby)
            return rf_format("%s is replicated and waits until a majority of the nodes confirms that it has not failed "
                             "over; only if you are sure of that, run `richtfest cluster confirm`",
                             name);
        return rf_format("%s waits until a majority of the nodes confirms that it is still placed here; if the "
                         "other nodes are off, run `richtfest cluster confirm`",
                         name);
    case RF_GUEST_LOST:
        if (has_disk(cluster, name))
            return rf_format(
                "%s has its disks again, but the cluster has not recorded that yet; run `richtfest cluster sync`",
                name);
        return rf_format("the disk of %s was lost with its former node; `richtfest guest recover %s` finds its newest "
                         "data, `richtfest guest import %s FILE` reads an export, and `richtfest guest delete %s "
                         "--with-its-disk` gives it up",
                         name, name, name, name);
    default:
        return NULL;
    }
}

char *rf_placement_reason(const rf_node_model *model, const char *name)
{
    return reason(model->cluster, name, host_of(model, name));
}

int rf_placement_refuse(const rf_node_model *model, const char *name, unsigned refused, rf_error **err)
{
    if (!(refused & RF_PLACEMENT(rf_placement_of(model, name))))
        return 0;
    rf_autofree char *why = rf_placement_reason(model, name);
    return rf_fail(err, RF_FAILED, "%s", why);
}

int rf_placement_refuse_now(const rf_node_model *model, const char *name, unsigned refused, rf_error **err)
{
    if (!model->cluster || model->cluster->state != RF_CLUSTER_MEMBER)
        return rf_placement_refuse(model, name, refused, err);
    rf_autocluster rf_cluster *cluster = rf_cluster_load(model->root, err);
    if (!cluster)
        return -1;
    const char *host = rf_cluster_placement(cluster, name) ?: host_of(model, name);
    if (!(refused & RF_PLACEMENT(classify(cluster, name, host))))
        return 0;
    rf_autofree char *why = reason(cluster, name, host);
    return rf_fail(err, RF_FAILED, "%s", why);
}

int rf_guest_require_here(const struct rf_node_guest *guest, rf_error **err)
{
    if (!guest->node->cluster)
        return 0;
    const char *name = guest->asked->name;
    rf_autocluster rf_cluster *cluster = rf_cluster_load(guest->node->root, err);
    if (!cluster)
        return -1;
    const char *host = rf_cluster_placement(cluster, name);
    if (!host)
        return rf_fail(err, RF_FAILED, "the cluster has not placed %s yet; run `richtfest apply --node`", name);
    rf_autofree char *why = reason(cluster, name, host);
    return why ? rf_fail(err, RF_FAILED, "%s", why) : 0;
}
