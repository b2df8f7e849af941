/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/drives.h"

#include "base/core/ip.h"
#include "base/core/json.h"

static void add_server(json_t *drives, const struct rf_node_guest *server)
{
    size_t index;
    json_t *share;
    if (rf_json_true(server->settings, "home"))
        json_array_append_new(drives,
                              json_pack("{s:s,s:s,s:b}", "server", server->fqdn, "share", "Home", "personal", true));
    json_array_foreach(json_object_get(server->settings, "shares"), index, share)
    {
        json_t *groups = json_array();
        json_array_extend(groups, json_object_get(share, "write"));
        json_array_extend(groups, json_object_get(share, "read"));
        json_array_append_new(drives, json_pack("{s:s,s:s,s:b,s:s*,s:o}", "server", server->fqdn, "share",
                                                rf_json_string(share, "name"), "personal", false, "letter",
                                                rf_json_string(share, "letter"), "groups", groups));
    }
}

/* If two servers ask for one letter, the first keeps it. */
static void assign_letters(json_t *drives)
{
    rf_autojson json_t *taken = json_object();
    size_t index;
    json_t *drive;
    json_array_foreach(drives, index, drive)
    {
        if (!rf_name_set_add(taken, json_object_get(drive, "letter")))
            json_object_del(drive, "letter");
    }
    json_array_foreach(drives, index, drive)
    {
        const char *next = rf_json_true(drive, "personal") ? "HG" : "STUVWXYZRQPONMLKJI";
        for (; *next && !json_object_get(drive, "letter"); next++) {
            rf_autojson json_t *letter = json_stringn(next, 1);
            if (rf_name_set_add(taken, letter))
                json_object_set(drive, "letter", letter);
        }
    }
}

json_t *rf_domain_drives(const struct rf_node_guest *controller)
{
    json_t *drives = json_array();
    for (size_t i = 0; controller && i < controller->node->guests_count; i++) {
        const struct rf_node_guest *guest = &controller->node->guests[i];
        if (guest->directory == controller && guest->recipe->serves_drives)
            add_server(drives, guest);
    }
    assign_letters(drives);
    return drives;
}

bool rf_drives_behind_vpn(const rf_profile *profile, const char *address)
{
    for (size_t i = 0; rf_ip_family(address) && i < profile->access.vpn.peers_count; i++)
        for (size_t j = 0; j < profile->access.vpn.peers[i].networks.count; j++)
            if (rf_ip_overlap(profile->access.vpn.peers[i].networks.items[j], address))
                return true;
    return false;
}

const char *rf_drives_old_server(const struct rf_node_guest *guest)
{
    const char *address = guest->recipe->serves_drives ? rf_json_string(guest->settings, "import_from") : NULL;
    return address && rf_drives_behind_vpn(guest->node->profile, address) ? address : NULL;
}
