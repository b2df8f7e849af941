/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/rollback.h"

#include "base/core/file.h"
#include "base/core/ident.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/admission/require.h"
#include "postinstall/guest/after_restore.h"
#include "postinstall/guest/configure.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/untold.h"
#include "postinstall/ha/agent.h"
#include "postinstall/ha/follow.h"
#include "postinstall/ha/power.h"
#include "postinstall/health/condition_record.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/libvirt/added_devices.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/backup_job.h"
#include "postinstall/libvirt/bitmap.h"
#include "postinstall/libvirt/cdrom.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/genid.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/ports.h"
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/libvirt/snapshot_disks.h"
#include "postinstall/libvirt/storage/export_pause.h"
#include "postinstall/model/opened.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"
#include "postinstall/model/restored.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/guest_upgrade.h"
#include "postinstall/operations/supersede.h"
#include "postinstall/probe/probe.h"
#include "postinstall/secrets/secret.h"
#include "postinstall/sharing/follow.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum { AGAIN_SECONDS = 2, OPTIONAL_AGENT_SECONDS = 10, COMMAND_SECONDS = 10, HOOK_SECONDS = 120 };

int rf_guest_forget_changes(const struct rf_node_guest *guest, rf_error **err)
{
    if (rf_guest_records_remove(guest->node->root, guest->asked->name, RF_RECORD_RESET, err) < 0 ||
        rf_secret_forget_member(guest, err) < 0 || rf_restored_mark(guest, NULL, err) < 0)
        return -1;
    return rf_guest_renew_born(guest, err); /* a directory's members are enrolled in that one */
}

/* The agent may need a moment: its channel is a new one. */
static int set_clock(rf_agent *agent, unsigned patience, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    struct timespec now;
    for (const double deadline = rf_now() + patience; rf_now() < deadline; sleep(AGAIN_SECONDS))
        if (rf_agent_ping(agent, COMMAND_SECONDS, NULL) == 0)
            break;
    clock_gettime(CLOCK_REALTIME, &now);
    json_t *arguments = json_pack("{s:I}", "time", (json_int_t)now.tv_sec * 1000000000 + now.tv_nsec);
    rf_autojson json_t *answer = rf_agent_call(agent, "guest-set-time", arguments, COMMAND_SECONDS, &why);
    rf_autofree char *text = answer ? NULL : rf_error_text(why);
    /* The agent sets the system time first, and then fails if the guest has no hwclock. The node supplies the RTC. */
    if (answer || strstr(text, "set hardware clock to system time"))
        return 0;
    return rf_fail(err, RF_FAILED, "%s", text);
}

static void tell_clock(const char *name, rf_agent *agent, unsigned patience, char **words)
{
    rf_autoerror rf_error *why = NULL;
    if (set_clock(agent, patience, &why) == 0)
        return;
    rf_autofree char *text = rf_error_text(why);
    rf_append(words,
              "the guest's clock still shows the time of the snapshot, so logins and certificate checks fail (%s); set "
              "the clock in the guest, or run 'sudo richtfest guest reboot %s'\n",
              text, name);
}

static bool has_accounts(const struct rf_node_guest *guest)
{
    for (size_t i = 0; guest->recipe && i < guest->recipe->secrets_count; i++)
        if (guest->recipe->secrets[i].each)
            return true;
    return false;
}

static void tell_rest(const struct rf_node_guest *guest, int64_t taken, char **words)
{
    const bool told = guest->recipe && json_array_size(guest->recipe->configure);
    if (told)
        rf_append(words, "run 'richtfest apply --node' to reapply the profile changes made since the snapshot%s\n",
                  guest->recipe->serves_directory ? " and to re-enrol the domain members" : "");
    else if (guest->recipe && taken < rf_record_time(rf_guest_record(guest, RF_REC_UNTOLD)))
        rf_append(words, "profile changes made since the snapshot are not applied to this guest; repeat them manually: "
                         "admins removed from node.admins since then can log in again\n");
    if (has_accounts(guest))
        rf_append(words, "passwords are back to those of the snapshot; accounts added later have no password until you "
                         "set one in the guest\n");
    if (taken < rf_record_time(rf_guest_record(guest, RF_REC_SETTLED)))
        rf_append(
            words,
            "this snapshot was taken before the first boot finished, and the seed has been removed; if the guest does "
            "not boot, use a later snapshot or recreate the guest ('richtfest guest delete %s --with-its-disk')\n",
            guest->asked->name);
}

