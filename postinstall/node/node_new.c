/* SPDX-License-Identifier: GPL-3.0-or-later */
/* From profile and facts to the node's model. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/guest/artefact.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/guest_address.h"
#include "postinstall/model/guest_past.h"
#include "postinstall/model/node.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/pool_room.h"

#include <ctype.h>
#include <string.h>

static uint64_t whole_mib(uint64_t bytes)
{
    return (bytes + RF_MIB - 1) / RF_MIB * RF_MIB;
}

static char *lower(const char *text)
{
    char *copy = rf_strdup(text);
    for (char *c = copy; c && *c; c++)
        *c = (char)tolower((unsigned char)*c);
    return copy;
}

/* Of a setting, in lower case; NULL where the recipe names none or the guest has no value. */
static char *lower_setting(const struct rf_node_guest *guest, const char *setting)
{
    return setting ? lower(rf_json_string(guest->settings, setting)) : NULL;
}

static void set_name(struct rf_node_guest *guest, const rf_node_model *model)
{
    const char *zone = guest->directory ? guest->directory->zone : guest->zone;
    if (!zone) /* the founder's hostname, so that a guest keeps its name on every member */
        zone = json_string_value(rf_cluster_setting(model->cluster, RF_CLUSTER_GUEST_DOMAIN));
    guest->fqdn = rf_format("%s.%s", guest->asked->name, zone ? zone : model->profile->node.hostname);
}

/* Its card in the customer's own network. */
static void fill_lan(struct rf_node_guest *guest, const rf_profile *profile)
{
    rf_autofree char *what = rf_format("guest/%s/lan", guest->asked->name);
    const struct rf_bridge *bridges = profile->network.bridges;
    for (size_t i = 0; guest->asked->bridge && i < profile->network.bridges_count; i++)
        if (bridges[i].name && strcmp(bridges[i].name, guest->asked->bridge) == 0) /* NULL: rf_profile_glean */
            guest->bridge = &bridges[i];
    rf_mac(rf_profile_identity(profile), what, guest->lan_mac);
    snprintf(guest->lan_port, sizeof(guest->lan_port), RF_LAN_PORT_PREFIX "%.8s", guest->uuid);
}

static void add_bridges(rf_node_model *model)
{
    const rf_profile *profile = model->profile;
    model->bridges_count = profile->network.bridges_count;
    model->bridges = rf_alloc(sizeof(*model->bridges) * (model->bridges_count + 1));
    for (size_t i = 0; i < model->bridges_count; i++) {
        model->bridges[i] = (struct rf_node_bridge){.node = model, .asked = &profile->network.bridges[i]};
        rf_bridge_device(model->bridges[i].asked, model->bridges[i].device);
    }
}

static void fill_guest(struct rf_node_guest *guest, const rf_node_model *model, size_t index)
{
    const struct rf_guest *asked = guest->asked;
    const struct rf_recipe_size *defaults = &guest->recipe->defaults;
    rf_autofree char *what = rf_format("guest/%s", asked->name);
    rf_uuid(rf_profile_identity(model->profile), what, guest->uuid);
    rf_mac(rf_profile_identity(model->profile), what, guest->mac);
    snprintf(guest->port, sizeof(guest->port), RF_PORT_PREFIX "%.8s", guest->uuid);
    guest->cores = asked->cores ? asked->cores : defaults->cores;
    guest->memory = whole_mib(asked->memory ? asked->memory : defaults->memory);
    guest->disk = whole_mib(asked->disk ? asked->disk : defaults->disk);
    guest->settings = rf_recipe_settings(guest->recipe, asked);
    rf_recipe_choose(guest->recipe, guest->settings);
    rf_recipe_choose_role(guest->recipe, asked->joins ? RF_ROLE_WORKER : RF_ROLE_MANAGER);
    guest->zone = lower_setting(guest, guest->recipe->zone);
    guest->published = lower_setting(guest, guest->recipe->publish.host);
    guest->lane = (unsigned)index + 1;
    fill_lan(guest, model->profile);
    rf_autofree char *mac = lower(asked->mac);
    if (mac)
        snprintf(asked->bridge ? guest->lan_mac : guest->mac, sizeof(guest->mac), "%s", mac);
}

static void add_guests(rf_node_model *model, const char *recipes_dir, rf_problems *problems)
{
    const rf_profile *profile = model->profile;
    model->guests = rf_alloc(sizeof(*model->guests) * (profile->guests_count + 1));
    for (size_t i = 0; i < profile->guests_count; i++) {
        struct rf_node_guest *guest = &model->guests[i];
        guest->node = model;
        guest->asked = &profile->guests[i];
        guest->recipe = rf_recipe_load(recipes_dir, guest->asked->recipe, problems);
        if (!guest->recipe)
            return;
        model->guests_count++;
        fill_guest(guest, model, i);
    }
    for (size_t i = 0; i < model->guests_count; i++) {
        const char *directory = model->guests[i].asked->directory;
        model->guests[i].directory =
            directory ? rf_node_guest_named(model, directory) ?: rf_directory_named(model, directory) : NULL;
        set_name(&model->guests[i], model);
        if (!model->guests[i].directory)
            rf_recipe_without_directory(model->guests[i].recipe);
    }
}

