/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * One move as one of its two nodes sees it. Each keeps a journal, and the bundle has the intent:
 *   guests.NAME.move = {"id", "from", "to", "kind"}
 * A journal has the same keys, plus "running", "definition" (postinstall/libvirt/definition.h) and "disks", their
 * number, which is 1 if absent. With "pools", each disk's pool on the target, the disks are not all in the main pool
 * on both nodes.
 */
#pragma once

#include "base/run/step.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/libvirt/firmware.h"
#include "postinstall/model/node.h"
#include "postinstall/move/decide.h"
#include "postinstall/storage/image_lock.h"
#include "postinstall/storage/kind.h"

enum rf_move_side { RF_MOVE_SOURCE, RF_MOVE_TARGET };

struct rf_move {
    const rf_node_model *model;
    struct rf_step_env *env;
    enum rf_move_side side;
    const char *name;
    rf_cluster *cluster; /* newer than the model's */
    json_t *journal;     /* NULL if there is none */
    const struct rf_move_ops *ops;
    struct rf_lock lock;
    /* Only while the command runs: */
    const struct rf_move_request *request;
    bool (*cancelled)(void);
    struct rf_lock *node_lock;
    struct rf_image_locks images;
    rf_libvirt *peer;
    bool try_offline; /* what failed may concern only a live move */
};

typedef int rf_move_function(struct rf_move *move, rf_error **err);

struct rf_move_stage {
    const char *id;
    const char *title; /* GUEST and NODE stand for the guest and the target */
    rf_move_function *run;
};

struct rf_move_ops {
    const char *kind;
    bool live;                          /* the guest keeps running */
    bool shared;                        /* both nodes have the disks, and Pacemaker starts the guest */
    bool pooled;                        /* the disks are in a shared pool, which the journal names as "pool" */
    bool seeded;                        /* the target has a recent copy of the disks, without snapshots */
    const struct rf_move_stage *stages; /* after the intent is recorded; ends with a NULL id */
    /* Optional and repeatable: runs when `host` has the guest for good, before the intent is removed. */
    int (*finish)(const struct rf_move *move, const char *host, rf_error **err);
};

extern const struct rf_move_ops rf_move_live, rf_move_offline, rf_move_replicated, rf_move_replicated_offline,
    rf_move_increment, rf_move_pooled, rf_move_pooled_offline, rf_move_pooled_ha, rf_move_pooled_ha_offline;

/* The ops of a kind that rf_move_choose has returned. */
const struct rf_move_ops *rf_move_variant(enum rf_move_kind kind);

/* Sets move->ops from the "kind" of a journal, an intent or a request. */
int rf_move_identify(struct rf_move *move, const json_t *record, rf_error **err);

/* Takes the guest's move lock and reads the cluster and the journal. The first four fields are set by the caller.
 * Returns 1; or 0 if another process has the lock and `wait` is false. */
int rf_move_open(struct rf_move *move, bool wait, rf_error **err);
void rf_move_close(struct rf_move *move);
#define rf_automove RF_CLEANUP(rf_move_close)

/* Reads the stored bundle again. */
int rf_move_reload(struct rf_move *move, rf_error **err);

/* A text or a flag of the journal. The text is never NULL. */
const char *rf_move_text(const struct rf_move *move, const char *key);
bool rf_move_flag(const struct rf_move *move, const char *key);

/* Sets a key, taking `value` over, and stores the journal durably. */
int rf_move_note(struct rf_move *move, const char *key, json_t *value, rf_error **err);

/* Removes the journal's file. */
int rf_move_forget(const struct rf_move *move, rf_error **err);

/* Whether a journal of that side is stored for the guest. */
bool rf_move_has_journal(const struct rf_move *move, enum rf_move_side side);

/* The guests that have a journal of that side, as the keys of an object that the caller owns. */
json_t *rf_move_journals(const char *root, enum rf_move_side side);

/* Whether the bundle lists this move, and whether it places the guest on `node`. */
bool rf_move_intended(const struct rf_move *move);
bool rf_move_placed(const struct rf_move *move, const char *node);

/* The three changes of the bundle: record the intent, place the guest on the target, withdraw the intent. */
rf_move_function rf_move_announce, rf_move_commit, rf_move_withdraw;

/* Calls a verb on the target. `args` (taken over; may be NULL) gets the move's keys and the bundle's version. */
int rf_move_call(const struct rf_move *move, const char *verb, json_t *args, unsigned seconds, json_t **ret_result,
                 rf_error **err);

/* How many disks a journal or a request lists. */
size_t rf_move_disk_count(const json_t *record);

/* A disk's image in the pool, and its name on the source once the guest is released. The caller frees them. */
char *rf_move_disk(const struct rf_move *move, size_t index);
char *rf_move_released_disk(const struct rf_move *move, size_t index);

/* Where the guest of the journal has its UEFI variables and TPM on this node. */
struct rf_firmware rf_move_firmware(const struct rf_move *move);

/* Whether the target gets disks of its own. */
bool rf_move_copies(const struct rf_move *move);

/* For a guest in a shared pool: rf_owner_attach; and rf_owner_release, unless this node has the guest after all. */
int rf_move_attach(const struct rf_move *move, enum rf_attach mode, rf_error **err);
int rf_move_detach(const struct rf_move *move, rf_error **err);

/* Whether the guest arrives with its snapshots. */
bool rf_move_keeps_snapshots(const struct rf_move *move);

/* Fails if the administrator has cancelled the command. */
int rf_move_proceed(const struct rf_move *move, rf_error **err);
