/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The members' access to a shared LUN. A node's reservation key is also its bid for the lock on LVM's metadata, so the
 * lock needs no leader, and a holder that is displaced cannot write. See docs/reference/operations.md#shared-pools.
 */
#pragma once

#include "base/core/json.h"
#include "base/core/lock.h"
#include "postinstall/storage/reservation.h"

struct rf_lun_lock {
    struct rf_lock local;
    struct rf_registration own;
};

/* Waits for the lock. Registers this node first if it has no key. `ret_lock` is all zero before. */
int rf_lun_lock(const json_t *pool, struct rf_lun_lock *ret_lock, rf_error **err);

/* May be repeated. */
void rf_lun_unlock(struct rf_lun_lock *lock);
#define rf_autolunlock RF_CLEANUP(rf_lun_unlock)

/* Restores this node's key and the reservation, after a fence, a new session or a restart of the target. */
int rf_lun_keep_access(const json_t *pool, rf_error **err);

/* Makes the target reject all writes of another node, until that has given up the volumes that it has lost. */
int rf_lun_fence(const struct rf_lun_lock *lock, const char *node, rf_error **err);

/* 1 if a Richtfest node has a key on the LUN, else 0. Fails if another host has one. */
int rf_lun_has_members(const char *device, rf_error **err);
