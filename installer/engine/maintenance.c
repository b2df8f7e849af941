/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/maintenance.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "installer/engine/health_problems.h"
#include "installer/engine/health_report.h"
#include "installer/engine/on_node.h"
#include "installer/engine/root_health.h"
#include "installer/run/node_lock.h"
#include "installer/status/upkeep_status.h"
#include "postinstall/ha/protection.h"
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
    rf_lock_release(run->lock);
    const int outcome = command(run, argv, NULL, err);
    return rf_node_lock(RF_RUN_DIR, "richtfest update", run->lock, NULL, outcome < 0 ? NULL : err) < 0 ? -1 : outcome;
}

/* Updating a system that is about to be replaced is pointless, and a reboot must not complete someone's deployment. */
static int check_roots(struct rf_maintenance *run, rf_error **err)
{
    rf_autofree char *out = NULL;
    if (command(run, RF_ARGV("richtfest", "root", "list", "--json"), &out, err) < 0)
        return -1;
    rf_autojson json_t *roots = json_loads(out, 0, NULL);
    if (rf_json_integer(roots, "running", 0) != rf_json_integer(roots, "default", -1) ||
        json_is_true(json_object_get(roots, "on_trial")))
        return rf_fail(err, RF_BAD_MACHINE, "a switch of boot environments is unfinished; see 'richtfest root list'");
    return 0;
}

/* {KEY: MESSAGE} for the unhealthy guests. */
static json_t *guest_problems(const rf_profile *profile)
{
    rf_autojson json_t *report = rf_health_report(profile, RF_REPORT_WATCHED, NULL);
    rf_health_judge(report, NULL);
    json_t *problems = rf_health_alerts(report, NULL, time(NULL)), *message;
    const char *key;
    void *next;
    json_object_foreach_safe(problems, next, key, message)
    {
        if (strcmp(key, "guests") != 0 && (strncmp(key, "watch/", 6) != 0 || strchr(key + 6, '/')))
            json_object_del(problems, key);
    }
    return problems;
}

