/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/admission/require.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/sharing/follow.h"

#define FOR(action) (1U << RF_DO_##action)

enum {
    UNSURE = RF_PLACEMENT_UNSURE,
    LOST = RF_PLACEMENT(RF_GUEST_LOST),
    HA = RF_PLACEMENT(RF_GUEST_HA),
};

static const struct {
    const char *title;
    unsigned refused;    /* placements, beyond those that the claim refuses */
    const char *context; /* of a refusal that is about missing disks; GUEST stands for the name */
} actions[RF_ACTIONS] = {
    [RF_DO_BACKUP] = {.title = "backup", .context = "the backup would leave out a disk"},
    [RF_DO_CONFIRM] = {.title = "confirm a backup series", RF_PLACEMENT_AWAY},
    [RF_DO_EXPORT] = {.title = "export"},
    [RF_DO_EXPORT_LISTED] = {.title = "export by the profile's disks"},
    [RF_DO_CLONE] = {.title = "clone"},
    [RF_DO_CLONE_INTO] = {.title = "become a clone"},
    [RF_DO_REPLICATE] = {.title = "replicate", .context = "the copy would leave out a disk"},
    [RF_DO_SNAPSHOT] = {.title = "snapshot"},
    [RF_DO_DELETE_SNAPSHOT] = {.title = "delete a snapshot"},
    [RF_DO_ROLLBACK] = {.title = "rollback", UNSURE},
    [RF_DO_RESIZE] = {.title = "resize"},
    [RF_DO_UPGRADE] = {.title = "upgrade", UNSURE},
    [RF_DO_ANSWER_FILE] = {.title = "insert an answer file"},
    [RF_DO_START] = {.title = "start", UNSURE | LOST, "cannot start GUEST"},
    [RF_DO_START_HA] = {.title = "start an HA guest"},
    [RF_DO_SHUTDOWN] = {.title = "shutdown", UNSURE},
    [RF_DO_REPLACE] = {.title = "restore, import, recover", UNSURE},
    [RF_DO_DISPLACE] = {.title = "the same, to put disks aside"},
    [RF_DO_RELEASE] = {.title = "release its replicas"},
    [RF_DO_DELETE] = {.title = "delete", UNSURE | HA},
    [RF_DO_ABANDON] = {.title = "accept a deleted file's loss"},
    [RF_DO_MOVE] = {.title = "move to a node", LOST},
    [RF_DO_POOL_MOVE] = {.title = "move to a pool"},
    [RF_DO_FAILOVER] = {.title = "failover"},
    [RF_DO_PREPARE_HA] = {.title = "size the replicas"},
    [RF_DO_ENABLE_HA] = {.title = "enable HA"},
    [RF_DO_PRUNE] = {.title = "prune its pool"},
};

typedef int named_check(const rf_node_model *model, const char *name, rf_error **err);
typedef int listed_check(const struct rf_node_guest *guest,
                         rf_error **err); /* skipped for a guest that has left the profile */

static int volume_mounted(const rf_node_model *model, const char *name, rf_error **err)
{
    (void)name;
    return rf_pool_there(model, err);
}

/* A loss is recorded where it is reported, so that the guest's copy is kept once the disk is back. */
static int disks_exist(const rf_node_model *model, const char *name, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    if (guest)
        rf_disk_loss_detect(guest);
    return rf_node_require_images(model, name, err);
}

static int used_disks_exist(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    const bool on_drbd = rf_guest_placement(guest) == RF_GUEST_HA && !rf_location_pooled(guest->node->root, name);
    if (!rf_guest_settled(guest) || on_drbd)
        return 0;
    if (!rf_node_has_images(guest->node, name) && rf_overlay_refuse_deleted(guest->node, name, err) < 0)
        return -1; /* its advice is more urgent */
    return rf_node_require_images(guest->node, name, err);
}

static int no_removed_disk(const struct rf_node_guest *guest, rf_error **err)
{
    if (!rf_data_disks_left_profile(guest))
        return 0;
    return rf_fail(
        err, RF_FAILED,
        "a removed data disk is still attached or in a snapshot; detach it, and delete the snapshots that include it");
}

static int disks_attached(const struct rf_node_guest *guest, rf_error **err)
{
    return rf_overlay_refuse(guest->node, guest->asked->name, err) < 0 ? -1 : rf_guest_require_disks(guest, err);
}

static int pools_available(const rf_node_model *model, const char *name, rf_error **err)
{
    return rf_location_require(model->root, name, err);
}

static int leader_answers(const rf_node_model *model, const char *name, rf_error **err)
{
    return rf_sharing_require_leader(model, name, NULL, err);
}

/* In the order in which they are checked. */
/* Kept disks need their lineage and TPM state beside them, and a full file system may even refuse a new name. */
static int room_to_keep(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    const char *name = guest->asked->name;
    for (size_t i = 0; i < disks.count; i++)
        if (rf_exists(disks.items[i].image) && rf_pool_is_full(guest->node, disks.items[i].pool)) {
            rf_fail(err, RF_BAD_MACHINE,
                    "pool %s is full, so the present disks of %s cannot be kept there; free up space there (if the "
                    "disks are intact, 'richtfest guest recover %s' can move them instead)",
                    disks.items[i].pool, name, name);
            return rf_error_mark(err, RF_ERROR_FULL);
        }
    return 0;
}

