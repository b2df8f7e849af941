/* SPDX-License-Identifier: GPL-3.0-or-later */
/* DRBD 8.4: the configuration and state of one guest's resource. */
#pragma once

#include "base/core/units.h"
#include "base/run/command.h"
#include "postinstall/model/replica.h"

#define RF_DRBD_PORT 7800               /* plus the minor number */
#define RF_DRBD_BANDWIDTH (80 * RF_MIB) /* without cluster.bandwidth; leaves a gigabit link room for Corosync */

/* DRBD's own terms, each for the volume that is worst off; all empty if the resource is down. */
struct rf_drbd_state {
    char connection[24], role[16], peer_role[16], disk[16], peer_disk[16];
    int synced; /* percent during a resynchronization, else -1 */
    size_t volumes;
};

/* Of the resource whose boot disk has `minor`, from the text of /proc/drbd (may be NULL). Pure. */
struct rf_drbd_state rf_drbd_parse(const char *text, unsigned minor);

/* This node's state now. */
struct rf_drbd_state rf_drbd_state(unsigned minor);

/* Of one of its volumes. */
struct rf_drbd_state rf_drbd_volume_state(const struct rf_replica *replica, size_t index);

/* Of all, but a volume of the bundle that this node has not brought up counts as diskless. */
struct rf_drbd_state rf_drbd_replica_state(const struct rf_replica *replica);

/* The KiB that DRBD has written to this node's storage of all volumes, as `text` of /proc/drbd has it, and now. */
uint64_t rf_drbd_parse_written(const char *text, const struct rf_replica *replica);
uint64_t rf_drbd_written(const struct rf_replica *replica);

/* Whether the link is up; both copies are current; this node is primary; the peer is known to be primary. */
bool rf_drbd_connected(const struct rf_drbd_state *state);
bool rf_drbd_in_sync(const struct rf_drbd_state *state);
bool rf_drbd_primary(const struct rf_drbd_state *state);
bool rf_drbd_peer_primary(const struct rf_drbd_state *state);

/* The bytes per second for one volume's resync: `bandwidth` (0: RF_DRBD_BANDWIDTH) divided among the running
 * `resyncs`, or among all of this node's volumes while there is none, since they may start together. Pure. */
uint64_t rf_drbd_rate(const rf_cluster *cluster, uint64_t bandwidth, size_t resyncs);

/* The number of volumes that this node is resynchronizing now. */
size_t rf_drbd_resyncs(void);

/* The resource file for this node, or NULL unless both replica nodes are members. Pure; the caller frees them. */
char *rf_drbd_config(const rf_cluster *cluster, const struct rf_replica *replica, uint64_t rate);
char *rf_drbd_config_path(const char *volume);

/* Runs `drbdadm COMMAND [OPTION] VOLUME`. */
int rf_drbdadm(rf_runner *runner, const char *command, const char *option, const char *volume, rf_error **err);

/* Waits until the blank volumes from `first` on are connected, and marks both copies current without a resync: qcow2
 * reads nothing that it has not written. Repeatable. */
int rf_drbd_declare_equal(rf_runner *runner, const struct rf_replica *replica, size_t first, rf_error **err);

/* Takes the resource down if it is up. Needs no configuration file. */
int rf_drbd_down(rf_runner *runner, const char *volume, rf_error **err);
