/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/maintenance.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "installer/engine/health_report.h"
#include "installer/engine/on_node.h"
#include "installer/engine/root_health.h"
#include "installer/run/node_lock.h"
#include "installer/status/upkeep_status.h"
#include "postinstall/ha/stack.h"
#include "postinstall/office/drive_import.h"
#include "postinstall/update/packages.h"
#include "postinstall/update/record.h"
#include "postinstall/update/stale.h"
#include "postinstall/update/turn.h"
#include "raid/disk/arrays.h"

#include <string.h>
#include <sys/stat.h>

enum { COMMAND_SECONDS = 3600 };

char *rf_boot_id(void)
{
    return rf_read_line("/proc/sys/kernel/random/boot_id") ?: rf_strdup("");
}

/* As a child process: these commands take locks and mount namespaces of their own. */
static int command(struct rf_maintenance *run, const char *const *argv, char **ret_out, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    if (rf_run(run->env.runner, &(struct rf_command){.argv = argv, .seconds = COMMAND_SECONDS}, &result, err) < 0)
        return -1;
    if (ret_out)
        *ret_out = RF_STEAL(result.out);
    return 0;
}

static int without_lock(struct rf_maintenance *run, const char *const *argv, rf_error **err)
{
    rf_lock_release(run->leave.node_lock);
    const int outcome = command(run, argv, NULL, err);
    return rf_node_lock(RF_RUN_DIR, run->leave.command, run->leave.node_lock, NULL, outcome < 0 ? NULL : err) < 0
               ? -1
               : outcome;
}

/* Updating a system that is about to be replaced is pointless, and a reboot must not complete someone's deployment. */
static int check_roots(struct rf_maintenance *run, rf_error **err)
{
    rf_autofree char *out = NULL;
    if (command(run, RF_ARGV("richtfest", "root", "list", "--json"), &out, err) < 0)
        return -1;
    rf_autojson json_t *roots = json_loads(out, 0, NULL);
    if (rf_json_integer(roots, "running", 0) != rf_json_integer(roots, "default", -1) ||
        rf_json_true(roots, "on_trial"))
        return rf_fail(err, RF_BAD_MACHINE, "a switch of boot environments is unfinished; see 'richtfest root list'");
    return 0;
}

static int take_snapshot(struct rf_maintenance *run, rf_error **err)
{
    rf_autofree char *mark = rf_format("%u\n", rf_running_root()), *pid = rf_format("%d", (int)getpid()), *out = NULL;
    rf_autofree char *boot = rf_boot_id();
    if (rf_config_file_set("", RF_UPDATE_MARK, mark, 0644, err) < 0)
        return -1;
    const int taken = command(run, RF_ARGV("richtfest", "root", "snapshot", "--json", "--before-apt", pid), &out, err);
    rf_remove_file(RF_UPDATE_MARK, NULL);
    if (taken < 0)
        return rf_wrap(err, "nothing was installed, because the snapshot failed");
    rf_autojson json_t *snapshot = json_loads(out, 0, NULL);
    const int number = (int)rf_json_integer(snapshot, "number", 0);
    if (number <= 0)
        return rf_fail(err, RF_FAILED, "nothing was installed: 'richtfest root snapshot' named no boot environment");
    if (strcmp(boot, rf_json_string(run->record, "boot") ?: "") != 0)
        json_object_update_new(run->record, json_pack("{s:s,s:i}", "boot", boot, "fallback", number));
    json_object_update_new(run->record,
                           json_pack("{s:i,s:i}", "snapshot", number, "unfinished", (int)rf_running_root()));
    rf_step_note(&run->env, "boot environment %d is the snapshot before this update", number);
    return rf_update_record_save("", run->record, err);
}

/* Snapshots of a half-updated system would push out the one that is worth keeping. */
static bool unfinished(const struct rf_maintenance *run)
{
    return rf_json_integer(run->record, "unfinished", -1) == rf_running_root();
}

/* The pending packages that can be installed: those of the cluster stack, and the others. */
struct pending {
    json_t *stack;
    size_t others;
};

static void pending_clear(struct pending *pending)
{
    json_decref(pending->stack);
}
#define autopending RF_CLEANUP(pending_clear)

