/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/guest_upgrade.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/http/release_feed.h"
#include "postinstall/admission/require.h"
#include "postinstall/guest/damage.h"
#include "postinstall/ha/follow.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/health/health.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"
#include "postinstall/operations/rollback.h"
#include "postinstall/operations/supersede.h"

#include <string.h>

#define PROGRAM RF_UPGRADE_PROGRAM
#define WHAT RF_UPGRADE_CHANGE

enum { AGENT_SECONDS = 30, INSTALL_SECONDS = 2 * 3600, PAUSE_SECONDS = 5 };

/* Until all pass, one is broken for good, or the time is up. */
static int probes_pass(const struct rf_guest_upgrade *upgrade, unsigned seconds, rf_error **err)
{
    for (const double deadline = rf_now() + seconds;; sleep(PAUSE_SECONDS)) {
        rf_autojson json_t *results = rf_health_ask(upgrade->guest, upgrade->agent, 0);
        if (rf_health_all_ok(results, upgrade->guest->recipe->probes_count))
            return 0;
        const bool late = rf_now() >= deadline;
        for (size_t i = 0; i < json_array_size(results); i++) {
            const json_t *result = json_array_get(results, i);
            const char *state = rf_json_string(result, "state");
            if (strcmp(state, "broken") == 0 || (late && strcmp(state, "ok") != 0))
                return rf_fail(err, RF_FAILED, "probe \"%s\" fails: %s", rf_json_string(result, "probe"),
                               rf_json_string(result, "words") ?: state);
        }
        if (late)
            return rf_fail(err, RF_FAILED, "its probes gave no result");
    }
}

/* *ret_answer: what the guest's program prints about itself and the application. */
static int check_guest(const struct rf_guest_upgrade *upgrade, char **ret_answer, rf_error **err)
{
    const struct rf_node_guest *guest = upgrade->guest;
    rf_autoagentresult struct rf_agent_result result = {0};
    rf_autojson json_t *argv = json_pack("[s,s]", PROGRAM, "check");
    if (rf_require(guest->node, guest->asked->name, RF_DO_UPGRADE, err) < 0)
        return -1;
    if (rf_guest_foreign(guest))
        return rf_fail(err, RF_FAILED, "it is not built on Richtfest's base image; use its own update tools");
    if (!rf_guest_settled(guest))
        return rf_fail(err, RF_FAILED, "it is not provisioned yet");
    if (probes_pass(upgrade, 0, err) < 0)
        return rf_wrap(err, "it is unhealthy already, so the probes could not judge an upgrade");
    rf_autofree char *request = upgrade->latest && !upgrade->release
                                    ? rf_strdup("{\"version\": \"0\"}")
                                    : json_dumps(upgrade->release ?: json_null(), JSON_ENCODE_ANY);
    if (rf_agent_exec(upgrade->agent, argv, request, rf_guest_answer_seconds(guest, AGENT_SECONDS), &result, err) < 0)
        return rf_wrap(err, "its recipe scripts may be too old ('sudo richtfest apply --node' updates them)");
    if (!result.status && json_object_get(upgrade->release, "debian") && !strstr(result.out, "debian:"))
        return rf_fail(err, RF_FAILED, "its recipe scripts are too old; 'sudo richtfest apply --node' updates them");
    *ret_answer = rf_strdup(result.out);
    return result.status ? rf_fail(err, RF_FAILED, "%.*s", (int)strcspn(result.err, "\n"), result.err) : 0;
}

/* Leaves *ret_release alone if the administrator's choice applies, or the guest reports no application. */
static int find_latest(struct rf_step_env *env, const struct rf_guest_upgrade *upgrade, const char *answer,
                       json_t **ret_release, char **ret_caveat, rf_error **err)
{
    static const char label[] = "installed:";
    const char *at = strstr(answer, label);
    if (!upgrade->latest || (!at && !upgrade->scope.same_major && !rf_feed_exists(upgrade->guest->recipe->directory)))
        return 0;
    if (!at && upgrade->scope.same_major)
        return rf_fail(err, RF_BAD_MACHINE,
                       "--keep-major needs an application, and current recipe scripts ('sudo richtfest apply --node')");
    if (!at) {
        *ret_caveat = rf_strdup("its recipe scripts are too old to install the latest release; run 'sudo richtfest "
                                "apply --node' and upgrade again");
        return 0;
    }
    rf_autojson json_t *installed = json_loads(at + strlen(label), JSON_DISABLE_EOF_CHECK, NULL);
    if (rf_feed_exists(upgrade->guest->recipe->directory))
        rf_step_note(env, "looking for the latest releases");
    *ret_release = rf_upgrade_latest(upgrade->guest, installed, upgrade->scope, ret_caveat, err);
    return *ret_release ? 0 : -1;
}

