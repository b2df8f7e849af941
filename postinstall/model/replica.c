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

void rf_replica_read_sizes(struct rf_replica *replica, const json_t *object)
{
    const json_t *data_sizes = json_object_get(object, "data_sizes");
    replica->sizes[0] = (uint64_t)rf_json_integer(object, "size", 0);
    replica->disks = 1;
    for (size_t i = 0; i < json_array_size(data_sizes) && replica->disks < RF_GUEST_DISKS_MAX; i++)
        replica->sizes[replica->disks++] = (uint64_t)json_integer_value(json_array_get(data_sizes, i));
}

json_t *rf_replica_sizes(const struct rf_replica *replica)
{
    json_t *data_sizes = replica->disks > 1 ? json_array() : json_null();
    for (size_t i = 1; i < replica->disks; i++)
        json_array_append_new(data_sizes, json_integer((json_int_t)replica->sizes[i]));
    return json_pack("{s:I,s:o}", "size", (json_int_t)replica->sizes[0], "data_sizes", data_sizes);
}

bool rf_replica_find(const rf_cluster *cluster, const char *name, struct rf_replica *ret_replica)
{
    const json_t *guest = rf_cluster_guest(cluster, name), *entry = json_object_get(guest, "ha");
    const json_t *nodes = json_object_get(entry, "nodes");
    *ret_replica = (struct rf_replica){
        .guest = name,
        .volume = rf_json_string(entry, "volume"),
        .pool = rf_guest_entry_of(entry).pool,
        .nodes = {json_string_value(json_array_get(nodes, 0)), json_string_value(json_array_get(nodes, 1))},
        .host = rf_json_string(guest, "node"),
        .state = state_named(rf_json_string(entry, "state")),
        .minor = (unsigned)rf_json_integer(entry, "minor", 0),
        .moving = json_object_get(guest, "move") != NULL,
        .left = rf_json_true(entry, "stopped"),
        .shut_down = rf_json_true(entry, "shut_down"),
        .adding = (size_t)rf_json_integer(entry, "adding", 0),
    };
    ret_replica->stopped = ret_replica->left || ret_replica->shut_down || ret_replica->adding;
    if (ret_replica->pool)
        ret_replica->nodes[0] = ret_replica->nodes[1] = "";
    else
        rf_replica_read_sizes(ret_replica, entry);
    return ret_replica->volume && ret_replica->nodes[0] && ret_replica->nodes[1] && ret_replica->host;
}

bool rf_replica_in_use(const rf_cluster *cluster, const char *name, struct rf_replica *ret_replica)
{
    return rf_replica_find(cluster, name, ret_replica) && ret_replica->state != RF_REPLICA_ENABLING;
}

bool rf_replica_on_drbd(const rf_cluster *cluster, const char *name, struct rf_replica *ret_replica)
{
    return rf_replica_in_use(cluster, name, ret_replica) && !ret_replica->pool;
}

bool rf_guest_outlives_node(const rf_cluster *cluster, const char *name)
{
    struct rf_replica replica;
    return rf_replica_in_use(cluster, name, &replica) || rf_cluster_entry(cluster, name).pool;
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