static int list_pending(struct rf_maintenance *run, struct pending *ret, rf_error **err)
{
    rf_autojson json_t *from_debian = json_array(), *all = rf_packages_pending(run->env.runner, from_debian, err);
    rf_autojson json_t *installable = all ? rf_packages_installable(run->env.runner, from_debian, err) : NULL;
    if (!installable)
        return -1;
    ret->stack = json_array();
    for (size_t i = 0; i < json_array_size(installable); i++)
        if (rf_package_in_stack(json_string_value(json_array_get(installable, i))))
            json_array_append(ret->stack, json_array_get(installable, i));
    ret->others = json_array_size(installable) - json_array_size(ret->stack);
    json_object_set(run->record, "pending", all);
    json_object_del(run->record, "new");
    if (!json_array_size(ret->stack) || !rf_leave_needed()) {
        json_object_del(run->record, "deferred");
        json_object_del(run->record, "deferred_since");
        return 0;
    }
    if (!json_object_get(run->record, "deferred_since"))
        json_object_set_new(run->record, "deferred_since", json_integer(time(NULL)));
    return json_object_set(run->record, "deferred", ret->stack);
}

static json_t *difference(const json_t *names, const json_t *others)
{
    json_t *rest = json_array();
    for (size_t i = 0; i < json_array_size(names); i++) {
        bool found = false;
        for (size_t j = 0; j < json_array_size(others); j++)
            found |= json_equal(json_array_get(names, i), json_array_get(others, j));
        if (!found)
            json_array_append(rest, json_array_get(names, i));
    }
    return rest;
}

static int refresh(struct rf_maintenance *run, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    json_object_del(run->record, "check_error");
    if (rf_packages_refresh(run->env.runner, &error) == 0)
        return 0;
    rf_autofree char *why = rf_error_text(error);
    json_object_set_new(run->record, "check_error", json_string(why) ?: json_string("apt failed"));
    return rf_fail(err, rf_error_code(error), "%s", why);
}

/* What an update has not met yet is not held back. */
int rf_maintenance_check(struct rf_maintenance *run, rf_error **err)
{
    autopending struct pending pending = {0};
    rf_autojson json_t *held = difference(json_object_get(run->record, "pending"), json_object_get(run->record, "new"));
    json_object_set_new(run->record, "checked", json_integer(time(NULL)));
    const int refreshed = refresh(run, err);
    if (list_pending(run, &pending, refreshed < 0 ? NULL : err) < 0) /* the other archives may have answered */
        return -1;
    json_object_set_new(run->record, "new", difference(json_object_get(run->record, "pending"), held));
    return refreshed;
}

static int install(struct rf_maintenance *run, bool stack, rf_error **err)
{
    autopending struct pending after = {0};
    rf_autojson json_t *before = json_incref(json_object_get(run->record, "pending"));
    if (rf_packages_install(run->env.runner, stack, err) < 0 || list_pending(run, &after, err) < 0)
        return -1;
    json_object_set_new(run->record, "installed", difference(before, json_object_get(run->record, "pending")));
    if (rf_restart_exposed("", run->env.runner, err) < 0 || rf_packages_compile_modules(run->env.runner, err) < 0)
        return -1;
    if (command(run, RF_ARGV("richtfest", "verify-boot"), NULL, NULL) < 0)
        without_lock(run, RF_ARGV("richtfest", "verify-boot", "--repair"), NULL); /* a missing disk has its own alert */
    if (rf_root_health(run->env.runner, "", run->profile->storage.encryption.unlock, err) < 0)
        return rf_wrap(err, "the node is unhealthy after the update");
    json_object_del(run->record, "unfinished");
    return (int)json_array_size(json_object_get(run->record, "installed"));
}

static int fail_with_way_back(const struct rf_maintenance *run, const rf_error *error, rf_error **err)
{
    rf_autofree char *why = rf_error_text(error);
    return rf_fail(err, RF_FAILED, "%s. To undo the update, run 'sudo richtfest root rollback %lld' and reboot", why,
                   rf_json_integer(run->record, "snapshot", 0));
}

/* Not even --force stops a stack that the HA guests depend on. */
static int stop_stack(struct rf_maintenance *run, rf_error **err)
{
    const int outcome = run->may_leave && rf_leave_needed() ? rf_leave(&run->leave, false, err)
                                                            : rf_leave_keep_stopped(&run->leave, err);
    return outcome < 0 ? rf_wrap(err, "the updates of the cluster stack have to wait") : 0;
}

static int repair(struct rf_maintenance *run, rf_error **err)
{
    const int interrupted = rf_packages_stack_interrupted(run->env.runner, err);
    if (interrupted < 0 || (interrupted && stop_stack(run, err) < 0))
        return -1;
    if (unfinished(run))
        rf_packages_repair(run->env.runner, NULL); /* if it fails, a newer version may fix the package */
    return 0;
}

