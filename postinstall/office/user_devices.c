/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/user_devices.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/model/revocations.h"
#include "postinstall/model/user_entries.h"
#include "postinstall/network/vpn.h"
#include "postinstall/office/controller.h"

static bool has_other_holder(const struct rf_node_guest *controller, const json_t *entry, const char *name)
{
    rf_autojson json_t *holder = rf_controller_find_quickly(controller, name, NULL);
    return holder && !rf_json_is(holder, "id", rf_json_field(entry, "id"));
}

json_t *rf_user_devices(const struct rf_node_guest *controller, const json_t *entry, const char *key)
{
    const rf_profile *profile = controller->node->profile;
    rf_autojson json_t *entries = rf_revocations_of(controller, NULL);
    json_t *peers = json_array(), *devices = json_array(), *presumed = json_array(), *spared = json_array();
    json_array_extend(devices, json_object_get(entry, "devices"));
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++) {
        const struct rf_peer *peer = &profile->access.vpn.peers[i];
        const bool present = peer->user && rf_same(peer->user, key);
        if (!present && !(peer->user && rf_json_contains(json_object_get(entry, "former"), peer->user)))
            continue;
        rf_autofree char *device = rf_vpn_peer_key(controller->node, peer);
        const bool recorded = rf_json_contains(devices, device);
        const char *owner = present ? rf_entry_other_owner(entries, entry, device) : NULL;
        if (owner) {
            json_array_append_new(spared, json_sprintf("the VPN peer %s is left alone, because it belongs to %s, who "
                                                       "had this name; otherwise run 'richtfest vpn revoke %s'",
                                                       peer->name, owner, peer->name));
            continue;
        }
        if (!present && !recorded && has_other_holder(controller, entry, peer->user)) {
            json_array_append_new(spared, json_sprintf("the VPN peer %s is left alone, because its user %s is now "
                                                       "another person; otherwise run 'richtfest vpn revoke %s'",
                                                       peer->name, peer->user, peer->name));
            continue;
        }
        json_array_append_new(peers, json_string(peer->name));
        if (*device && !recorded)
            json_array_append_new(present ? devices : presumed, json_string(device));
    }
    return json_pack("{s:o,s:o,s:o,s:o}", "peers", peers, "devices", devices, "presumed", presumed, "spared", spared);
}

void rf_user_devices_record(const json_t *found, json_t *change, json_t *result)
{
    rf_autofree char *note = rf_json_join(json_object_get(found, "spared"), "; ");
    json_object_set(change, "devices", json_object_get(found, "devices"));
    json_object_set(change, "presumed", json_object_get(found, "presumed"));
    if (note && rf_json_string(result, "note"))
        rf_append(&note, "; %s", rf_json_string(result, "note"));
    if (note)
        json_object_set_new(result, "note", json_string(note));
}
