/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Lookups and paths in the node's model. */
#include "postinstall/model/node.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/record.h"
#include "profiles/schema/public.h"

#include <stdarg.h>
#include <string.h>

#define SEEDS_DIR "/run/richtfest-seeds" /* 0711: QEMU's own user opens the seed that libvirt hands to it */
#define CONSOLES_DIR "/var/log/libvirt/qemu"

void rf_bridge_device(const struct rf_bridge *bridge, char ret_device[16])
{
    snprintf(ret_device, 16, RF_LAN_BRIDGE_PREFIX "%.11s", bridge->name);
}

char *rf_guest_lan_address(const struct rf_node_guest *guest)
{
    const char *text = guest->bridge ? guest->asked->lan.address : NULL;
    return text && strcmp(text, "dhcp") != 0 ? rf_format("%.*s", (int)strcspn(text, "/"), text) : NULL;
}

char *rf_node_path(const rf_node_model *model, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *text = rf_format_list(format, args);
    va_end(args);
    return rf_format("%s%s", model->root, text);
}

const struct rf_node_guest *rf_node_guest_named(const rf_node_model *model, const char *name)
{
    for (size_t i = 0; i < model->guests_count; i++)
        if (strcmp(model->guests[i].asked->name, name) == 0)
            return &model->guests[i];
    return NULL;
}

bool rf_guest_is_local(const struct rf_node_guest *guest)
{
    return !guest->node->cluster || strcmp(guest->host, guest->node->cluster->self->id) == 0;
}

bool rf_node_published(const rf_node_model *model)
{
    for (size_t i = 0; i < model->guests_count; i++)
        if (model->guests[i].published)
            return true;
    return false;
}

bool rf_node_vpn(const rf_node_model *model)
{
    return model->profile->access.vpn.peers_count > 0;
}

bool rf_node_needs_front(const rf_node_model *model)
{
    return rf_node_published(model) || rf_node_vpn(model) || rf_profile_has_public(model->profile);
}

size_t rf_guest_disk_count(const struct rf_node_guest *guest)
{
    return 1 + guest->asked->data_disks_count;
}

uint64_t rf_guest_disk_bytes(const struct rf_node_guest *guest, size_t index)
{
    return index ? (guest->asked->data_disks[index - 1].size + RF_MIB - 1) / RF_MIB * RF_MIB : guest->disk;
}

char *rf_disk_infix(size_t index)
{
    return index ? rf_format(".disk%zu", index + 1) : rf_strdup("");
}

char *rf_node_new_image_path(const rf_node_model *model, const char *name, size_t index)
{
    return rf_image_hidden_path(model->root, name, index, ".qcow2.new");
}

bool rf_guest_foreign(const struct rf_node_guest *guest)
{
    return guest->recipe->fetch.url || guest->recipe->fetch.manual;
}

/* The value of the setting that the recipe names; NULL where it names none. */
static const char *setting_value(const struct rf_node_guest *guest, const char *setting)
{
    return setting ? rf_json_string(guest->settings, setting) : NULL;
}

const char *rf_guest_fetch_url(const struct rf_node_guest *guest)
{
    return setting_value(guest, guest->recipe->fetch.url);
}

const char *rf_guest_fetch_sha256(const struct rf_node_guest *guest)
{
    return setting_value(guest, guest->recipe->fetch.sha256);
}

const char *rf_guest_fetch_format(const struct rf_node_guest *guest)
{
    return setting_value(guest, guest->recipe->fetch.format);
}

char *rf_guest_fetched_path(const struct rf_node_guest *guest)
{
    const char *sha256 = rf_guest_fetch_sha256(guest);
    return sha256 ? rf_node_path(guest->node, "%s/%s", RF_FETCHED_DIR, sha256) : NULL;
}

char *rf_node_seed_path(const rf_node_model *model, const char *name)
{
    return rf_node_path(model, "%s/%s.iso", SEEDS_DIR, name);
}

char *rf_node_artefacts_path(const rf_node_model *model, const char *name)
{
    return rf_node_path(model, "%s/.%s.artefacts.iso", RF_POOL_DIR, name);
}

char *rf_node_installer_path(const rf_node_model *model, const char *name)
{
    return rf_node_path(model, "%s/.%s.installer.iso", RF_POOL_DIR, name);
}

char *rf_node_drivers_path(const rf_node_model *model, const char *name)
{
    return rf_node_path(model, "%s/.%s.drivers.iso", RF_POOL_DIR, name);
}

char *rf_node_scripts_path(const rf_node_model *model, const char *name)
{
    return rf_node_path(model, "%s/%s.scripts.iso", SEEDS_DIR, name);
}

char *rf_node_answers_path(const rf_node_model *model, const char *name)
{
    return rf_node_path(model, "%s/%s.answers.iso", SEEDS_DIR, name);
}

char *rf_guest_seed_path(const struct rf_node_guest *guest)
{
    if (guest->recipe->fetch.installer)
        return rf_node_installer_path(guest->node, guest->asked->name);
    return rf_node_seed_path(guest->node, guest->asked->name);
}

char *rf_guest_artefacts_path(const struct rf_node_guest *guest)
{
    return rf_node_artefacts_path(guest->node, guest->asked->name);
}

char *rf_guest_console_path(const struct rf_node_guest *guest)
{
    return rf_node_path(guest->node, "%s/%s-console.log", CONSOLES_DIR, guest->asked->name);
}

char *rf_guest_born(const struct rf_node_guest *guest)
{
    return rf_record_line(rf_guest_record(guest, RF_REC_BORN));
}

int rf_guest_renew_born(const struct rf_node_guest *guest, rf_error **err)
{
    char born[RF_UUID_TEXT];
    rf_uuid_random(born);
    return rf_record_write(rf_guest_record(guest, RF_REC_BORN), born, err);
}

bool rf_guest_settled(const struct rf_node_guest *guest)
{
    return rf_record_exists(rf_guest_record(guest, RF_REC_SETTLED));
}

bool rf_guest_stopped(const struct rf_node_guest *guest)
{
    return guest->asked->state == RF_STATE_STOPPED && rf_guest_settled(guest);
}
