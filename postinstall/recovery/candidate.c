/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/recovery/candidate.h"

#include "base/core/memory.h"
#include "base/core/units.h"

static const struct {
    const char *name, *label;
} kinds[] = {
    [RF_DATA_PRESENT] = {"present", "present disks"},
    [RF_DATA_SHARED] = {"shared", "shared disks"},
    [RF_DATA_SURVIVING] = {"surviving", "surviving disks"},
    [RF_DATA_KEPT] = {"kept", "kept disks"},
    [RF_DATA_COPY] = {"copy", "copy"},
    [RF_DATA_BACKUP] = {"backup", "backup"},
    [RF_DATA_OFFSITE] = {"offsite", "off-site backup"},
};
static const char *const states[] = {"usable", "doubtful", "given-up", "damaged"};

json_t *rf_candidate_new(enum rf_data_kind kind, const char *id, time_t time)
{
    return json_pack("{s:s,s:s,s:s,s:I}", "id", id, "kind", kinds[kind].name, "state", states[RF_DATA_USABLE], "time",
                     (json_int_t)time);
}

void rf_candidate_mark(json_t *candidate, enum rf_data_state state, const char *remark)
{
    if (state > rf_candidate_state(candidate))
        json_object_update_new(candidate, json_pack("{s:s,s:s}", "state", states[state], "remark", remark));
}

enum rf_data_kind rf_candidate_kind(const json_t *candidate)
{
    enum rf_data_kind kind = RF_DATA_OFFSITE;
    while (kind && !rf_json_is(candidate, "kind", kinds[kind].name))
        kind--;
    return kind;
}

enum rf_data_state rf_candidate_state(const json_t *candidate)
{
    enum rf_data_state state = RF_DATA_USABLE;
    while (state < RF_DATA_DAMAGED && !rf_json_is(candidate, "state", states[state]))
        state++;
    return state;
}

bool rf_candidate_is_backup(const json_t *candidate)
{
    return rf_candidate_kind(candidate) >= RF_DATA_BACKUP;
}

const char *rf_candidate_disk(const json_t *candidate, size_t index)
{
    return json_string_value(json_array_get(json_object_get(candidate, "disks"), index));
}

char *rf_candidate_missing(const json_t *candidate)
{
    char *numbers = NULL;
    for (size_t i = 0; i < json_array_size(json_object_get(candidate, "disks")); i++)
        if (!rf_candidate_disk(candidate, i))
            rf_append(&numbers, "%s%zu", numbers ? ", " : "", i + 1);
    return numbers;
}

const char *rf_candidate_label(const json_t *candidate)
{
    return kinds[rf_candidate_kind(candidate)].label;
}

static char *paths_of(const json_t *candidate)
{
    char *paths = NULL;
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++)
        if (rf_candidate_disk(candidate, i))
            rf_append(&paths, "%s%s", paths ? ", " : "", rf_candidate_disk(candidate, i));
    return paths;
}

char *rf_candidate_text(const json_t *candidate, const char *guest)
{
    const char *label = rf_candidate_label(candidate), *pool = rf_json_string(candidate, "pool");
    rf_autofree char *date = rf_date_text(rf_json_integer(candidate, "written", rf_version_of(candidate).time));
    rf_autofree char *paths = paths_of(candidate);
    if (pool)
        return rf_format("the current disks of %s in pool %s", guest, pool);
    if (rf_candidate_is_backup(candidate))
        return rf_format("%s %s of %s from %s", label, rf_json_field(candidate, "id"), guest, date);
    char *text = rf_format("the %s of %s on %s", label, guest, rf_json_field(candidate, "node"));
    if (!rf_json_true(candidate, "undated"))
        rf_append(&text, " from %s", date);
    if (paths && rf_candidate_kind(candidate) != RF_DATA_PRESENT)
        rf_append(&text, " (%s)", paths);
    return text;
}

static bool precedes(const json_t *one, const json_t *other)
{
    if (rf_version_newer(rf_version_of(other), rf_version_of(one)))
        return false;
    return rf_version_newer(rf_version_of(one), rf_version_of(other)) ||
           rf_candidate_kind(one) <= rf_candidate_kind(other);
}

void rf_candidates_add(json_t *list, json_t *candidate)
{
    size_t place = 0;
    while (place < json_array_size(list) && !precedes(candidate, json_array_get(list, place)))
        place++;
    json_array_insert_new(list, place, candidate);
}