static const struct precondition {
    const char *title;
    named_check *named;
    listed_check *listed;
    bool about_disks;
    unsigned actions;
    const char *others; /* why the other actions do without it */
} preconditions[] = {
    {"The images volume is mounted", volume_mounted,
     .actions = FOR(START) | FOR(START_HA) | FOR(REPLACE) | FOR(DELETE) | FOR(POOL_MOVE) | FOR(FAILOVER),
     .others = "They neither create nor delete a disk, and fail when they open one."},
    {"Its pools are available", pools_available, .actions = FOR(CLONE_INTO) | FOR(ANSWER_FILE),
     .others = "Their claim has checked that."},
    {"It has no disk that the profile lacks", .listed = rf_guest_refuse_added_disks,
     .actions = FOR(CLONE) | FOR(ANSWER_FILE), .others = "They include such a disk, or leave it alone."},
    {"It has no external snapshot", rf_overlay_refuse,
     .actions = FOR(ROLLBACK) | FOR(UPGRADE) | FOR(ANSWER_FILE) | FOR(DISPLACE) | FOR(RELEASE) | FOR(MOVE) |
                FOR(POOL_MOVE) | FOR(ENABLE_HA),
     .others = "They go through QEMU, which includes the overlay, or check it with the attached disks."},
    {"It does not run on a deleted file", rf_overlay_refuse_deleted,
     .actions = FOR(EXPORT) | FOR(SNAPSHOT) | FOR(DELETE_SNAPSHOT) | FOR(ROLLBACK) | FOR(RESIZE) | FOR(UPGRADE) |
                FOR(START) | FOR(SHUTDOWN) | FOR(DISPLACE) | FOR(ABANDON) | FOR(MOVE) | FOR(POOL_MOVE) | FOR(ENABLE_HA),
     .others = "A backup or transfer rescues that file's data. The rest need a guest that is off, or open no disk."},
    {"It has not stopped on a deleted file", rf_disk_deletion_refuse, .actions = FOR(START) | FOR(MOVE) | FOR(PRUNE),
     .others = "They count that as damage, or replace the disks."},
    {"Its disks exist", disks_exist, .about_disks = true, .actions = FOR(START) | FOR(POOL_MOVE) | FOR(PRUNE),
     .others = "They name the disk when they open it, replace it, or accept a guest without disks."},
    {"They exist, unless it is new or on DRBD", .listed = used_disks_exist, .actions = FOR(REPLICATE) | FOR(MOVE),
     .others = "The same."},
    {"The profile lists each data disk", .listed = rf_data_disks_listed, .about_disks = true,
     .actions = FOR(BACKUP) | FOR(REPLICATE) | FOR(POOL_MOVE) | FOR(PREPARE_HA),
     .others = "They leave no disk behind, or check it against their target."},
    {"No removed data disk is attached or in a snapshot", .listed = no_removed_disk, .actions = FOR(POOL_MOVE),
     .others = "They change no path in the definition."},
    {"No disk is marked as damaged", rf_damage_refuse_marked,
     .actions = FOR(SNAPSHOT) | FOR(ROLLBACK) | FOR(UPGRADE) | FOR(POOL_MOVE),
     .others = "Those that copy the disks check them afresh, because they may have been repaired. The rest must work "
               "on a damaged guest."},
    {"Exactly those disks are attached, without an overlay", .listed = disks_attached, .about_disks = true,
     .actions = FOR(BACKUP) | FOR(EXPORT_LISTED) | FOR(REPLICATE) | FOR(POOL_MOVE),
     .others = "They work on the disks that are attached."},
    {"Its pools are not full", .listed = room_to_keep, .actions = FOR(DISPLACE),
     .others = "They put no disks aside, or ask for the space that they need."},
    {"In a shared pool, the leader answers", leader_answers,
     .actions = FOR(SNAPSHOT) | FOR(DELETE_SNAPSHOT) | FOR(ROLLBACK) | FOR(UPGRADE),
     .others =
         "They change nothing that a failover needs, or update the bundle first. A move asks for its target pool."},
};

static int check(const struct precondition *row, const rf_node_model *model, const char *name, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    return row->named ? row->named(model, name, err) : guest ? row->listed(guest, err) : 0;
}

int rf_require(const rf_node_model *model, const char *name, enum rf_action action, rf_error **err)
{
    if (rf_placement_refuse(model, name, actions[action].refused, err) < 0)
        return -1;
    for (const struct precondition *row = preconditions; row < preconditions + RF_COUNT(preconditions); row++) {
        if (!(row->actions & 1U << action) || check(row, model, name, err) == 0)
            continue;
        rf_autofree char *context =
            row->about_disks && actions[action].context ? rf_replace(actions[action].context, "GUEST", name) : NULL;
        return context ? rf_wrap(err, "%s", context) : -1;
    }
    return 0;
}

char *rf_require_reference(void)
{
    char *text =
        rf_strdup("# Preconditions\n\n<!-- Generated by `make docs` from postinstall/admission/require.c. -->\n\n"
                  "An [operation](operations.md) first takes the guest's claim, which needs the guest on this "
                  "node and its pools\navailable. It then checks the preconditions that have an **x** in its "
                  "row, from left to right.\n\n| Operation |");
    for (size_t i = 0; i < RF_COUNT(preconditions); i++)
        rf_append(&text, " %zu |", i + 1);
    rf_append(&text, "\n|-|");
    for (size_t i = 0; i < RF_COUNT(preconditions); i++)
        rf_append(&text, "-|");
    for (enum rf_action action = 0; action < RF_ACTIONS; action++) {
        rf_append(&text, "\n| %s |", actions[action].title);
        for (size_t i = 0; i < RF_COUNT(preconditions); i++)
            rf_append(&text, preconditions[i].actions & 1U << action ? " x |" : " |");
    }
    rf_append(&text, "\n\n| | Precondition | Why the other operations do without it |\n|-|-|-|\n");
    for (size_t i = 0; i < RF_COUNT(preconditions); i++)
        rf_append(&text, "| %zu | %s | %s |\n", i + 1, preconditions[i].title, preconditions[i].others);
    return text;
}