static int run_command(struct rf_step_env *env, const struct rf_guest_upgrade *upgrade, const char *command,
                       rf_error **err)
{
    rf_autojson json_t *argv = json_pack("[s,s]", PROGRAM, command);
    return rf_guest_exec(env, upgrade->agent, argv, NULL, upgrade->seconds, err);
}

/* Downloads while the application still runs, then stops it, so that a rollback discards no user's work.
 * 1: there is nothing to install, so no snapshot has to displace that of the last real upgrade. */
static int prepare(struct rf_step_env *env, const struct rf_guest_upgrade *upgrade, rf_error **err)
{
    char run[RF_UUID_TEXT];
    rf_uuid_random(run);
    rf_autojson json_t *argv = json_pack("[s,s,s]", PROGRAM, "prepare", run);
    rf_autofree char *request = json_dumps(upgrade->release ?: json_null(), JSON_ENCODE_ANY);
    rf_autofree char *reply = rf_guest_exec_reply(env, upgrade->agent, argv, request,
                                                  rf_guest_patience(upgrade->guest, INSTALL_SECONDS), err);
    if (!reply)
        return -1;
    rf_autojson json_t *interrupted = rf_operation_load(upgrade->guest->node->root, upgrade->guest->asked->name);
    const bool idle =
        strstr(reply, "nothing to install") || (strstr(reply, "only a reboot is due") && !upgrade->reboot);
    if (idle && !interrupted)
        return 1;
    if (run_command(env, upgrade, "stop", err) == 0)
        return 0;
    run_command(env, upgrade, "resume", NULL);
    return -1;
}

/* Always a new one: going back to that of an earlier attempt would lose everything written since. */
static char *take_snapshot(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    if (rf_snapshot_spent(guest, WHAT, err) < 0 || rf_snapshot_once(env, guest, WHAT, WHAT, err) < 0)
        return NULL;
    rf_autofree char *note = rf_record_line(rf_change_record(guest, WHAT));
    if (!note || !strchr(note, ' ')) {
        rf_fail(err, RF_BAD_MACHINE, "%s does not support snapshots, so nothing was changed", guest->asked->name);
        return NULL;
    }
    if (rf_snapshot_spent(guest, WHAT, err) < 0 || rf_ha_publish(guest->node, env->runner, guest->asked->name, err) < 0)
        return NULL;
    return rf_strdup(strchr(note, ' ') + 1);
}

/* The snapshot's name tells this run from earlier ones, so each call can be repeated. */
static int run_in_guest(struct rf_step_env *env, const struct rf_guest_upgrade *upgrade, const char *snapshot,
                        rf_error **err)
{
    rf_autojson json_t *install = json_pack("[s,s,s]", PROGRAM, "install", snapshot);
    rf_autojson json_t *reboot = json_pack("[s,s,s]", PROGRAM, "reboot", snapshot);
    rf_autofree char *request = json_dumps(upgrade->release ?: json_null(), JSON_ENCODE_ANY);
    if (rf_guest_exec(env, upgrade->agent, install, request, rf_guest_patience(upgrade->guest, INSTALL_SECONDS), err) <
        0)
        return -1;
    if (upgrade->reboot && rf_guest_exec(env, upgrade->agent, reboot, NULL, upgrade->seconds, err) < 0)
        return rf_wrap(err, "the guest did not come back from its reboot");
    rf_step_note(env, "running the probes");
    return probes_pass(upgrade, upgrade->seconds, err);
}