static int snapshot_and_install(struct rf_maintenance *run, bool stack, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    if (rf_turn_record("", "update", json_true(), err) < 0 || (!unfinished(run) && take_snapshot(run, err) < 0))
        return -1;
    const int installed = install(run, stack, &error);
    return installed < 0 ? fail_with_way_back(run, error, err) : installed;
}

int rf_maintenance_update(struct rf_maintenance *run, rf_error **err)
{
    rf_autoerror rf_error *refusal = NULL;
    autopending struct pending pending = {0};
    if (check_roots(run, err) < 0)
        return -1;
    umask(022); /* maintainer scripts rely on it */
    if (repair(run, err) < 0 || refresh(run, err) < 0 || list_pending(run, &pending, err) < 0)
        return -1;
    if (!unfinished(run))
        json_object_del(run->record, "unfinished");
    const bool others = pending.others || unfinished(run);
    const bool stack_due = json_array_size(pending.stack) && (run->may_leave || !rf_leave_needed());
    if (!others && !stack_due)
        return rf_remove_file(RF_UPDATE_MARK, err);
    if (rf_leave_take_turn(&run->leave, err) < 0)
        return -1;
    const bool stack = stack_due && stop_stack(run, &refusal) == 0;
    const int installed = others || stack ? snapshot_and_install(run, stack, err) : 0;
    rf_autofree char *why = rf_error_text(refusal);
    if (installed < 0 || !why)
        return installed;
    if (!run->leave.force)
        return rf_fail(err, rf_error_code(refusal), "%s", why);
    rf_step_note(&run->env, "%s", why);
    return installed;
}

/* An import cannot resume by itself, because its password is not stored. */
static int check_imports(rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    return rf_on_node_open_partly(&node, NULL) < 0 ? 0 : rf_import_check_idle(node.model, err);
}

static int check_idle(const rf_profile *profile, rf_error **err)
{
    rf_autojson json_t *report = rf_health_report(profile, RF_REPORT_WATCHED, NULL);
    const json_t *jobs = json_object_get(json_object_get(report, "backup"), "jobs");
    const json_t *operations = json_object_get(json_object_get(report, "operations"), "guests");
    const json_t *damaged = json_object_get(json_object_get(report, "operations"), "damaged");
    for (size_t i = 0; i < json_array_size(damaged); i++)
        if (json_object_get(json_array_get(damaged, i), "deleted"))
            return rf_fail(err, RF_BAD_MACHINE, "%s", rf_json_string(json_array_get(damaged, i), "message"));
    if (!rf_arrays_well(json_object_get(report, "arrays")))
        return rf_fail(err, RF_BAD_MACHINE, "an array is degraded or rebuilding");
    if (json_object_get(json_object_get(report, "backup"), "restores"))
        return rf_fail(err, RF_BAD_MACHINE, "a live restore is running");
    for (size_t i = 0; i < json_array_size(jobs); i++)
        if (rf_json_true(json_array_get(jobs, i), "running"))
            return rf_fail(err, RF_BAD_MACHINE, "job %s is running", rf_json_string(json_array_get(jobs, i), "id"));
    for (size_t i = 0; i < json_array_size(operations); i++) /* the others hold the node lock, are jobs, or resume */
        if (rf_json_is(json_array_get(operations, i), "operation", "export"))
            return rf_fail(err, RF_BAD_MACHINE, "guest %s is being exported",
                           rf_json_string(json_array_get(operations, i), "name"));
    return check_imports(err);
}

/* A rollback is the remedy for an unfinished update, and needs its reboot. */
static int check_system(struct rf_maintenance *run, bool by_hand, rf_error **err)
{
    rf_autoerror rf_error *switching = NULL;
    if (!by_hand && check_roots(run, err) < 0)
        return -1;
    if (by_hand && unfinished(run))
        check_roots(run, &switching);
    if (unfinished(run) && rf_error_code(switching) != RF_BAD_MACHINE)
        return rf_fail(err, RF_BAD_MACHINE, "the last update is unfinished");
    return check_idle(run->profile, err);
}

int rf_maintenance_prepare_reboot(struct rf_maintenance *run, bool by_hand, rf_error **err)
{
    if (!(by_hand && run->leave.force) && check_system(run, by_hand, err) < 0)
        return -1;
    return rf_leave(&run->leave, run->leave.force, err);
}
