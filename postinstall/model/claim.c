/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/claim.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/model/location.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"
#include "postinstall/model/restoring.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { POLL_MICROSECONDS = 100000, STEP_SECONDS = 600 };

/* No guest has such a name, as the command will find. */
static bool is_impossible(const char *name)
{
    return !*name || strpbrk(name, "./");
}

static struct rf_record lock_of(const rf_node_model *model, const char *name, enum rf_record_kind kind,
                                enum rf_operation operation)
{
    return (struct rf_record){model->root, kind, name, .part = rf_operations[operation].name};
}

char *rf_claim_holder(const rf_node_model *model, const char *name, enum rf_operation operation)
{
    rf_autofree char *path = rf_record_path(lock_of(model, name, RF_LOCK_CLAIM, operation));
    return rf_lock_holder(path);
}

char *rf_claim_waiter(const rf_node_model *model, const char *name, enum rf_operation operation,
                      enum rf_verdict verdict)
{
    char *waiter = NULL;
    for (enum rf_operation second = 0; !waiter && second < RF_OPERATIONS; second++) {
        rf_autofree char *path = rf_record_path(lock_of(model, name, RF_LOCK_WANTED, second));
        if (rf_verdict_in(rf_operations[operation].running, second) == verdict)
            waiter = rf_lock_holder(path);
    }
    return waiter;
}

/* The record is read again, because its operation may have ended just before the look at its lock. */
json_t *rf_claim_interrupted(const rf_node_model *model, const char *name)
{
    rf_autojson json_t *record = rf_operation_load(model->root, name);
    if (rf_operation_other_host(model, name, record))
        return NULL;
    const enum rf_operation operation = rf_operation_of(record);
    rf_autofree char *holder = operation < RF_OPERATIONS ? rf_claim_holder(model, name, operation) : NULL;
    rf_autofree char *recovery = record && !holder ? rf_claim_holder(model, name, RF_OP_RECOVER) : NULL;
    return record && !holder && !recovery ? rf_operation_load(model->root, name) : NULL;
}

void rf_obstacle_clear(struct rf_obstacle *obstacle)
{
    free(RF_STEAL(obstacle->reason));
}

/* Takes the candidate's reason over. */
static void keep_stricter(struct rf_obstacle *obstacle, struct rf_obstacle candidate)
{
    const bool stricter = candidate.verdict > obstacle->verdict;
    rf_obstacle_clear(stricter ? obstacle : &candidate);
    if (stricter)
        *obstacle = candidate;
}

/* A reader holds the start's claim too while the guest must stay off, and is named instead. */
static char *user_of(const rf_node_model *model, const char *name, enum rf_operation operation)
{
    rf_autofree char *holder = rf_claim_holder(model, name, operation);
    char *reader = NULL;
    for (enum rf_operation first = 0; holder && operation == RF_OP_START && !reader && first <= RF_OP_REPLICATE;
         first++)
        reader = rf_claim_holder(model, name, first);
    return reader ?: RF_STEAL(holder);
}

static void add_running(struct rf_obstacle *obstacle, const rf_node_model *model, const char *name,
                        enum rf_operation second)
{
    for (enum rf_operation first = 0; first < RF_OPERATIONS; first++) {
        rf_autofree char *holder = user_of(model, name, first);
        if (holder)
            keep_stricter(obstacle, (struct rf_obstacle){
                                        rf_verdict_in(rf_operations[first].running, second), first,
                                        rf_format("%s is in use by %s; try again when that has ended", name, holder)});
    }
}

/* A record that cannot be read may be of a half-replaced guest, so it counts as an import's. */
static void add_interrupted(struct rf_obstacle *obstacle, const rf_node_model *model, const char *name,
                            enum rf_operation second)
{
    rf_autojson json_t *record = rf_claim_interrupted(model, name);
    const enum rf_operation first = rf_operation_of(record) < RF_OPERATIONS ? rf_operation_of(record) : RF_OP_IMPORT;
    if (record)
        keep_stricter(obstacle, (struct rf_obstacle){rf_verdict_in(rf_operations[first].interrupted, second), first,
                                                     rf_operation_advice(name, record)});
}

static void add_live_restore(struct rf_obstacle *obstacle, const rf_node_model *model, const char *name,
                             enum rf_operation second)
{
    rf_autofree char *snapshot = rf_restoring_snapshot(model, name);
    if (snapshot)
        keep_stricter(
            obstacle,
            (struct rf_obstacle){
                rf_verdict_in(rf_live_restore_row, second), RF_OP_RESTORE,
                rf_format("the live restore of %s has not finished; 'richtfest status' shows its progress", name)});
}

/* A guest whose pool has failed can still be powered off. */
static void add_pools(struct rf_obstacle *obstacle, const rf_node_model *model, const char *name,
                      enum rf_operation second)
{
    rf_autoerror rf_error *why = NULL;
    rf_autofree char *mover = rf_record_exists(rf_record(model->root, RF_REC_POOL_MOVE, name))
                                  ? rf_claim_holder(model, name, RF_OP_MOVE)
                                  : NULL;
    if (second != RF_OP_SHUTDOWN && rf_location_require(model->root, name, &why) < 0)
        keep_stricter(obstacle, (struct rf_obstacle){RF_VERDICT_REFUSE, RF_OP_MOVE, rf_error_text(why)});
    else if (second != RF_OP_SHUTDOWN && second != RF_OP_MOVE && second != RF_OP_ABANDON && !mover &&
             rf_record_exists(rf_record(model->root, RF_REC_POOL_MOVE, name)))
        keep_stricter(
            obstacle,
            (struct rf_obstacle){
                RF_VERDICT_REFUSE, RF_OP_MOVE,
                rf_format(
                    "the move of %s to another pool was interrupted; 'richtfest apply --node' completes or undoes it"
                    " (after a failover, 'richtfest cluster sync')",
                    name)});
}

