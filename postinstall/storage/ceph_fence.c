/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/storage/ceph_fence.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/storage/ceph_client.h"

#include <string.h>

/* Two objects with omap keys "VOLUME WORD", which rados changes atomically. An image's own metadata would not do,
 * because changing it takes the image's lock from the node that runs the guest. */
#define NODES "nodes"
#define CLIENTS "clients"

static char *index_object(const json_t *pool, const char *which)
{
    return rf_format("%s.%s", rf_json_field(pool, "prefix"), which);
}

/* {VOLUME: {WORD: true}} */
static json_t *read_index(const json_t *pool, const char *which, rf_error **err)
{
    rf_autofree char *object = index_object(pool, which);
    rf_autofree char *keys = rf_ceph_read(pool, RF_ARGV("rados", "listomapkeys", object), err);
    json_t *index = keys ? json_object() : NULL;
    for (char *rest = keys, *word; (word = strsep(&rest, "\n"));) {
        const char *volume = strsep(&word, " ");
        rf_autojson json_t *entry = word ? json_pack("{s:{s:b}}", volume, word, true) : json_object();
        json_object_update_recursive(index, entry);
    }
    return index;
}

json_t *rf_ceph_assigned(const json_t *pool, rf_error **err)
{
    rf_autojson json_t *index = read_index(pool, NODES, err);
    json_t *own = index ? json_object() : NULL, *nodes;
    const char *volume;
    json_object_foreach(index, volume, nodes)
    {
        if (json_object_size(nodes) == 1 && json_object_get(nodes, rf_json_field(pool, "node")))
            json_object_set(own, volume, json_true());
    }
    return own;
}

static int set_key(const json_t *pool, const char *which, const char *volume, const char *word, bool present,
                   rf_error **err)
{
    rf_autofree char *object = index_object(pool, which), *key = rf_format("%s %s", volume, word);
    return rf_ceph_change(
        pool, RF_ARGV("rados", present ? "setomapval" : "rmomapkey", object, key, present ? "1" : NULL), NULL, err);
}

int rf_ceph_assign(const json_t *pool, const char *volume, bool here, rf_error **err)
{
    const char *self = rf_json_field(pool, "node"), *node;
    rf_autojson json_t *index = read_index(pool, NODES, err);
    json_t *nodes = json_object_get(index, volume), *value;
    if (!index || (here && !json_object_get(nodes, self) && set_key(pool, NODES, volume, self, true, err) < 0))
        return -1;
    json_object_foreach(nodes, node, value)
    {
        if ((!here || strcmp(node, self) != 0) && set_key(pool, NODES, volume, node, false, err) < 0)
            return -1;
    }
    return 0;
}

/* NULL unless the device is mapped. */
static char *client_address(const char *device)
{
    rf_autofree char *real = realpath(device, NULL);
    unsigned number;
    if (!real || sscanf(real, "/dev/rbd%u", &number) != 1)
        return NULL;
    rf_autofree char *path = rf_format("/sys/bus/rbd/devices/%u/client_addr", number);
    return rf_read_line(path);
}

int rf_ceph_register(const json_t *pool, const char *device, rf_error **err)
{
    rf_autofree char *address = client_address(device);
    return address ? set_key(pool, CLIENTS, strrchr(device, '/') + 1, address, true, err)
                   : rf_fail(err, RF_FAILED, "the kernel names no client address for %s", device);
}

int rf_ceph_unmap(const json_t *pool, const char *device, rf_error **err)
{
    const char *volume = strrchr(device, '/') + 1;
    rf_autofree char *address = client_address(device);
    if (rf_exists(device) && rf_ceph_change(pool, RF_ARGV("rbd", "device", "unmap", volume), NULL, err) < 0)
        return -1;
    return address && rf_pool_shared(pool) ? set_key(pool, CLIENTS, volume, address, false, err) : 0;
}

int rf_ceph_fence(const json_t *pool, const char *device, rf_error **err)
{
    const char *volume = strrchr(device, '/') + 1, *address;
    rf_autofree char *own = client_address(device);
    rf_autojson json_t *index = read_index(pool, CLIENTS, err);
    json_t *value;
    json_object_foreach(json_object_get(index, volume), address, value)
    {
        if (strcmp(address, own ?: "") != 0 &&
            (rf_ceph_blocklist(pool, address, err) < 0 || set_key(pool, CLIENTS, volume, address, false, err) < 0))
            return -1;
    }
    return index ? 0 : -1;
}