static void place_guests(rf_node_model *model, const json_t *facts, rf_problems *problems)
{
    const json_t *local = json_object_get(facts, "addresses");
    rf_autojson json_t *addresses = rf_cluster_addresses(model->cluster, local);
    rf_guest_addresses_give(model, addresses, problems);
    for (size_t i = 0; i < model->guests_count; i++) {
        struct rf_node_guest *guest = &model->guests[i];
        const bool exists_here = json_object_get(local, guest->asked->name) != NULL;
        guest->host = rf_cluster_host(model->cluster, model->profile, guest->asked, exists_here);
    }
}

/* Domains that carry our mark and are not in the profile. */
static void add_retired(rf_node_model *model, const json_t *facts)
{
    const char *name;
    json_t *known;
    size_t allocated = json_object_size(json_object_get(facts, "guests"));
    model->retired = rf_alloc(sizeof(*model->retired) * (allocated + 1));
    json_object_foreach(json_object_get(facts, "guests"), name, known)
    {
        if (rf_json_string(known, "digest") && !rf_node_guest_named(model, name) &&
            rf_placement_of(model, name) == RF_GUEST_HERE)
            model->retired[model->retired_count++] = (struct rf_node_retired){model, rf_strdup(name)};
    }
}

/* Another one that the profile names is not taken as long as this one is the way out (postinstall/uplink/uplink.c). */
static char *uplink_mac(const rf_profile *profile, const json_t *facts)
{
    const json_t *uplink = json_object_get(facts, "uplink");
    const char *used = rf_json_string(uplink, "used"), *instead = rf_json_string(uplink, "instead");
    return rf_strdup(used ? used : instead ? instead : profile->network.uplink.match_mac);
}

static void add_admins(rf_node_model *model)
{
    const rf_profile *profile = model->profile;
    model->admins = rf_alloc(sizeof(*model->admins) * (profile->node.admins_count + 1));
    model->admins_count = profile->node.admins_count;
    for (size_t i = 0; i < model->admins_count; i++)
        model->admins[i] = (struct rf_node_admin){.node = model, .asked = &profile->node.admins[i]};
}

rf_node_model *rf_node_model_new(const rf_profile *profile, const json_t *facts, const struct rf_node_options *options,
                                 rf_problems *problems)
{
    static const struct rf_node_options none;
    const struct rf_node_options *o = options ? options : &none;
    const char *recipes_dir = o->recipes_dir ? o->recipes_dir : rf_recipes_dir();
    size_t before = problems->count;
    rf_guests_check(profile, recipes_dir, problems);
    if (problems->count > before)
        return NULL;
    rf_autonodemodel rf_node_model *model = rf_alloc(sizeof(*model));
    model->profile = profile;
    model->root = rf_strdup(o->root ? o->root : "");
    model->uplink_mac = uplink_mac(profile, facts);
    model->room = rf_pool_room_new();
    model->libvirt = rf_libvirt_new(o->uri ? o->uri : RF_LIBVIRT_URI, o->patience);
    model->kvm = !rf_json_false(facts, "kvm");
    model->kvm_reason = rf_strdup(rf_json_string(facts, "kvm_reason"));
    model->unattended = rf_json_true(facts, "unattended");
    model->emulated = rf_json_true(facts, "emulated");
    if (profile->network.guests.subnet && rf_subnet_parse(profile->network.guests.subnet, &model->subnet, NULL) < 0)
        return NULL;
    model->cluster = rf_cluster_new(profile, facts, model->root, problems);
    rf_directories_add(model);
    add_guests(model, recipes_dir, problems);
    place_guests(model, facts, problems);
    rf_guest_pasts_check(model, json_object_get(facts, "past"), problems);
    add_retired(model, facts);
    add_admins(model);
    model->artefacts = json_incref(json_object_get(facts, "artefacts"));
    add_bridges(model);
    return problems->count == before ? RF_STEAL(model) : NULL;
}

void rf_node_model_free(rf_node_model *model)
{
    if (!model)
        return;
    for (size_t i = 0; i < model->guests_count; i++) {
        rf_recipe_free(model->guests[i].recipe);
        free(model->guests[i].address);
        free(model->guests[i].fqdn);
        free(model->guests[i].zone);
        free(model->guests[i].published);
        json_decref(model->guests[i].settings);
    }
    for (size_t i = 0; i < model->retired_count; i++)
        free(model->retired[i].name);
    free(model->retired);
    free(model->guests);
    rf_directories_free(model);
    free(model->admins);
    json_decref(model->artefacts);
    free(model->bridges);
    rf_cluster_free(model->cluster);
    rf_libvirt_free(model->libvirt);
    rf_pool_room_free(model->room);
    free(model->kvm_reason);
    free(model->uplink_mac);
    free(model->root);
    free(model);
}
