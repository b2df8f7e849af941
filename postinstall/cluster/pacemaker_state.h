/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Read-only queries of the running Pacemaker. The leader needs them too, so they are not part of postinstall/ha. */
#pragma once

#include "base/run/command.h"
#include "postinstall/libvirt/xml.h"

#define RF_HA_RUN "/run/richtfest-ha"
#define RF_STACK_STARTED RF_HA_RUN "/started" /* holds the name of the timers */

#define RF_CIB_FRONT "front"
#define RF_CIB_HOME "front-home"
#define RF_CIB_GUEST "guest-%s"        /* with the volume */
#define RF_CIB_MOVING "richtfest-move" /* its attribute during a move within a shared pool */
#define RF_CIB_DRBD "drbd-%s"
#define RF_CIB_DISK "disk-%s"   /* the promotable clone of RF_CIB_DRBD */
#define RF_CIB_FENCE "fence-%s" /* the constraint that keeps a stale replica from being promoted */
#define RF_CIB_PIN "pin-%s"     /* the same while a move ends */

/* A snapshot. The queries below also accept one that could not be read, and then find nothing. */
struct rf_pacemaker {
    xmlDoc *status; /* of crm_mon */
    xmlDoc *config; /* the CIB's configuration section */
};

/* Replaces the snapshot. Fails if Pacemaker does not run on this node. */
int rf_pacemaker_read(rf_runner *runner, struct rf_pacemaker *pacemaker, rf_error **err);
void rf_pacemaker_clear(struct rf_pacemaker *pacemaker);
#define rf_autopacemaker RF_CLEANUP(rf_pacemaker_clear)

/* Whether this node's partition has quorum and a controller; whether watchdog fencing is configured and available. */
bool rf_pacemaker_quorate(const struct rf_pacemaker *pacemaker);
bool rf_pacemaker_fences(const struct rf_pacemaker *pacemaker);

/* The seconds that the cluster waits for a lost node to reset itself; 0 if that is not configured. */
unsigned rf_pacemaker_fencing_wait(const struct rf_pacemaker *pacemaker);

/* Whether the node can run resources; whether it has left cleanly or been fenced. A lost node is neither. */
bool rf_pacemaker_online(const struct rf_pacemaker *pacemaker, const char *node);
bool rf_pacemaker_down(const struct rf_pacemaker *pacemaker, const char *node);

/* Whether the CIB has an object with this id; whether it says all that `fragment` says. */
bool rf_pacemaker_has(const struct rf_pacemaker *pacemaker, const char *id);
bool rf_pacemaker_contains(const struct rf_pacemaker *pacemaker, const xmlDoc *fragment);

/* The node on which a resource runs without having failed, or NULL. The caller frees it. */
char *rf_pacemaker_location(const struct rf_pacemaker *pacemaker, const char *id);

/* Whether the volume's replica on `node` is primary. */
bool rf_pacemaker_promoted(const struct rf_pacemaker *pacemaker, const char *volume, const char *node);

/* The only node that the constraint RF_CIB_FENCE lets be primary; NULL if there is none. The caller frees it. */
char *rf_pacemaker_fence_owner(const struct rf_pacemaker *pacemaker, const char *volume);

/* Whether a move, or an administrator, has taken the guest out of Pacemaker's hands. */
bool rf_pacemaker_unmanaged(const struct rf_pacemaker *pacemaker, const char *volume);

/* Whether rf_cib_move's settings or the constraint RF_CIB_PIN are in force. */
bool rf_pacemaker_moving(const struct rf_pacemaker *pacemaker, const char *volume);

/* Whether Pacemaker would promote the replica on `node` and start the guest there. */
bool rf_pacemaker_eligible(const struct rf_pacemaker *pacemaker, const char *volume, const char *node);

/* Whether this node's fencer knows the watchdog. One that could not read the CIB when it started runs on without. */
bool rf_pacemaker_fencer_ready(rf_runner *runner);

/* Whether a resource, or an instance of a clone, is active on any node. */
bool rf_pacemaker_active(const struct rf_pacemaker *pacemaker, const char *id);

/* Whether the stack has been started since this node booted, and not shut down again. */
bool rf_stack_started(void);

/* Whether Pacemaker runs here, has quorum, and knows that `node` has been fenced or has left cleanly. */
bool rf_stack_node_down(rf_runner *runner, const char *node);

/* Whether the guest has failed on `node` so often that Pacemaker avoids it. */
bool rf_pacemaker_failed_on(const struct rf_pacemaker *pacemaker, const char *volume, const char *node);
