/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/workers.h"

#include "base/core/memory.h"

const struct rf_node_guest *rf_manager_of(const struct rf_node_guest *guest)
{
    return guest->asked->joins ? rf_node_guest_named(guest->node, guest->asked->joins) : NULL;
}

json_t *rf_workers_of(const struct rf_node_guest *guest)
{
    json_t *names = json_array();
    for (size_t i = 0; i < guest->node->guests_count; i++)
        if (rf_manager_of(&guest->node->guests[i]) == guest)
            json_array_append_new(names, json_string(guest->node->guests[i].asked->name));
    return names;
}

char *rf_peer_addresses(const struct rf_node_guest *guest)
{
    const struct rf_node_guest *manager = rf_manager_of(guest) ?: guest;
    char *list = NULL;
    for (size_t i = 0; i < guest->node->guests_count; i++) {
        const struct rf_node_guest *other = &guest->node->guests[i];
        if (other != guest && (rf_manager_of(other) ?: other) == manager)
            rf_append(&list, "%s%s", list ? ", " : "", other->address);
    }
    return list;
}

bool rf_has_peers(const struct rf_node_guest *guest)
{
    rf_autofree char *addresses = rf_peer_addresses(guest);
    return addresses != NULL;
}