static void drop_bitmaps(virDomainPtr domain, const json_t *disks)
{
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const char *path = rf_json_string(json_array_get(disks, i), "path");
        if (path)
            rf_bitmaps_drop(domain, path);
    }
}

static void tell_newer_disks(virDomainPtr domain, size_t before, char **words)
{
    rf_autojson json_t *disks = rf_domain_disks(domain, NULL);
    for (size_t i = json_array_size(disks); disks && i < before; i++)
        rf_append(words,
                  "disk %zu is newer than this snapshot: it keeps its contents and is detached until you run "
                  "'richtfest apply --node' and restart the guest, or attach it again if the profile lacks it\n",
                  i + 1);
}

static void tell_lost_devices(const struct rf_node_guest *guest, virDomainPtr domain, const json_t *before,
                              char **words)
{
    rf_autofree char *lost = rf_added_devices_lost(guest, before, domain);
    if (lost)
        rf_append(words, "%s\n", lost);
}

/* A guest with a hook resumes disconnected, so nothing else may resume it after a kill. */
static int revert(const struct rf_node_guest *guest, virDomainPtr domain, const char *snapshot, rf_error **err)
{
    const bool hook = rf_restored_pending(guest),
               held = hook && rf_rollback_pause_end(guest->node, guest->asked->name, false);
    const int paused =
        hook ? rf_snapshot_rollback_paused(domain, snapshot, err) : rf_snapshot_rollback(domain, snapshot, NULL, err);
    if (paused < 0 && held)
        virDomainResume(domain);
    if (paused < 0 || (paused && rf_ports_connect(guest, false, err) < 0))
        return -1;
    if (paused && virDomainResume(domain) < 0)
        return rf_libvirt_fail(err, "cannot resume %s after the rollback", guest->asked->name);
    return 0;
}

static void tell_failure(const rf_error *why, char **words)
{
    rf_autofree char *text = rf_error_text(why);
    rf_append(words, "%s\n", text);
}

static void run_hook(const struct rf_node_guest *guest, rf_agent *agent, char **words)
{
    rf_autoerror rf_error *why = NULL;
    struct rf_step_env env = {.started = rf_now()};
    if (!rf_restored_pending(guest))
        return;
    if (rf_domain_running(guest, NULL) != 1) {
        rf_append(words, "start the guest with 'richtfest apply --node', which runs its after-restore hook before "
                         "clients can connect\n");
        return;
    }
    if (rf_after_restore(&env, guest, agent, rf_guest_answer_seconds(guest, HOOK_SECONDS), &why) < 0) {
        tell_failure(why, words);
        return;
    }
    rf_autojson json_t *record = rf_condition_load(guest);
    const char *warning = rf_json_string(json_object_get(record, "report"), "restore_warning");
    rf_autofree char *line = warning && rf_condition_is_current(guest, record) ? rf_probe_last_line(warning) : NULL;
    rf_append(words, "the recipe's after-restore hook has run%s%s\n", line ? ": " : "", line ?: "");
}

/* An upgrade stops the application before its snapshot. If this fails, a timer in the guest starts it. */
static void resume_application(const struct rf_node_guest *guest, rf_agent *agent, const char *snapshot)
{
    rf_autojson json_t *argv = json_pack("[s,s]", RF_UPGRADE_PROGRAM, "resume");
    rf_autoagentresult struct rf_agent_result result = {0};
    if (rf_snapshot_is_before(snapshot, RF_UPGRADE_CHANGE))
        rf_agent_ask(agent, argv, "", rf_guest_answer_seconds(guest, HOOK_SECONDS), &result, NULL);
}

