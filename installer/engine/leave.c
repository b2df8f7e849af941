/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/leave.h"

#include "base/core/config_file.h"
#include "base/core/error_prefix.h"
#include "base/core/memory.h"
#include "base/core/private.h"
#include "base/core/units.h"
#include "installer/engine/on_node.h"
#include "installer/engine/root_health.h"
#include "installer/run/node_lock.h"
#include "installer/status/upkeep_status.h"
#include "postinstall/ceph/maintain.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/ha/protection.h"
#include "postinstall/ha/stack.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/move/decide.h"
#include "postinstall/update/record.h"
#include "postinstall/update/turn.h"

#include <string.h>
#include <sys/stat.h>

#define REJOIN_UNIT "richtfest-rejoin.service"
#define RUNNING RF_RUN_DIR "/leave.lock"
#define REBOOTING RF_RUN_DIR "/rebooting"

enum {
    MOVE_SECONDS = 3600,
    STATUS_SECONDS = 1800,
    LEAD_SECONDS = 300,
    SETTLE_SECONDS = 180,   /* for Pacemaker to confirm a move */
    RECOVER_SECONDS = 600,  /* a longer resynchronization is left to the service */
    SHUTDOWN_SECONDS = 300, /* by then a reboot has stopped the service, or was cancelled */
    POLL_SECONDS = 5,
};

/* {KEY: MESSAGE} for the guests that fail their probes now. The records of `watch-guests` are empty after a boot. */
static json_t *guest_problems(rf_runner *runner)
{
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv = RF_ARGV("richtfest", "status", "--json"), .seconds = STATUS_SECONDS};
    rf_autojson json_t *status =
        rf_run_status(runner, &command, &result, NULL) < 0 ? NULL : json_loads(result.out, 0, NULL);
    if (!status)
        return json_pack("{s:s}", "guests", "the guests cannot be checked; see 'sudo richtfest status'");
    json_t *problems = json_object(), *problem;
    size_t index;
    json_array_foreach(json_object_get(status, "problems"), index, problem)
    {
        const char *key = rf_json_string(problem, "key") ?: "";
        if (strcmp(key, "guests") == 0 || (strncmp(key, "watch/", 6) == 0 && !strchr(key + 6, '/')))
            json_object_set(problems, key, json_object_get(problem, "message"));
    }
    return problems;
}

static bool clustered(const struct rf_leave *leave)
{
    return leave->profile->cluster.id;
}

/* The service waits for this lock, and so takes over as soon as this process ends, however it ends. */
static int begin(struct rf_leave *leave, rf_error **err)
{
    rf_runner *runner = leave->env->runner;
    if (leave->running.held || !clustered(leave))
        return 0;
    rf_run_service(runner, RF_ARGV("systemctl", "stop", REJOIN_UNIT), NULL);
    const int taken = rf_lock_try(RUNNING, leave->command, &leave->running, err);
    rf_run_argv(runner, RF_ARGV("systemctl", "start", "--no-block", REJOIN_UNIT), NULL);
    if (taken == 0)
        return rf_fail(err, RF_BAD_MACHINE, "another command is maintaining this node; see 'sudo richtfest status'");
    return taken < 0 ? -1 : 0;
}

int rf_leave_take_turn(struct rf_leave *leave, rf_error **err)
{
    if (begin(leave, err) < 0)
        return -1;
    if (!clustered(leave) || leave->has_turn)
        return 0;
    rf_autoerror rf_error *error = NULL;
    rf_autocluster rf_cluster *cluster = rf_private_there("", &error) < 0 ? NULL : rf_cluster_load("", &error);
    rf_autojson json_t *known = cluster ? guest_problems(leave->env->runner) : NULL;
    leave->has_turn = cluster && rf_turn_take(cluster, leave->env->runner, known, &error) == 0;
    if (leave->has_turn)
        return rf_turn_record("", "command", json_string(leave->command), err);
    rf_autofree char *why = rf_error_text(error);
    if (leave->force)
        return 0;
    return rf_fail(err, RF_BAD_MACHINE, "cluster members are maintained one at a time: %s", why);
}