static int take_turn(struct rf_maintenance *run, rf_error **err)
{
    if (!run->profile->cluster.id || run->force)
        return 0;
    rf_autoerror rf_error *error = NULL;
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", &error);
    rf_autojson json_t *known = guest_problems(run->profile);
    if (cluster && rf_turn_take(cluster, run->env.runner, known, &error) == 0)
        return 0;
    rf_autofree char *why = rf_error_text(error);
    return rf_fail(err, RF_BAD_MACHINE, "cluster members update one at a time: %s; --force overrides this", why);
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

static int list_pending(struct rf_maintenance *run, rf_error **err)
{
    json_t *pending = rf_packages_pending(run->env.runner, err);
    return pending ? json_object_set_new(run->record, "pending", pending) : -1;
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

static int install(struct rf_maintenance *run, rf_error **err)
{
    rf_autojson json_t *before = json_incref(json_object_get(run->record, "pending"));
    if (rf_packages_install(run->env.runner, err) < 0 || list_pending(run, err) < 0)
        return -1;
    json_object_set_new(run->record, "installed", difference(before, json_object_get(run->record, "pending")));
    if (rf_restart_exposed("", run->env.runner, err) < 0)
        return -1;
    if (command(run, RF_ARGV("richtfest", "verify-boot"), NULL, NULL) < 0)
        without_lock(run, RF_ARGV("richtfest", "verify-boot", "--mend"), NULL); /* a missing disk has its own alert */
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

int rf_maintenance_update(struct rf_maintenance *run, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    if (check_roots(run, err) < 0)
        return -1;
    umask(022); /* maintainer scripts rely on it */
    if (unfinished(run) && rf_packages_repair(run->env.runner, &error) < 0)
        rf_error_free(RF_STEAL(error)); /* a newer version may fix the package */
    if (rf_packages_refresh(run->env.runner, err) < 0 || list_pending(run, err) < 0)
        return -1;
    if (!unfinished(run)) {
        json_object_del(run->record, "unfinished");
        const int installable = rf_packages_installable(run->env.runner, json_object_get(run->record, "pending"), err);
        if (installable <= 0)
            return installable < 0 ? -1 : rf_remove_file(RF_UPDATE_MARK, err);
    }
    if (take_turn(run, err) < 0 || (!unfinished(run) && take_snapshot(run, err) < 0))
        return -1;
    const int installed = install(run, &error);
    return installed < 0 ? fail_with_way_back(run, error, err) : installed;
}

/* With HA, a member may leave only while every replicated guest would survive that. */
static int move_ha_guests(struct rf_maintenance *run, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autojson json_t *guests = json_array();
    if (rf_on_node_open(&node, err) < 0)
        return -1;
    for (size_t i = 0; i < node.model->guests_count; i++)
        json_array_append_new(guests, json_pack("{s:s}", "name", node.model->guests[i].asked->name));
    rf_protection_add(node.model, run->env.runner, guests, NULL);
    for (size_t i = 0; i < json_array_size(guests); i++) {
        const json_t *guest = json_array_get(guests, i), *ha = json_object_get(guest, "ha");
        if (ha && !json_is_true(json_object_get(ha, "protected")))
            return rf_fail(err, RF_BAD_MACHINE, "HA guest %s is not protected: %s", rf_json_string(guest, "name"),
                           rf_json_string(ha, "detail") ?: "see 'richtfest status'");
    }
    for (size_t i = 0; i < json_array_size(guests); i++) {
        const json_t *guest = json_array_get(guests, i), *ha = json_object_get(guest, "ha");
        const char *name = rf_json_string(guest, "name"), *standby = rf_json_string(ha, "standby");
        if (!standby || strcmp(rf_json_string(ha, "active") ?: "", run->profile->node.id) != 0)
            continue;
        rf_step_note(&run->env, "moving %s to %s", name, standby);
        if (without_lock(run, RF_ARGV("richtfest", "guest", "move", name, standby), err) < 0)
            return -1;
    }
    return 0;
}

static int check_idle(const rf_profile *profile, rf_error **err)
{
    rf_autojson json_t *report = rf_health_report(profile, RF_REPORT_WATCHED, NULL);
    const json_t *jobs = json_object_get(json_object_get(report, "backup"), "jobs");
    if (!rf_arrays_well(json_object_get(report, "arrays")))
        return rf_fail(err, RF_BAD_MACHINE, "an array is degraded or rebuilding");
    for (size_t i = 0; i < json_array_size(jobs); i++)
        if (json_is_true(json_object_get(json_array_get(jobs, i), "running")))
            return rf_fail(err, RF_BAD_MACHINE, "job %s is running", rf_json_string(json_array_get(jobs, i), "id"));
    return 0;
}

int rf_maintenance_prepare_reboot(struct rf_maintenance *run, rf_error **err)
{
    if (unfinished(run))
        return rf_fail(err, RF_BAD_MACHINE, "the last update is unfinished");
    if (check_roots(run, err) < 0 || check_idle(run->profile, err) < 0 || take_turn(run, err) < 0)
        return -1;
    return run->profile->cluster.id && !run->force ? move_ha_guests(run, err) : 0;
}

int rf_maintenance_finish(struct rf_maintenance *run, rf_error **err)
{
    rf_autojson json_t *known = rf_turn_held("");
    if (!known)
        return 0;
    if (unfinished(run) || rf_update_rolled_back("", rf_running_root()))
        return rf_fail(err, RF_BAD_MACHINE, "the other members wait until 'sudo richtfest update' succeeds here");
    if (rf_root_health(run->env.runner, "", run->profile->storage.encryption.unlock, err) < 0)
        return rf_wrap(err, "the other members wait until this node is healthy");
    rf_autojson json_t *problems = run->force ? NULL : guest_problems(run->profile);
    for (void *at = json_object_iter(problems); at; at = json_object_iter_next(problems, at))
        if (!json_object_get(known, json_object_iter_key(at)))
            return rf_fail(err, RF_BAD_MACHINE, "the other members wait until this node is healthy: %s",
                           json_string_value(json_object_iter_value(at)));
    return rf_turn_release("", err);
}