/* Once the guest is rolled back, failures become advice. */
static void bring_up_to_date(const struct rf_node_guest *guest, virDomainPtr domain, const char *snapshot,
                             unsigned patience, char **words)
{
    rf_autoerror rf_error *why = NULL;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    const bool agent_optional = guest->recipe && guest->recipe->fetch.manual, active = virDomainIsActive(domain) == 1;
    if (agent_optional && patience > OPTIONAL_AGENT_SECONDS)
        patience = OPTIONAL_AGENT_SECONDS;
    if (!rf_genid_current(domain, guest) && rf_genid_renew(domain, guest, &why) < 0)
        tell_failure(why, words);
    if (active)
        tell_clock(guest->asked->name, agent, patience, words);
    run_hook(guest, agent, words);
    if (active)
        resume_application(guest, agent, snapshot);
}

/* Pacemaker would start a highly available guest as soon as the `hold` on it ends. */
static void keep_off(const rf_node_model *model, const char *name, struct rf_lock *hold, char **words)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoerror rf_error *why = NULL;
    const bool highly_available = hold->held;
    rf_lock_release(hold);
    if (highly_available && rf_ha_shut_down(model, runner, name, HOOK_SECONDS, &why) < 0)
        tell_failure(why, words);
    else
        rf_append(words, "the guest is off, as it was at the snapshot; start it with 'richtfest guest start %s'\n",
                  name);
}

/* libvirt reverts disk after disk, and does not undo that. `record`, if given, is stored until all are reverted. */
static int roll_back(const rf_node_model *model, const char *name, const char *snapshot, unsigned patience,
                     const json_t *record, char **ret_snapshot, char **ret_words, rf_error **err)
{
    rf_autoopened rf_opened *opened = rf_guest_open(model, name);
    const struct rf_node_guest *guest = opened->guest;
    int64_t taken = 0;
    rf_autodomain virDomainPtr domain = rf_guest_domain(model, name, err);
    rf_autofree char *chosen = NULL, *words = rf_strdup("");
    if (!domain || rf_snapshot_choose(domain, snapshot, &chosen, &taken, err) < 0)
        return -1;
    rf_autolock struct rf_lock hold = {0};
    if (rf_placement_of(model, name) == RF_GUEST_HA && rf_agent_hold(name, &hold, err) < 0)
        return -1;
    const bool settled = rf_guest_settled(guest);
    if (settled && rf_guest_forget_changes(guest, err) < 0) /* first: forgetting in vain only repeats a change */
        return -1;
    rf_autojson json_t *disks = rf_domain_disks(domain, err), *added = rf_added_devices(guest, domain);
    if (!disks || rf_answers_remove(guest, err) < 0) /* the snapshot may have that CD beside an installed disk */
        return -1;
    const bool was_active = virDomainIsActive(domain) == 1;
    drop_bitmaps(domain, disks);
    /* libvirt would resume that memory on the reverted disks, and no snapshot includes it. */
    if (rf_domain_suspended(model->libvirt, name) && virDomainManagedSaveRemove(domain, 0) < 0)
        return rf_libvirt_fail(err, "cannot discard the saved memory of %s", name);
    if (record && rf_operation_save(model, name, record, err) < 0)
        return -1;
    if (rf_ha_announce(model, name, err) < 0 || revert(guest, domain, chosen, err) < 0)
        return -1;
    rf_rollback_pause_end(model, name, false);
    if (record && rf_operation_save(model, name, NULL, err) < 0)
        return -1;
    for (size_t i = 0; i < json_array_size(disks); i++) { /* the snapshot's disk may be larger than its volume */
        rf_autoerror rf_error *why = NULL;
        if (rf_image_prepare_growth(opened->disks.items[i].image, 0, &why) < 0)
            tell_failure(why, &words);
    }
    tell_newer_disks(domain, json_array_size(disks), &words);
    tell_lost_devices(guest, domain, added, &words);
    bring_up_to_date(guest, domain, chosen, patience, &words);
    if (was_active && virDomainIsActive(domain) == 0)
        keep_off(model, name, &hold, &words);
    if (settled)
        tell_rest(guest, taken, &words);
    *ret_snapshot = RF_STEAL(chosen);
    *ret_words = RF_STEAL(words);
    return 0;
}