/* Whether the others can do without this node, and every HA guest is protected. */
static int check_protection(rf_runner *runner, double seconds, rf_error **err)
{
    for (const double deadline = rf_now() + seconds;; sleep(POLL_SECONDS)) {
        rf_autoonnode struct rf_on_node node = {0};
        const bool last = rf_now() >= deadline;
        if (rf_on_node_open_partly(&node, err) < 0)
            return -1;
        if (rf_protection_may_leave(node.model, runner, node.profile->node.id, last ? err : NULL) == 0)
            return 0;
        if (last)
            return -1;
    }
}

static int move_guest(struct rf_step_env *env, const char *name, const char *target, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const char *const *argv = RF_ARGV("richtfest", "guest", "move", name, target, "--allow-offline");
    rf_step_note(env, "moving %s to %s", name, target);
    if (rf_run_status(env->runner, &(struct rf_command){.argv = argv, .seconds = MOVE_SECONDS}, &result, err) < 0)
        return -1;
    if (result.status == 0)
        return 0;
    const bool refused = result.status == RF_BAD_MACHINE;
    const char *why = rf_error_in_output(result.err) ?: result.err;
    return rf_fail(err, refused ? RF_BAD_MACHINE : RF_FAILED, "cannot move HA guest %s to %s: %.*s", name, target,
                   (int)strcspn(why, "\n"), why);
}

/* A guest in a shared pool goes to the first member that accepts it. */
static int move_anywhere(struct rf_step_env *env, const rf_cluster *cluster, const char *name, rf_error **err)
{
    rf_autofree char *refusals = NULL;
    for (size_t i = 0; i < cluster->members_count; i++) {
        rf_autoerror rf_error *error = NULL;
        if (&cluster->members[i] == cluster->self)
            continue;
        if (move_guest(env, name, cluster->members[i].id, &error) == 0)
            return 0;
        rf_autofree char *why = rf_error_text(error);
        if (rf_error_code(error) != RF_BAD_MACHINE)
            return rf_fail(err, rf_error_code(error), "%s", why);
        rf_append(&refusals, "%s%s", refusals ? "; " : "", why);
    }
    return rf_fail(err, RF_BAD_MACHINE, "%s", refusals ?: "the cluster has no other member");
}

/* Returns how many have moved, or -1. */
static int move_guests(struct rf_leave *leave, const rf_cluster *cluster, rf_error **err)
{
    struct rf_replica replica;
    int moved = 0;
    rf_lock_release(leave->node_lock);
    for (size_t cursor = 0; moved >= 0 && rf_replica_next(cluster, &cursor, &replica);) {
        const char *peer = rf_replica_peer(&replica, cluster->self->id);
        if (replica.state != RF_REPLICA_ACTIVE || !rf_domain_process(replica.guest))
            continue;
        if (replica.pool)
            moved = move_anywhere(leave->env, cluster, replica.guest, err) < 0 ? -1 : moved + 1;
        else if (peer)
            moved = move_guest(leave->env, replica.guest, peer, err) < 0 ? -1 : moved + 1;
    }
    return rf_node_lock(RF_RUN_DIR, leave->command, leave->node_lock, NULL, moved < 0 ? NULL : err) < 0 ? -1 : moved;
}

/* Pacemaker hands the role over when it stops. Without switch_url, DNS would keep naming this node. */
static int move_front(const struct rf_leave *leave, const rf_cluster *cluster, rf_error **err)
{
    const struct rf_rpc_call call = {.verb = "drain-lead", .seconds = LEAD_SECONDS};
    if (rf_cluster_setting(cluster, "ha") || cluster->leader != cluster->self ||
        !leave->profile->cluster.front.switch_url)
        return 0;
    for (size_t i = 0; i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        if (member == cluster->self || rf_node_drained(cluster, member->id))
            continue;
        rf_step_note(leave->env, "handing HTTPS and the VPN over to %s", member->id);
        if (rf_rpc(cluster, leave->env->runner, member, &call, NULL, err) < 0)
            return rf_wrap(err, "cannot hand the front role over to %s", member->id);
        break;
    }
    return 0;
}

/* A move holds no node lock while it copies, and would have to start again. */
static int check_no_move(const rf_cluster *cluster, rf_error **err)
{
    const char *name;
    json_t *guest;
    json_object_foreach(json_object_get(cluster->shared, "guests"), name, guest)
    {
        const json_t *move = json_object_get(guest, "move");
        if (rf_same(rf_json_string(move, "from"), cluster->self->id) ||
            rf_same(rf_json_string(move, "to"), cluster->self->id))
            return rf_fail(err, RF_BAD_MACHINE, "guest %s is being moved", name);
    }
    return 0;
}

