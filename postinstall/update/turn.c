/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/update/turn.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/model/record.h"

#include <sys/stat.h>

#define DETAILS "turn"

json_t *rf_turn_held(const char *root)
{
    return rf_record_exists(rf_record(root, RF_REC_UPDATE_TURN, NULL))
               ? rf_record_load(rf_record(root, RF_REC_UPDATE_TURN, NULL)) ?: json_object()
               : NULL;
}

const json_t *rf_turn_detail(const json_t *note, const char *key)
{
    return json_object_get(json_object_get(note, DETAILS), key);
}

/* A note without details was written once, when the turn was taken. */
json_t *rf_turn_status(const char *root)
{
    rf_autofree char *path = rf_record_path(rf_record(root, RF_REC_UPDATE_TURN, NULL));
    rf_autojson json_t *note = rf_turn_held(root);
    struct stat file;
    if (!note || stat(path, &file) < 0)
        return NULL;
    json_t *status = json_pack("{s:I}", "since", (json_int_t)file.st_mtime);
    json_object_update(status, json_object_get(note, DETAILS));
    return status;
}

int rf_turn_record(const char *root, const char *key, json_t *value, rf_error **err)
{
    rf_autojson json_t *note = rf_turn_held(root), *details = rf_turn_status(root), *owned = value;
    if (!note || !details)
        return 0;
    json_object_set(details, key, owned);
    json_object_set(note, DETAILS, details);
    return rf_record_save(rf_record(root, RF_REC_UPDATE_TURN, NULL), note, err);
}

int rf_turn_release(const char *root, rf_error **err)
{
    return rf_record_remove(rf_record(root, RF_REC_UPDATE_TURN, NULL), err);
}

int rf_turn_judge(const json_t *answers, rf_error **err)
{
    const char *id;
    json_t *answer;
    json_object_foreach((json_t *)answers, id, answer)
    {
        const json_t *held = json_object_get(rf_rpc_result(answers, id), "held");
        if (json_is_true(held))
            return rf_fail(err, RF_BAD_MACHINE, "%s is updating or has not recovered from its maintenance", id);
        if (!json_is_false(held))
            return rf_fail(err, RF_BAD_MACHINE, "%s does not answer (%s)", id, rf_json_string(answer, "error") ?: "?");
    }
    return 0;
}

int rf_turn_require_free(const rf_cluster *cluster, rf_runner *runner, const char *without, rf_error **err)
{
    rf_autojson json_t *own = rf_turn_held(cluster->root);
    rf_autojson json_t *answers = rf_rpc_all(cluster, runner, &(struct rf_rpc_call){.verb = "update-turn"});
    json_object_del(answers, without);
    return own ? rf_fail(err, RF_BAD_MACHINE, "this node is being maintained") : rf_turn_judge(answers, err);
}

/* A member that has the turn already asks again: another may have failed since. */
int rf_turn_take(const rf_cluster *cluster, rf_runner *runner, const json_t *note, rf_error **err)
{
    rf_autojson json_t *earlier = rf_turn_held(cluster->root);
    if (!earlier && rf_record_save(rf_record(cluster->root, RF_REC_UPDATE_TURN, NULL), note, err) < 0)
        return -1;
    rf_autojson json_t *answers = rf_rpc_all(cluster, runner, &(struct rf_rpc_call){.verb = "update-turn"});
    if (rf_turn_judge(answers, err) == 0)
        return 0;
    if (!earlier)
        rf_turn_release(cluster->root, NULL);
    return -1;
}

int rf_verb_update_turn(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)err;
    rf_autojson json_t *note = rf_turn_held(request->cluster->root);
    *ret_result = json_pack("{s:b}", "held", note != NULL);
    return 0;
}
