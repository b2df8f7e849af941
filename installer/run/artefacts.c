/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/artefacts.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "image/medium/medium.h"
#include "postinstall/guest/artefact.h"
#include "postinstall/node/artefact_notes.h"

#include <string.h>

/* NULL where the medium has none, or is none. */
static json_t *of_medium(const char *medium)
{
    rf_autojson json_t *manifest = rf_medium_manifest_at(medium);
    return json_incref(json_object_get(manifest, "artefacts"));
}

json_t *rf_artefacts_here(const char *medium)
{
    json_t *known = rf_artefacts_known("");
    return known ? known : of_medium(medium);
}

void rf_artefacts_warn_no_medium(const char *medium)
{
    rf_autofree char *path = medium ? rf_format("%s" RF_MEDIUM_MANIFEST_FILE, medium) : NULL;
    if (path && !rf_exists(path))
        fprintf(stderr, "warning: --medium is ignored, because no Richtfest ISO is mounted at %s\n", medium);
}

char *rf_artefacts_waiting_text(const rf_profile *profile, const json_t *artefacts, const json_t *facts)
{
    rf_autojson json_t *notes = artefacts ? rf_artefact_notes(profile, artefacts, facts) : NULL;
    char *text = rf_strdup("");
    for (size_t i = 0; i < json_array_size(notes); i++)
        rf_append(&text, "%s\n", json_string_value(json_array_get(notes, i)));
    return text;
}

/* NULL where the medium has no list. */
static char *text_of(const char *medium)
{
    rf_autojson json_t *list = of_medium(medium);
    if (!json_is_array(list))
        return NULL;
    rf_autojson json_t *json = json_pack("{s:O}", "artefacts", list);
    return rf_json_text(json);
}

int rf_artefacts_leave(const char *medium, const char *file, rf_error **err)
{
    rf_autofree char *text = text_of(medium);
    return text ? rf_write_file(file, text, strlen(text), 0644, err) : 0;
}

bool rf_artefacts_left(const char *medium, const char *file)
{
    rf_autofree char *text = text_of(medium), *is = NULL;
    return !text || (rf_read_file(file, RF_MANIFEST_MAX, &is, NULL, NULL) == 0 && strcmp(text, is) == 0);
}

static bool belongs_to(const json_t *artefact, const char *image)
{
    const char *recipes = rf_json_string(artefact, "recipes"); /* "nextcloud, dolibarr" */
    rf_autofree char *all = rf_format(" %s,", recipes ? recipes : "");
    rf_autofree char *one = rf_format(" %.*s,", (int)strcspn(image, "."), image);
    return strstr(all, one) != NULL;
}

static void merge_one(json_t *list, json_t *artefact, const char *image)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (!json_equal(json_object_get(json_array_get(list, i), "name"), json_object_get(artefact, "name")))
            continue;
        if (belongs_to(artefact, image))
            json_array_set(list, i, artefact);
        return;
    }
    json_array_append(list, artefact);
}

int rf_artefacts_merge(const char *medium, const char *image, const char *file, rf_error **err)
{
    rf_autojson json_t *offered = of_medium(medium), *known = rf_json_load(file, RF_MANIFEST_MAX, NULL);
    json_t *list = json_object_get(known, "artefacts");
    if (!json_is_array(list))
        return rf_artefacts_leave(medium, file, err);
    rf_autojson json_t *before = json_copy(list);
    for (size_t i = 0; i < json_array_size(offered); i++)
        merge_one(list, json_array_get(offered, i), image);
    rf_autofree char *text = rf_json_text(known);
    return json_equal(before, list) ? 0 : rf_write_file(file, text, strlen(text), 0644, err);
}
