/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/guest_past.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/model/record.h"

#include <string.h>

json_t *rf_guest_pasts(const char *root)
{
    rf_autojson json_t *names = rf_record_keys(root, RF_REC_SETTLED);
    json_t *pasts = json_object();
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        rf_autofree char *zone = rf_record_line(rf_record(root, RF_REC_ZONE, name));
        rf_autojson json_t *settled = rf_record_load(rf_record(root, RF_REC_SETTLED, name));
        if (settled)
            json_object_set_new(pasts, name,
                                json_pack("{s:s*,s:s*}", "recipe", rf_json_string(settled, "recipe"), "zone",
                                          zone && *zone ? zone : NULL));
    }
    return pasts;
}

static void check_recipe(const struct rf_node_guest *guest, size_t index, const char *was, rf_problems *problems)
{
    const char *name = guest->asked->name, *now = guest->recipe->name;
    rf_autofree char *path = rf_format("guests[%zu].recipe", index);
    if (strcmp(was, now) != 0)
        rf_profile_problem(guest->node->profile, problems, path,
                           "%s was provisioned with recipe '%s' on this node and cannot be converted to '%s'; restore "
                           "the recipe, or give the new guest another name (to recreate the guest and lose its data, "
                           "first run 'richtfest guest delete %s --with-its-disk')",
                           name, was, now, name);
}

static void check_zone(const struct rf_node_guest *guest, size_t index, const char *was, rf_problems *problems)
{
    const char *name = guest->asked->name;
    rf_autofree char *path = rf_format("guests[%zu].settings.%s", index, guest->recipe->zone);
    if (strcmp(was, guest->zone) != 0)
        rf_profile_problem(guest->node->profile, problems, path,
                           "%s serves the domain %s on this node, and a domain cannot be renamed; restore that name "
                           "(for a new domain, add a new guest, or first run 'richtfest guest delete %s "
                           "--with-its-disk', which removes all of the domain's accounts)",
                           name, was, name);
}

void rf_guest_pasts_check(const rf_node_model *model, const json_t *known, rf_problems *problems)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        const json_t *past = json_object_get(known, guest->asked->name);
        const char *recipe = rf_json_string(past, "recipe"), *zone = rf_json_string(past, "zone");
        if (recipe)
            check_recipe(guest, i, recipe, problems);
        if (zone && guest->zone)
            check_zone(guest, i, zone, problems);
    }
}

int rf_guest_zone_keep(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *line = guest->zone ? rf_format("%s\n", guest->zone) : NULL;
    return !line ? 0 : rf_record_write(rf_guest_record(guest, RF_REC_ZONE), line, err);
}

bool rf_guest_zone_kept(const struct rf_node_guest *guest)
{
    rf_autofree char *kept = rf_record_line(rf_guest_record(guest, RF_REC_ZONE));
    return !guest->zone || (kept && strcmp(kept, guest->zone) == 0);
}
