/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/file_search.h"

#include "postinstall/model/newest.h"

static bool is_known(const json_t *matches, const json_t *match)
{
    for (size_t i = 0; i < json_array_size(matches); i++) {
        bool same = true;
        for (const char *const *key = RF_ARGV("path", "disk", "size", "time"); *key; key++)
            same &= json_equal(json_object_get(json_array_get(matches, i), *key), json_object_get(match, *key));
        if (same)
            return true;
    }
    return false;
}

static void collect(struct rf_step_env *env, const json_t *snapshot, const json_t *answer, json_t *matches,
                    rf_file_found *found)
{
    const json_t *listed = json_object_get(answer, "matches");
    const char *id = rf_json_string(snapshot, "id");
    for (size_t i = 0; i < json_array_size(listed); i++) {
        json_t *match = json_array_get(listed, i);
        if (is_known(matches, match))
            continue;
        json_object_update_new(match, json_pack("{s:s%,s:I}", "backup", id, (size_t)8, "backup_time",
                                                (json_int_t)rf_version_of(snapshot).time));
        json_array_append(matches, match);
        if (found)
            found(match);
    }
    if (rf_json_integer(answer, "count", 0) > (json_int_t)json_array_size(listed))
        rf_step_note(env, "warning: backup %.8s has more matches; give a narrower pattern", id);
    if (json_array_size(json_object_get(answer, "unreadable")))
        rf_step_note(env, "warning: backup %.8s has a file system that cannot be read, such as an encrypted one", id);
}

static int conclude(const char *guest, const struct rf_files_request *request, const json_t *matches,
                    const rf_error *failure, rf_error **err)
{
    if (failure && !(request->output && json_array_size(matches)))
        return rf_fail_from(err, RF_FAILED, failure, "the search is incomplete");
    if (!json_array_size(matches))
        return rf_fail(err, RF_FAILED, "no backup of %s has a file named '%s'", guest, request->name);
    if (request->output && json_array_size(matches) > 1)
        return rf_fail(
            err, RF_FAILED,
            "several files match; copy one with 'richtfest backup files %s PATH --at %s --disk NUMBER --output FILE'",
            guest, rf_json_field(json_array_get(matches, 0), "backup"));
    return 0;
}

json_t *rf_backup_find(struct rf_backup *backup, const char *guest, const char *at,
                       const struct rf_files_request *request, rf_file_found *found, rf_error **err)
{
    const json_t *chosen = rf_backup_choose(backup, guest, at, err);
    rf_autojson json_t *matches = json_array();
    rf_autoerror rf_error *failure = NULL;
    if (!chosen)
        return NULL;
    for (size_t i = json_array_size(backup->snapshots); i-- > 0 && !(request->output && json_array_size(matches));) {
        const json_t *snapshot = json_array_get(backup->snapshots, i);
        if (at ? snapshot != chosen : !rf_json_is(snapshot, "guest", guest))
            continue;
        rf_autojson json_t *answer =
            rf_backup_files(backup, rf_json_string(snapshot, "id"), request, failure ? NULL : &failure);
        if (!answer)
            rf_step_note(backup->env, "warning: backup %.8s could not be searched", rf_json_string(snapshot, "id"));
        collect(backup->env, snapshot, answer, matches, found);
    }
    return conclude(guest, request, matches, failure, err) < 0 ? NULL : RF_STEAL(matches);
}
