/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/creation.h"

#include "base/core/file.h"
#include "base/core/lock.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"

#include <string.h>

#define LOCK RF_RUN_DIR "/backup-creation.lock"

enum { CALL_SECONDS = 60, WAIT_SECONDS = 900 };

int rf_verb_backup_creating(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)request;
    (void)err;
    rf_autofree char *holder = rf_lock_holder(LOCK);
    *ret_result = json_pack("{s:b}", "creating", holder != NULL);
    return 0;
}

/* The lowest id among the other members that hold their lock, or NULL. The caller frees it. */
static char *first_holder(const rf_cluster *cluster)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autojson json_t *answers =
        rf_rpc_all(cluster, runner, &(struct rf_rpc_call){RF_CREATING_VERB, NULL, CALL_SECONDS});
    const char *first = NULL;
    for (void *at = json_object_iter(answers); at; at = json_object_iter_next(answers, at)) {
        const char *id = json_object_iter_key(at);
        if (rf_json_true(rf_rpc_result(answers, id), "creating") && (!first || strcmp(id, first) < 0))
            first = id;
    }
    return rf_strdup(first);
}

/* A member proceeds only if it holds its own lock and then finds no other held. It gives way to a lower id. */
static int await_turn(const rf_node_model *model, struct rf_lock *lock, rf_error **err)
{
    rf_autofree char *run = rf_node_path(model, RF_RUN_DIR), *path = rf_node_path(model, LOCK);
    bool gives_way = false;
    if (rf_make_dirs(run, 0700, err) < 0)
        return -1;
    for (const double deadline = rf_now() + WAIT_SECONDS;; sleep(1)) {
        if (!gives_way && !lock->held && rf_lock_take(path, "richtfest backup", NULL, NULL, lock, NULL, err) < 0)
            return -1;
        rf_autofree char *holder = first_holder(model->cluster);
        if (!holder && lock->held)
            return 0;
        if (holder && rf_now() > deadline)
            return rf_fail(err, RF_FAILED, "%s is still creating a backup repository; try again later", holder);
        gives_way = holder && strcmp(holder, model->profile->node.id) < 0;
        if (gives_way)
            rf_lock_release(lock);
    }
}

json_t *rf_repository_list(const rf_node_model *model, const rf_restic *restic, bool create, json_t *unreadable,
                           rf_error **err)
{
    if (!create || !model->cluster || model->cluster->state != RF_CLUSTER_MEMBER)
        return rf_restic_survey(restic, create, unreadable, err);
    rf_autolock struct rf_lock lock = {0};
    json_t *existing = rf_restic_survey(restic, false, unreadable, NULL);
    if (existing)
        return existing;
    return await_turn(model, &lock, err) < 0 ? NULL : rf_restic_survey(restic, true, unreadable, err);
}
