/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/front_home.h"

#include "base/core/memory.h"
#include "postinstall/cluster/update.h"
#include "postinstall/network/front.h"

#include <netdb.h>
#include <string.h>

static const struct rf_cluster_member *recorded(const rf_cluster *cluster)
{
    return rf_cluster_member(cluster, json_string_value(rf_cluster_setting(cluster, RF_FRONT_HOME)));
}

static bool tied_to_one_node(const rf_node_model *model)
{
    return !model->profile->cluster.front.switch_url && rf_node_needs_front(model);
}

const struct rf_cluster_member *rf_front_home(const rf_node_model *model)
{
    return model->cluster && tied_to_one_node(model) ? recorded(model->cluster) : NULL;
}

/* Needs no majority: the usual occasion is that the former home has failed. */
static int record(const rf_cluster *cluster, rf_runner *runner, const struct rf_cluster_member *home, rf_error **err)
{
    rf_autojson json_t *patch = json_pack("{s:{s:s?}}", "settings", RF_FRONT_HOME, home ? home->id : NULL);
    return rf_cluster_update(cluster, runner, &(struct rf_cluster_update){.patch = patch, .minority = true}, err);
}

int rf_front_home_claim(const rf_cluster *cluster, rf_runner *runner, rf_error **err)
{
    if (!rf_cluster_setting(cluster, "ha") || recorded(cluster) == cluster->self)
        return 0;
    return record(cluster, runner, cluster->self, err);
}

static void free_addresses(struct addrinfo **list)
{
    if (*list)
        freeaddrinfo(*list);
}

static bool share_address(const char *name, const char *endpoint)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    RF_CLEANUP(free_addresses) struct addrinfo *left = NULL, *right = NULL;
    if (getaddrinfo(name, NULL, &hints, &left) != 0 || getaddrinfo(endpoint, NULL, &hints, &right) != 0)
        return false;
    for (const struct addrinfo *one = left; one; one = one->ai_next)
        for (const struct addrinfo *other = right; other; other = other->ai_next)
            if (one->ai_addrlen == other->ai_addrlen && memcmp(one->ai_addr, other->ai_addr, one->ai_addrlen) == 0)
                return true;
    return false;
}

static const char *public_name(const rf_node_model *model)
{
    for (size_t i = 0; i < model->guests_count; i++)
        if (model->guests[i].published)
            return model->guests[i].published;
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        if (guest->asked->public.dns_name && !guest->asked->public.address)
            return guest->asked->public.dns_name;
    return model->profile->access.vpn.endpoint;
}

/* DNS does not tell behind NAT. Until Pacemaker has placed the role, the leader has it; afterwards the leader is
 * wherever the last reboot left it, and the founder is the better guess. */
static const struct rf_cluster_member *guess(const struct rf_ha *ha)
{
    const rf_cluster *cluster = ha->cluster;
    const struct rf_cluster_member *founder = rf_cluster_member(cluster, cluster->id);
    const char *name = public_name(ha->model);
    for (size_t i = 0; name && i < cluster->members_count; i++)
        if (share_address(name, cluster->members[i].endpoint))
            return &cluster->members[i];
    return founder && rf_cluster_setting(cluster, "ha") ? founder : cluster->leader;
}

static const struct rf_cluster_member *wanted(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker)
{
    const struct rf_cluster_member *home = recorded(ha->cluster);
    if (tied_to_one_node(ha->model))
        return home ?: guess(ha);
    const bool arrived = home == ha->cluster->self && rf_front_active("");
    return home && !arrived && rf_pacemaker_online(pacemaker, home->id) ? home : NULL;
}

/* A leader of release cb1405d8 knows no home, and leaves the constraint alone. */
int rf_front_home_follow(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker, rf_error **err)
{
    const rf_cluster *cluster = ha->cluster;
    rf_runner *runner = ha->env->runner;
    if (cluster->leader != cluster->self &&
        rf_cluster_member_supports(cluster, cluster->leader->id, RF_CLUSTER_LEVEL_1))
        return 0;
    const struct rf_cluster_member *home = wanted(ha, pacemaker);
    if (home != recorded(cluster) && record(cluster, runner, home, err) < 0)
        return -1;
    if (!home)
        return rf_pacemaker_has(pacemaker, RF_CIB_HOME) ? rf_pacemaker_remove_constraint(runner, RF_CIB_HOME, err) : 0;
    rf_autoxml xmlDoc *preference = rf_cib_front_home(home->id);
    if (!rf_pacemaker_has(pacemaker, RF_CIB_FRONT) || rf_pacemaker_contains(pacemaker, preference))
        return 0;
    return rf_pacemaker_merge(runner, preference, err);
}
