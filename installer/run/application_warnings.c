/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/application_warnings.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/version.h"
#include "base/http/release_feed.h"
#include "image/builder/artefact_shelf.h"
#include "postinstall/health/condition_record.h"

#include <string.h>

enum { OLD_DAYS = 180, DAY = 24 * 3600 };

json_t *rf_application_pins(const char *data, rf_error **err)
{
    rf_autoshelf rf_artefact_shelf *shelf = NULL;
    if (rf_artefact_shelf_open(&(struct rf_image_options){.pinned = true, .data = data}, false, &shelf, err) < 0)
        return NULL;
    json_t *list = json_array();
    const struct rf_artefacts *manifest = rf_artefact_shelf_manifest(shelf);
    for (size_t i = 0; i < manifest->count; i++)
        json_array_append_new(list, rf_artefact_shelf_json(shelf, &manifest->items[i]));
    return list;
}

/* On a cluster member, this node's ISO says nothing about another member's guest. */
static bool is_new(const struct rf_node_guest *guest)
{
    return !rf_guest_settled(guest) && (rf_guest_is_local(guest) || !rf_exists(RF_STATE_PROFILE));
}

/* NULL if it is unknown. A provisioned guest may be older or newer than its image. */
static char *version_of(const struct rf_node_guest *guest, const json_t *artefact)
{
    if (is_new(guest))
        return rf_strdup(rf_json_string(artefact, "version"));
    rf_autojson json_t *record = rf_condition_load(guest);
    const char *version = rf_json_string(json_object_get(json_object_get(record, "report"), "application"), "version");
    return rf_condition_is_current(guest, record) && rf_version_is_final(version) ? rf_strdup(version) : NULL;
}

static void warn_published(const struct rf_node_guest *guest, size_t index, const json_t *artefact,
                           rf_problems *warnings)
{
    const struct rf_recipe_publish *publish = &guest->recipe->publish;
    if (!guest->published || !publish->warning)
        return;
    rf_autofree char *version = publish->fixed_in ? version_of(guest, artefact) : NULL;
    if (version && rf_version_compare(version, publish->fixed_in) >= 0)
        return;
    rf_autofree char *key = rf_format("guests[%zu].settings.%s", index, publish->host);
    rf_profile_problem(guest->node->profile, warnings, key, "%s is published as %s%s%s: %s", guest->asked->name,
                       guest->published, version ? " with version " : "", version ?: "", publish->warning);
}

static void warn_old_pin(const struct rf_node_guest *guest, size_t index, const json_t *artefact, time_t now,
                         rf_problems *warnings)
{
    const char *pinned = rf_json_string(artefact, "pinned");
    struct tm day = {0};
    if (!pinned || !strptime(pinned, "%F", &day) || now - timegm(&day) < OLD_DAYS * DAY || !is_new(guest))
        return;
    rf_autofree char *key = rf_format("guests[%zu].recipe", index);
    rf_profile_problem(guest->node->profile, warnings, key,
                       "%s gets %s %s, which was pinned on %s and probably lacks security fixes; build the ISO with a "
                       "current release (" RF_DOCS "/how-to/artefacts.md)",
                       guest->asked->name, rf_json_string(artefact, "name"), rf_json_string(artefact, "version") ?: "",
                       pinned);
}

/* `pins`: the list is a manifest's, so a build replaces the versions that follow their publisher. */
static void warn_all(const rf_node_model *model, const json_t *artefacts, bool pins, time_t now, rf_problems *warnings)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        const char *name = json_string_value(json_array_get(guest->recipe->artefacts, 0));
        const json_t *artefact = name ? rf_json_find(artefacts, "name", name) : NULL;
        warn_published(guest, i, artefact, warnings);
        if (!pins || !rf_feed_exists(guest->recipe->directory))
            warn_old_pin(guest, i, artefact, now, warnings);
    }
}

void rf_pin_warnings(const rf_node_model *model, const json_t *pins, time_t now, rf_problems *warnings)
{
    warn_all(model, pins, true, now, warnings);
}

void rf_application_warnings(const rf_node_model *model, const json_t *artefacts, time_t now, rf_problems *warnings)
{
    bool needed = false;
    for (size_t i = 0; i < model->guests_count; i++)
        needed |= json_array_size(model->guests[i].recipe->artefacts) > 0;
    rf_autojson json_t *pins = needed && !artefacts ? rf_application_pins(NULL, NULL) : NULL;
    warn_all(model, artefacts ?: pins, !artefacts, now, warnings);
}
