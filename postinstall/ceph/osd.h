/* SPDX-License-Identifier: GPL-3.0-or-later */
/* One OSD on each device in RF_POOL_OSDS. Everything about an OSD is on its device. All functions are repeatable. */
#pragma once

#include "base/core/installed.h"
#include "postinstall/ceph/context.h"

#define RF_CEPH_WIPE "to rebuild it from the other nodes, wipe that disk (" RF_DOCS "/how-to/ceph.md#replace-a-disk)"

/* Starts the existing OSDs, which needs no quorum; with `create`, also the new ones. One failure stops no other OSD. */
int rf_ceph_start_osds(const struct rf_ceph *ceph, bool create, rf_error **err);

/* Stops this node's unit with that id, and removes its directory. */
int rf_ceph_stop_osd(const char *id, rf_error **err);

/* {UUID: DEVICE} for the devices that are present and have a label. The caller owns it. */
json_t *rf_ceph_local_osds(const struct rf_ceph *ceph);

/* All OSDs, as an array of {"id", "uuid", "host", "up", "in"}, with texts and booleans. "host" is "" before an OSD's
 * first start. The caller owns it. */
json_t *rf_ceph_osds(rf_error **err);

/* How many hosts other than `without` have one that is up and in. Pure. */
size_t rf_ceph_hosts(const json_t *osds, const char *without);
