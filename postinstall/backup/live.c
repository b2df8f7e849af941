/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/live.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/manifest.h"
#include "postinstall/model/location.h"
#include "postinstall/model/record.h"
#include "postinstall/model/restoring.h"

#include <glob.h>
#include <string.h>
#include <sys/stat.h>

enum { STALE_SECONDS = 300, START_SECONDS = 300, POLL_MICROSECONDS = 500000 };

char *rf_live_manifest_path(const rf_node_model *model, const char *snapshot)
{
    rf_autofree char *work = rf_backup_work_directory(model);
    return rf_format("%s/%s.live", work, snapshot);
}

/* A disk in a pool that is unavailable may still need its backup. */
bool rf_live_any(const rf_node_model *model)
{
    rf_autofree char *pattern = rf_live_manifest_path(model, "*");
    RF_CLEANUP(globfree) glob_t manifests = {0};
    glob(pattern, 0, NULL, &manifests);
    for (size_t i = 0; i < model->guests_count; i++)
        if (rf_guest_restoring(&model->guests[i]) ||
            (manifests.gl_pathc && !rf_location_available(model->root, model->guests[i].asked->name)))
            return true;
    return false;
}

static json_t *status_of(const struct rf_node_guest *guest)
{
    const char *name = guest->asked->name;
    rf_autofree char *snapshot = rf_restoring_snapshot(guest->node, name);
    if (!snapshot)
        return NULL;
    rf_autojson json_t *progress = rf_record_load(rf_record("", RF_REC_LIVE_PROGRESS, NULL));
    json_t *own = json_object_get(json_object_get(progress, "guests"), name);
    json_t *status = json_pack("{s:s,s:s}", "guest", name, "snapshot", snapshot);
    if (rf_json_is(own, "snapshot", snapshot))
        json_object_update(status, own);
    if (!progress || rf_now() - (double)rf_json_integer(progress, "uptime", 0) > STALE_SECONDS)
        json_object_set_new(status, "problem",
                            json_string(progress ? "the repository is locked or does not answer"
                                                 : RF_LIVE_UNIT " is not running; run 'sudo richtfest apply --node'"));
    return status;
}

json_t *rf_live_status(const rf_node_model *model)
{
    rf_autojson json_t *restores = json_array();
    for (size_t i = 0; i < model->guests_count; i++)
        json_array_append_new(restores, status_of(&model->guests[i]));
    return json_array_size(restores) ? RF_STEAL(restores) : NULL;
}

void rf_live_status_text(char **text, const json_t *restores)
{
    for (size_t i = 0; i < json_array_size(restores); i++) {
        const json_t *restore = json_array_get(restores, i);
        rf_autofree char *done = rf_size_text((uint64_t)rf_json_integer(restore, "done", 0));
        rf_autofree char *total = rf_size_text((uint64_t)rf_json_integer(restore, "total", 0));
        rf_autofree char *left = rf_seconds_text((double)rf_json_integer(restore, "seconds_left", 0));
        rf_append(text, "  Live restore of %s", rf_json_string(restore, "guest"));
        if (json_object_get(restore, "total"))
            rf_append(text, ": %s of %s", done, total);
        if (json_object_get(restore, "seconds_left"))
            rf_append(text, ", about %s left", left);
        rf_append(text, "; new data is not backed up until it ends\n");
        if (json_object_get(restore, "problem"))
            rf_append(text, "    STALLED: %s\n",
                      rf_json_string(restore, "cause") ?: rf_json_string(restore, "problem"));
    }
}

int rf_live_accept_loss(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    rf_autojson json_t *status = status_of(guest);
    const json_t *lost = json_object_get(status, "lost");
    if (!json_array_size(lost))
        return rf_fail(err, RF_FAILED, "no live restore of %s reports lost data", guest->asked->name);
    rf_autofree char *path = rf_live_manifest_path(guest->node, rf_json_string(status, "snapshot"));
    rf_automanifest rf_manifest *manifest = rf_manifest_load(path, err);
    for (size_t i = 0; manifest && i < json_array_size(lost); i++) {
        const size_t index = (size_t)json_integer_value(json_array_get(lost, i));
        if (index >= manifest->count)
            return rf_fail(err, RF_FAILED, RF_LIVE_PROGRESS " is damaged");
        rf_autofree char *range = rf_segment_range(manifest, index);
        rf_step_note(env, "giving up %s of %s", range, guest->asked->name);
        manifest->changed[index] = 0;
    }
    if (!manifest || rf_manifest_save(manifest, path, err) < 0)
        return -1;
    return rf_run_service(env->runner, RF_ARGV("systemctl", "restart", RF_LIVE_UNIT), err);
}

/* A socket is given to QEMU's user once it answers. */
static enum rf_probe served(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    struct stat status;
    (void)env;
    (void)err;
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *snapshot = rf_restoring_disk(guest->node, guest->asked->name, i);
        rf_autofree char *socket = snapshot ? rf_restoring_socket(snapshot, i) : NULL;
        if (socket && (stat(socket, &status) < 0 || !status.st_uid))
            return RF_PROBE_TODO;
    }
    return RF_PROBE_DONE;
}

/* The start is repeated, because the unit may just be ending after another guest's restore. */
static int serve(struct rf_step_env *env, const void *guest, rf_error **err)
{
    for (const double deadline = rf_now() + START_SECONDS; rf_now() < deadline; usleep(POLL_MICROSECONDS)) {
        if (served(env, guest, NULL) == RF_PROBE_DONE)
            return 0;
        if (rf_run_service(env->runner, RF_ARGV("systemctl", "start", RF_LIVE_UNIT), err) < 0)
            return -1;
    }
    return rf_fail(err, RF_FAILED, "the backup is not served; see 'richtfest status' and the journal of " RF_LIVE_UNIT);
}

const struct rf_step_ops rf_step_live_restore = {"live-restore", served, serve, NULL};
