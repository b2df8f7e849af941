/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/proxmox/vm.h"

#include "base/core/memory.h"
#include "base/core/units.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

enum { SERIAL_MAX = 20 };

/* What the system's partitions take of the disk, with a margin. */
#define SYSTEM_BYTES (64 * RF_GIB)

static const char *wanted_serial(const rf_profile *profile)
{
    return profile->storage.match.serial.count ? profile->storage.match.serial.items[0] : "*";
}

static void refuse_unsuitable(const rf_profile *profile, rf_problems *problems)
{
    const struct rf_disk_match *match = &profile->storage.match;
    const struct rf_uplink *uplink = &profile->network.uplink;
    bool own_disks = false;
    for (size_t i = 0; i < profile->storage.pools_count; i++)
        own_disks |= !profile->storage.pools[i].server && !profile->storage.pools[i].monitors;
    const struct {
        bool applies;
        const char *key, *text;
    } rows[] = {
        {!profile->requires.cores || !profile->requires.memory || !profile->requires.storage, "requires",
         "the VM gets its size from `cores`, `memory` and `storage`; set all three"},
        {profile->storage.level != RF_LEVEL_SINGLE || profile->storage.spares, "storage.level",
         "the VM gets one disk, which Proxmox VE's storage protects; use `single` without spares"},
        {match->model.count || match->wwn.count || match->path.count || match->transport ||
             match->rotational != RF_ANY || match->size.max || strlen(wanted_serial(profile)) > SERIAL_MAX,
         "storage.disks.match", "the VM's disk has only a serial number of up to 20 characters; remove the other keys"},
        {own_disks, "storage.pools", "the VM gets one disk; use only network pools"},
        {uplink->bond.members.count || uplink->vlan, "network.uplink",
         "set the bond or VLAN on Proxmox VE, and remove it here"},
        {profile->network.second_link.mac, "network.second_link", "the VM gets one NIC; add this one yourself"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (rows[i].applies)
            rf_profile_problem(profile, problems, rows[i].key, "%s", rows[i].text);
}

/* Proxmox VE expects the serial number URL-encoded. */
static json_t *disk_option(const rf_profile *profile, const char *storage)
{
    const uint64_t bytes = MAX(profile->requires.storage + SYSTEM_BYTES, profile->storage.match.size.min);
    const char *wanted = wanted_serial(profile);
    rf_autofree char *serial = NULL;
    for (const char *c = strcmp(wanted, "*") == 0 ? "richtfest" : wanted; *c && *c != '*'; c++)
        rf_append(&serial, strchr(" ,=%;'\"&+#", *c) ? "%%%02X" : "%c", *c);
    return json_sprintf("%s:%" PRIu64 ",serial=%s,discard=on,iothread=1", storage, howmany(bytes, RF_GIB),
                        serial ?: "");
}

static void add_nics(json_t *options, const rf_profile *profile, const char *bridge)
{
    const char *mac = profile->network.uplink.match_mac;
    size_t count = 1;
    json_object_set_new(options, "net0", json_sprintf("virtio%s%s,bridge=%s", mac ? "=" : "", mac ?: "", bridge));
    for (size_t i = 0; i < profile->network.bridges_count; i++) {
        if (!profile->network.bridges[i].mac)
            continue;
        rf_autofree char *name = rf_format("net%zu", count++);
        json_object_set_new(options, name, json_sprintf("virtio=%s,link_down=1", profile->network.bridges[i].mac));
    }
}

/* The disk boots first, and the ISO only while that is blank. Ballooning would take memory from the node's guests. */
json_t *rf_proxmox_vm(const rf_profile *profile, const struct rf_proxmox_host *host, rf_problems *problems)
{
    refuse_unsuitable(profile, problems);
    json_t *options = json_pack(
        "{s:s,s:s,s:s,s:s,s:o,s:o,s:s,s:s,s:o,s:o,s:s,s:s,s:s}", "name", profile->node.hostname, "ostype", "l26",
        "machine", "q35", "cpu", "host", "cores", json_sprintf("%u", profile->requires.cores), "memory",
        json_sprintf("%" PRIu64, howmany(profile->requires.memory, RF_MIB)), "balloon", "0", "scsihw",
        "virtio-scsi-single", "scsi0", disk_option(profile, host->storage), "ide2",
        json_sprintf("%s,media=cdrom", host->iso), "boot", "order=scsi0;ide2", "serial0", "socket", "onboot", "1");
    add_nics(options, profile, host->bridge);
    if (profile->storage.encryption.unlock == RF_UNLOCK_TPM2)
        json_object_update_new(options, json_pack("{s:s,s:o,s:o}", "bios", "ovmf", "efidisk0",
                                                  json_sprintf("%s:1,efitype=4m", host->storage), "tpmstate0",
                                                  json_sprintf("%s:1,version=v2.0", host->storage)));
    if (profile->cluster.id)
        json_object_set_new(options, "watchdog", json_string("model=i6300esb,action=reset"));
    return options;
}