/* The check is repeated because a move takes a while, and the witness may have failed meanwhile. */
static int vacate(struct rf_leave *leave, rf_error **err)
{
    rf_runner *runner = leave->env->runner;
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    if (!cluster || check_no_move(cluster, err) < 0)
        return -1;
    if (!rf_stack_started())
        return move_front(leave, cluster, err);
    if (check_protection(runner, 0, err) < 0 || rf_turn_record("", "left", json_true(), err) < 0)
        return -1;
    const int moved = move_guests(leave, cluster, err);
    return moved <= 0 ? moved : check_protection(runner, SETTLE_SECONDS, err);
}

static int hold_ceph(const struct rf_leave *leave, rf_error **err)
{
    if (rf_ceph_started() && rf_ceph_may_leave(leave->profile, err) < 0)
        return -1;
    if (!rf_ceph_started() || !leave->has_turn) /* without the turn, nothing would clear the flag */
        return 0;
    return rf_turn_record("", "ceph", json_true(), err) < 0 ? -1 : rf_ceph_hold(leave->profile, true, err);
}

/* Ceph is asked before the guests move, and again afterwards. With `insist`, they move despite its refusal. */
static int prepare(struct rf_leave *leave, bool insist, rf_error **err)
{
    if (!insist && rf_ceph_started() && rf_ceph_may_leave(leave->profile, err) < 0)
        return -1;
    return vacate(leave, err) < 0 ? -1 : hold_ceph(leave, err);
}

bool rf_leave_needed(void)
{
    return rf_stack_started() || rf_ceph_started();
}

bool rf_leave_ceph_held(void)
{
    rf_autojson json_t *note = rf_turn_held("");
    return json_is_true(rf_turn_detail(note, "ceph"));
}

static int stop_stack(struct rf_leave *leave, rf_error **err)
{
    if (leave->pause.held || rf_stack_pause(leave->env->runner, &leave->pause, err) == 0)
        return 0;
    rf_lock_release(&leave->pause);
    return -1;
}

int rf_leave(struct rf_leave *leave, bool insist, rf_error **err)
{
    rf_autoerror rf_error *ignored = NULL;
    if (rf_leave_take_turn(leave, err) < 0)
        return -1;
    if (!clustered(leave) || leave->out)
        return 0;
    if (prepare(leave, insist, insist ? &ignored : err) < 0 && !insist)
        return -1;
    rf_autofree char *why = rf_error_text(ignored);
    if (why)
        rf_step_note(leave->env, "continuing because of --force: %s", why);
    if (rf_stack_started())
        rf_step_note(leave->env, "stopping Pacemaker and Corosync");
    if (stop_stack(leave, err) < 0)
        return -1;
    leave->out = true;
    return 0;
}

int rf_leave_keep_stopped(struct rf_leave *leave, rf_error **err)
{
    if (!clustered(leave) || leave->pause.held)
        return 0;
    if (rf_leave_needed())
        return rf_fail(err, RF_BAD_MACHINE,
                       rf_stack_started() ? "Pacemaker and Corosync are running" : "Ceph is running");
    return begin(leave, err) < 0 ? -1 : stop_stack(leave, err);
}

int rf_leave_reboot(struct rf_leave *leave, rf_error **err)
{
    if (rf_write_file(REBOOTING, "", 0, 0600, err) < 0)
        return -1;
    if (rf_run_service(leave->env->runner, RF_ARGV("systemctl", "reboot"), err) == 0) {
        rf_lock_release(&leave->pause); /* without starting the stack */
        return 0;
    }
    rf_remove_file(REBOOTING, NULL);
    return -1;
}

bool rf_leave_rebooting(void)
{
    struct stat mark;
    return stat(REBOOTING, &mark) == 0 && time(NULL) - mark.st_mtime < SHUTDOWN_SECONDS;
}

