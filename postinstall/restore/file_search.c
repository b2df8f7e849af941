/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/file_search.h"

#include "postinstall/model/newest.h"
#include "postinstall/probe/probe.h"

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

static int conclude(const char *guest, const struct rf_files_request *request, const json_t *matches, const char *at,
                    rf_error **err)
{
    const json_t *first = json_array_get(matches, 0);
    rf_autofree char *path = rf_probe_last_line(rf_json_field(first, "path"));
    if (!first)
        return rf_fail(err, RF_FAILED,
                       at ? "that backup of %s has no file named '%s'; without --at, all are searched"
                          : "no backup of %s has a file named '%s'",
                       guest, request->name);
    if (request->output && json_array_size(matches) > 1)
        return rf_fail(
            err, RF_FAILED,
            "several files match; to copy the first, give its path \"%s\" and '--at %s --disk %lld' instead of --find",
            path, rf_json_field(first, "backup"), rf_json_integer(first, "disk", 1));
    return 0;
}

json_t *rf_backup_find(struct rf_backup *backup, const char *guest, const char *at,
                       const struct rf_files_request *request, rf_file_found *found, rf_error **err)
{
    const json_t *chosen = at ? rf_backup_choose(backup, guest, at, err) : NULL;
    rf_autojson json_t *matches = json_array();
    if (at && !chosen)
        return NULL;
    for (size_t i = json_array_size(backup->snapshots); i-- > 0 && !(request->output && json_array_size(matches));) {
        const json_t *snapshot = json_array_get(backup->snapshots, i);
        const char *id = rf_json_string(snapshot, "id");
        if (at ? snapshot != chosen : !rf_json_is(snapshot, "guest", guest))
            continue;
        rf_autojson json_t *answer = rf_backup_files(backup, id, request, err);
        if (!answer) {
            rf_wrap(err, "cannot search backup %.8s (--at selects another)", id);
            return NULL;
        }
        collect(backup->env, snapshot, answer, matches, found);
    }
    return conclude(guest, request, matches, at, err) < 0 ? NULL : RF_STEAL(matches);
}