int rf_guest_rollback(const rf_node_model *model, const char *name, const char *snapshot, unsigned patience,
                      char **ret_snapshot, char **ret_words, rf_error **err)
{
    const int result = roll_back(model, name, snapshot, patience, NULL, ret_snapshot, ret_words, err);
    rf_rollback_pause_end(model, name, true);
    return result;
}

static char *age_text(int64_t seconds)
{
    const bool days = seconds >= 2 * 86400, hours = seconds >= 2 * 3600;
    const long long count = seconds < 0 ? 0 : seconds / (days ? 86400 : hours ? 3600 : 60);
    return rf_format("%lld %s%s", count, days ? "day" : hours ? "hour" : "minute", count == 1 ? "" : "s");
}

char *rf_guest_save_present(const rf_node_model *model, const char *name, const char *target, rf_error **err)
{
    char *undo = NULL;
    rf_autodomain virDomainPtr domain = rf_guest_domain(model, name, err);
    if (!domain || rf_overlay_refuse_deleted(model, name, err) < 0)
        return NULL;
    if (rf_rollback_pause(model, name, err) < 0 || rf_snapshot_undo(model, domain, target, &undo, err) < 0)
        rf_rollback_pause_end(model, name, true);
    return undo;
}

int rf_guest_rollback_undoable(const rf_node_model *model, const char *name, const struct rf_rollback_request *request,
                               char **ret_snapshot, char **ret_words, rf_error **err)
{
    int64_t taken = 0;
    rf_autoerror rf_error *why = NULL;
    rf_autofree char *chosen = NULL, *advice = NULL;
    rf_autojson json_t *former = rf_operation_load(model->root, name);
    const char *meant = request->snapshot ?: rf_json_string(former, "snapshot");
    rf_autodomain virDomainPtr domain = rf_guest_domain(model, name, err);
    if (!domain || rf_require(model, name, RF_DO_ROLLBACK, err) < 0 ||
        rf_snapshot_choose(domain, meant, &chosen, &taken, err) < 0 ||
        rf_snapshot_refuse_given_away(domain, chosen, err) < 0)
        return -1;
    if (rf_domain_suspended(model->libvirt, name) && !request->discard_newer)
        return rf_fail(
            err, RF_FAILED,
            "%s is suspended to disk; resume it first with 'richtfest guest start %s', or add --" RF_DISCARD_NEWER
            " to give up its saved memory",
            name, name);
    rf_autofree char *saved = rf_guest_save_present(model, name, chosen, &why);
    const char *undo =
        rf_json_string(former, "undo") ?: saved; /* an interrupted rollback has changed the disks already */
    rf_autofree char *age = age_text(time(NULL) - taken), *reason = rf_error_text(why);
    if (!saved && !request->discard_newer)
        return rf_fail(err, RF_FAILED,
                       "%s was not rolled back, because its present state cannot be saved (%s); to give up "
                       "everything since the snapshot, add --" RF_DISCARD_NEWER,
                       name, reason);
    rf_autojson json_t *record =
        rf_operation_new(RF_OP_ROLLBACK, json_pack("{s:s,s:s*}", "snapshot", chosen, "undo", undo));
    const int result = roll_back(model, name, chosen, request->patience, record, ret_snapshot, &advice, err);
    rf_rollback_pause_end(model, name, true);
    if (result < 0)
        return undo ? rf_wrap(err, "the rollback failed, and the state before it is in snapshot %s", undo) : -1;
    if (saved && strcmp(saved, undo) != 0)
        rf_append(&advice, "what was written after the interruption is in snapshot %s\n", saved);
    *ret_words =
        undo ? rf_format("the snapshot is %s old; to undo the rollback, run 'richtfest guest rollback %s %s'\n%s", age,
                         name, undo, advice)
             : rf_format("the snapshot is %s old; the rollback cannot be undone (%s)\n%s", age, reason, advice);
    return 0;
}