struct rf_obstacle rf_claim_obstacle(const rf_node_model *model, const char *name, enum rf_operation operation)
{
    struct rf_obstacle obstacle = {RF_VERDICT_RUN, RF_OPERATIONS, NULL};
    if (is_impossible(name))
        return obstacle;
    add_running(&obstacle, model, name, operation);
    add_interrupted(&obstacle, model, name, operation);
    add_live_restore(&obstacle, model, name, operation);
    add_pools(&obstacle, model, name, operation);
    return obstacle;
}

int rf_claim_refuse_interrupted(const rf_node_model *model, const char *name, enum rf_operation operation,
                                rf_error **err)
{
    rf_autoobstacle struct rf_obstacle obstacle = {RF_VERDICT_RUN, RF_OPERATIONS, NULL};
    add_interrupted(&obstacle, model, name, operation);
    return obstacle.verdict == RF_VERDICT_REFUSE ? rf_fail(err, RF_FAILED, "%s", obstacle.reason) : 0;
}

static char *command_of(enum rf_operation operation)
{
    return rf_format("richtfest %s", rf_operations[operation].command);
}

/* The guest's own lock makes the look and the claim one step. The claim's lock can be busy only for another's look. */
static int take_if_free(const rf_node_model *model, const char *name, enum rf_operation operation,
                        struct rf_obstacle *ret_obstacle, struct rf_lock *ret_claim, rf_error **err)
{
    rf_autofree char *command = command_of(operation);
    rf_autolock struct rf_lock held = {0};
    if (rf_record_lock(rf_record(model->root, RF_LOCK_CLAIMS, name), command, &held, err) < 0)
        return -1;
    *ret_obstacle = rf_claim_obstacle(model, name, operation);
    return ret_obstacle->reason
               ? 0
               : rf_record_lock(lock_of(model, name, RF_LOCK_CLAIM, operation), command, ret_claim, err);
}

int rf_guest_claim_try(const rf_node_model *model, const char *name, enum rf_operation operation,
                       struct rf_lock *ret_claim, rf_error **err)
{
    const struct rf_operation_rules *rules = &rf_operations[operation];
    rf_autoobstacle struct rf_obstacle obstacle = {0};
    rf_autolock struct rf_lock claim = {0};
    rf_autoerror rf_error *misplaced = NULL;
    if (is_impossible(name))
        return 1;
    if (take_if_free(model, name, operation, &obstacle, &claim, err) < 0)
        return -1;
    if (rules->refused && rf_placement_refuse_now(model, name, rules->refused, &misplaced) < 0)
        return rf_fail_as(err, rules->code, misplaced);
    if (obstacle.verdict == RF_VERDICT_REFUSE)
        return rf_fail(err, rules->code, "%s", obstacle.reason);
    *ret_claim = claim;
    claim = (struct rf_lock){0};
    return ret_claim->held;
}

static void announce_wait(const rf_node_model *model, const char *name, enum rf_operation first,
                          struct rf_step_env *env)
{
    rf_autofree char *holder = user_of(model, name, first);
    if (holder && env)
        rf_step_note(env, "waiting for %s, which uses %s", holder, name);
    else if (holder)
        fprintf(stderr, "richtfest: waiting for %s, which uses %s; press Ctrl-C to cancel\n", holder, name);
}

int rf_claim_await(const rf_node_model *model, const char *name, enum rf_operation operation, unsigned seconds,
                   struct rf_step_env *env, rf_error **err)
{
    rf_autofree char *path = rf_record_path(lock_of(model, name, RF_LOCK_WANTED, operation)),
                     *command = command_of(operation);
    rf_autolock struct rf_lock wanted = {0};
    enum rf_operation announced = RF_OPERATIONS;
    for (const double deadline = rf_now() + seconds;; usleep(POLL_MICROSECONDS)) {
        rf_autoobstacle struct rf_obstacle obstacle = rf_claim_obstacle(model, name, operation);
        if (obstacle.verdict == RF_VERDICT_RUN || obstacle.verdict == RF_VERDICT_REFUSE)
            return 0;
        if (seconds && rf_now() > deadline)
            return rf_fail(err, rf_operations[operation].code, "%s", obstacle.reason);
        if (!wanted.held && rf_lock_try(path, command, &wanted, err) < 0)
            return -1;
        if (obstacle.operation != announced)
            announce_wait(model, name, announced = obstacle.operation, env);
    }
}

static int claim_within(const rf_node_model *model, const char *name, enum rf_operation operation, unsigned seconds,
                        struct rf_step_env *env, struct rf_lock *ret_claim, rf_error **err)
{
    int taken;
    while ((taken = rf_guest_claim_try(model, name, operation, ret_claim, err)) == 0)
        if (rf_claim_await(model, name, operation, seconds, env, err) < 0)
            return -1;
    return taken < 0 ? -1 : 0;
}

int rf_guest_claim(const rf_node_model *model, const char *name, enum rf_operation operation, struct rf_lock *ret_claim,
                   rf_error **err)
{
    return claim_within(model, name, operation, 0, NULL, ret_claim, err);
}

int rf_claim_for_change(struct rf_step_env *env, const void *arg, struct rf_lock *ret_claim, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    return claim_within(guest->node, guest->asked->name, RF_OP_APPLY, STEP_SECONDS, env, ret_claim, err);
}

int rf_claim_for_start(struct rf_step_env *env, const void *arg, struct rf_lock *ret_claim, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    return claim_within(guest->node, guest->asked->name, RF_OP_START, STEP_SECONDS, env, ret_claim, err);
}