static int roll_back(struct rf_step_env *env, const struct rf_guest_upgrade *upgrade, const char *snapshot,
                     const rf_error *cause, rf_error **err)
{
    const char *name = upgrade->guest->asked->name;
    rf_autofree char *why = rf_error_text(cause), *chosen = NULL, *advice = NULL;
    rf_autofree char *undo = rf_guest_save_present(upgrade->guest->node, name, snapshot, err);
    if (!undo) /* users may have written since the snapshot */
        return rf_wrap(err,
                       "the upgrade of %s failed (%s); to give up everything since then, run 'richtfest guest rollback "
                       "%s %s --" RF_DISCARD_NEWER
                       "'; it was not rolled back, because its present state cannot be saved",
                       name, why, name, snapshot);
    rf_step_note(env, "the state after the failed upgrade is kept as snapshot %s", undo);
    rf_step_note(env, "rolling back to %s", snapshot);
    if (rf_guest_rollback(upgrade->guest->node, name, snapshot, AGENT_SECONDS, &chosen, &advice, err) < 0 ||
        rf_operation_save(upgrade->guest->node, name, NULL, err) < 0)
        return rf_wrap(err, "the upgrade of %s failed (%s), and so did the rollback to %s", name, why, snapshot);
    for (char *rest = advice, *line; (line = strsep(&rest, "\n")) && *line;)
        rf_step_note(env, "%s", line);
    if (probes_pass(upgrade, upgrade->seconds, err) < 0)
        return rf_wrap(err, "the upgrade of %s failed (%s); it was rolled back to %s but is unhealthy", name, why,
                       snapshot);
    return rf_fail(err, RF_FAILED, "the upgrade failed, and %s was rolled back to %s and is healthy: %s", name,
                   snapshot, why);
}

static int begin(const rf_node_model *model, const char *name, const char *snapshot, rf_error **err)
{
    rf_autojson json_t *unfinished = rf_operation_load(model->root, name);
    if (rf_operation_begin(model, name, RF_OP_UPGRADE, json_pack("{s:s}", "snapshot", snapshot), err) < 0)
        return -1;
    if (rf_ha_announce(model, name, err) == 0)
        return 0;
    rf_operation_save(model, name, unfinished, NULL);
    return rf_wrap(err, "%s is unchanged, because the cluster cannot record its upgrade", name);
}

/* `stages`: the guest's program has the commands prepare, stop and resume. */
static int install(struct rf_step_env *env, const struct rf_guest_upgrade *upgrade, bool stages, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    rf_autofree char *snapshot = take_snapshot(env, upgrade->guest, err);
    const rf_node_model *model = upgrade->guest->node;
    const char *name = upgrade->guest->asked->name;
    if (!snapshot || begin(model, name, snapshot, err) < 0) {
        if (stages)
            run_command(env, upgrade, "resume", NULL);
        return -1;
    }
    const int result = run_in_guest(env, upgrade, snapshot, &error) < 0 ? roll_back(env, upgrade, snapshot, error, err)
                                                                        : rf_operation_save(model, name, NULL, err);
    rf_ha_share_state(model, name);
    return result;
}

static int not_upgraded(const struct rf_guest_upgrade *upgrade, enum rf_code code, const rf_error *cause,
                        rf_error **err)
{
    return rf_fail_from(err, code, cause, "%s was not upgraded", upgrade->guest->asked->name);
}

int rf_guest_upgrade(struct rf_step_env *env, const struct rf_guest_upgrade *upgrade, char **ret_caveat, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    rf_autofree char *answer = NULL;
    rf_autojson json_t *latest = NULL;
    if (check_guest(upgrade, &answer, &error) < 0 || find_latest(env, upgrade, answer, &latest, ret_caveat, &error) < 0)
        return not_upgraded(upgrade, RF_BAD_MACHINE, error, err);
    struct rf_guest_upgrade chosen = *upgrade;
    chosen.release = latest ?: upgrade->release;
    const bool stages = strstr(answer, "stages:") != NULL;
    const int prepared = stages ? prepare(env, &chosen, &error) : 0;
    if (prepared < 0)
        return not_upgraded(upgrade, RF_FAILED, error, err);
    return prepared ?: install(env, &chosen, stages, err);
}
