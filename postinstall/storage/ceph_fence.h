/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps a volume of a shared Ceph pool to one node; RBD's own lock would let two write in turn. A volume is assigned
 * to the node that maps it at boot and may delete it. Each mapping is registered, so that it can be blocklisted.
 */
#pragma once

#include "base/core/json.h"

/* {VOLUME: true} for those assigned to this node alone. The caller owns it. */
json_t *rf_ceph_assigned(const json_t *pool, rf_error **err);

/* Assigns the volume to this node, or without `here` to none. */
int rf_ceph_assign(const json_t *pool, const char *volume, bool here, rf_error **err);

/* Unmaps the device of any pool if it is mapped, and ends its registration. */
int rf_ceph_unmap(const json_t *pool, const char *device, rf_error **err);

/* Registers the client address of a mapped device. */
int rf_ceph_register(const json_t *pool, const char *device, rf_error **err);

/* Blocklists every registered client of the image, except this node's present mapping. */
int rf_ceph_fence(const json_t *pool, const char *device, rf_error **err);
