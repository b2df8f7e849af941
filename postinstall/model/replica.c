/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/replica.h"

#include "base/core/memory.h"

#include <string.h>

const char *rf_replica_state_name(enum rf_replica_state state)
{
    static const char *const names[] = {"enabling", "active", "disabling"};
    return names[state];
}

/* A state from a newer version counts as active: then nothing but Pacemaker starts the guest. */
static enum rf_replica_state state_named(const char *name)
{
    for (enum rf_replica_state state = RF_REPLICA_ENABLING; name && state <= RF_REPLICA_DISABLING; state++)
        if (strcmp(name, rf_replica_state_name(state)) == 0)
            return state;
    return RF_REPLICA_ACTIVE;
}

bool rf_replica_find(const rf_cluster *cluster, const char *name, struct rf_replica *ret_replica)
{
    const json_t *guest = rf_cluster_guest(cluster, name), *entry = json_object_get(guest, "ha");
    const json_t *nodes = json_object_get(entry, "nodes");
    *ret_replica = (struct rf_replica){
        .guest = name,
        .volume = rf_json_string(entry, "volume"),
        .nodes = {json_string_value(json_array_get(nodes, 0)), json_string_value(json_array_get(nodes, 1))},
        .host = rf_json_string(guest, "node"),
        .state = state_named(rf_json_string(entry, "state")),
        .minor = (unsigned)rf_json_integer(entry, "minor", 0),
        .disks = 1,
        .sizes = {(uint64_t)rf_json_integer(entry, "size", 0)},
        .moving = json_object_get(guest, "move") != NULL,
        .stopped = json_is_true(json_object_get(entry, "stopped")),
    };
    const json_t *data_sizes = json_object_get(entry, "data_sizes");
    for (size_t i = 0; i < json_array_size(data_sizes) && ret_replica->disks < RF_GUEST_DISKS_MAX; i++)
        ret_replica->sizes[ret_replica->disks++] = (uint64_t)json_integer_value(json_array_get(data_sizes, i));
    return ret_replica->volume && ret_replica->nodes[0] && ret_replica->nodes[1] && ret_replica->host;
}

bool rf_replica_in_use(const rf_cluster *cluster, const char *name, struct rf_replica *ret_replica)
{
    return rf_replica_find(cluster, name, ret_replica) && ret_replica->state != RF_REPLICA_ENABLING;
}

bool rf_replica_next(const rf_cluster *cluster, size_t *cursor, struct rf_replica *ret_replica)
{
    size_t position = 0;
    const char *name;
    json_t *guest;
    json_object_foreach(cluster ? json_object_get(cluster->shared, "guests") : NULL, name, guest)
    {
        if (++position > *cursor && rf_replica_find(cluster, name, ret_replica)) {
            *cursor = position;
            return true;
        }
    }
    return false;
}

unsigned rf_replica_minor(const struct rf_replica *replica, size_t index)
{
    return replica->minor + (unsigned)index * RF_DRBD_MINORS;
}

char *rf_replica_device(const struct rf_replica *replica, size_t index)
{
    return rf_format("/dev/drbd%u", rf_replica_minor(replica, index));
}

const char *rf_replica_peer(const struct rf_replica *replica, const char *node)
{
    for (size_t i = 0; node && i < RF_COUNT(replica->nodes); i++)
        if (strcmp(replica->nodes[i], node) == 0)
            return replica->nodes[1 - i];
    return NULL;
}