/* Cheap checks first: this is repeated until it succeeds. */
static int check_recovered(const rf_profile *profile, rf_runner *runner, const json_t *note, bool force, rf_error **err)
{
    rf_autojson json_t *record = rf_update_record("");
    const unsigned running = rf_running_root();
    if (rf_leave_rebooting())
        return rf_fail(err, RF_BAD_MACHINE, "the node is about to reboot");
    /* A failed update must stop at this node, but a deliberate rollback blocks nobody. Release 0.1 took the turn only
     * for updates, and recorded no command. */
    const bool updating = json_is_true(rf_turn_detail(note, "update")) || !rf_turn_detail(note, "command");
    if (updating && (rf_json_integer(record, "unfinished", -1) == running || rf_update_rolled_back("", running)))
        return rf_fail(err, RF_BAD_MACHINE, "'sudo richtfest update' has not succeeded here");
    if (rf_root_health(runner, "", profile->storage.encryption.unlock, err) < 0)
        return -1;
    if (rf_leave_ceph_held() && rf_ceph_hold(profile, false, force ? NULL : err) < 0 && !force)
        return -1;
    if (force)
        return 0;
    if (rf_leave_ceph_held() && rf_ceph_require_clean(profile, err) < 0)
        return -1;
    if (json_is_true(rf_turn_detail(note, "left")) && check_protection(runner, 0, err) < 0)
        return -1;
    rf_autojson json_t *problems = guest_problems(runner);
    for (void *at = json_object_iter(problems); at; at = json_object_iter_next(problems, at))
        if (!json_object_get(note, json_object_iter_key(at)))
            return rf_fail(err, RF_BAD_MACHINE, "%s", json_string_value(json_object_iter_value(at)));
    return 0;
}

static int pass_turn(const rf_profile *profile, rf_runner *runner, bool force, rf_error **err)
{
    rf_autojson json_t *note = rf_turn_held("");
    rf_autoerror rf_error *error = NULL;
    if (!note)
        return 0;
    if (check_recovered(profile, runner, note, force, &error) == 0)
        return rf_turn_release("", err);
    rf_autofree char *why = rf_error_text(error);
    rf_turn_record("", "waiting", json_string(why), NULL);
    return rf_fail(err, RF_BAD_MACHINE, "the other members wait for this node: %s", why);
}

static void resume_stack(struct rf_leave *leave)
{
    if (!leave->pause.held)
        return;
    rf_lock_release(&leave->pause);
    rf_run_argv(leave->env->runner, RF_ARGV("systemctl", "start", "--no-block", RF_CLUSTER_SYNC_UNIT), NULL);
}

int rf_leave_return(struct rf_leave *leave, bool wait, rf_error **err)
{
    rf_autojson json_t *note = rf_turn_held("");
    const bool waits = wait && leave->out && (json_is_true(rf_turn_detail(note, "left")) || rf_leave_ceph_held());
    resume_stack(leave);
    leave->out = false;
    /* If the service is at work, it passes the turn on. Only --force has to replace it. */
    if (!note || (leave->force && begin(leave, err) < 0))
        return note ? -1 : 0;
    const int locked = leave->running.held ? 1 : rf_lock_try(RUNNING, leave->command, &leave->running, err);
    if (locked <= 0)
        return locked;
    if (waits) {
        rf_lock_release(leave->node_lock);
        rf_step_note(leave->env, "waiting until %s again",
                     rf_turn_detail(note, "left") ? "the HA guests are protected" : "Ceph is clean");
    }
    for (const double deadline = rf_now() + RECOVER_SECONDS; waits && rf_now() < deadline;)
        if (sleep(POLL_SECONDS) ||
            ((!rf_turn_detail(note, "left") || check_protection(leave->env->runner, 0, NULL) == 0) &&
             rf_ceph_require_clean(leave->profile, NULL) == 0))
            break;
    return pass_turn(leave->profile, leave->env->runner, leave->force, err);
}

void rf_leave_clear(struct rf_leave *leave)
{
    resume_stack(leave);
    rf_lock_release(&leave->running);
}

int rf_rejoin(const rf_profile *profile, rf_runner *runner, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_make_dirs(RF_RUN_DIR, 0700, err) < 0 ||
        rf_lock_take(RUNNING, "richtfest rejoin", NULL, NULL, &lock, NULL, err) < 0)
        return -1;
    return pass_turn(profile, runner, false, err);
}
