/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/host/unheeded.h"

#include "base/core/installed.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/uplink/bridge.h"

#include <inttypes.h>

static void add_bridge(const rf_node_model *model, const json_t *facts, char **text)
{
    const json_t *uplink = json_object_get(facts, "uplink");
    if (rf_json_true(uplink, "bridge") && !rf_bridge_uplink(model->profile))
        rf_append(text,
                  "%snetwork.bridges: the bridge over the uplink is not removed, because a mistake would disconnect "
                  "the node; add it to the profile again, or remove it manually (" RF_DOCS "/how-to/bridge-guests.md)",
                  *text ? "\n" : "");
}

/* `true` holds by itself: networkd gives no address to a card without a cable. */
static void add_carrier(const rf_node_model *model, const json_t *facts, char **text)
{
    if (facts && model->profile->network.uplink.match_carrier == RF_NO)
        rf_append(text,
                  "%snetwork.uplink.match.carrier: `false` is ignored, because a NIC without a link cannot be the "
                  "uplink; omit the key, or select the NIC with `mac`",
                  *text ? "\n" : "");
}

/* Only where the profile says a size: an imported disk may well be larger than the recipe's. */
static void add_disk(const struct rf_node_guest *guest, size_t index, const json_t *facts, char **text)
{
    const char *name = guest->asked->name;
    const json_t *known = json_object_get(json_object_get(facts, "guests"), name);
    const uint64_t has = (uint64_t)rf_json_integer(known, "disk", 0);
    if (!guest->asked->disk || has <= guest->disk)
        return;
    rf_autofree char *size = rf_size_text(has);
    rf_append(text,
              "%sguests[%zu].disk: %s keeps its disk of %s, because disks are never shrunk; set 'disk: %" PRIu64
              " MiB'",
              *text ? "\n" : "", index, name, size, (has + RF_MIB - 1) / RF_MIB);
}

/* Whom a guest would have by itself. */
static void add_accounts(const struct rf_node_guest *guest, size_t index, char **text)
{
    for (size_t i = 0; guest->directory && i < guest->recipe->settings_count; i++) {
        const struct rf_recipe_setting *setting = &guest->recipe->settings[i];
        const json_t *given = json_object_get(guest->asked->settings, setting->name);
        if (!setting->without_directory || !given || json_is_null(given))
            continue;
        rf_append(text,
                  "%sguests[%zu].settings.%s: ignored, because %s gets its accounts from domain controller %s; remove "
                  "this setting and add the users to the settings of %s",
                  *text ? "\n" : "", index, setting->name, guest->asked->name, guest->directory->asked->name,
                  guest->directory->asked->name);
    }
}

char *rf_node_unheeded(const rf_node_model *model, const json_t *facts)
{
    char *text = NULL;
    add_bridge(model, facts, &text);
    add_carrier(model, facts, &text);
    for (size_t i = 0; i < model->guests_count; i++) {
        add_disk(&model->guests[i], i, facts, &text);
        add_accounts(&model->guests[i], i, &text);
    }
    return text;
}
