/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which node has the disks of a guest in a shared pool. The pool itself stores the owner record, so that it also binds
 * a node that is cut off from the cluster:
 *   {"format": 1, "token": the pool's, "node": ID, "images": [file or device]}
 * "images" is absent while the disks are replaced or moved, and afterwards if they have left. Only the owner and the
 * target of a move have a location record; to the others the guest has no disks. All calls are repeatable.
 */
#pragma once

#include "base/core/lock.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/model/location.h"

/* The record, which the caller owns; an empty object if there is none. Fails if the pool is unavailable. */
json_t *rf_owner_load(const char *pool, const char *guest, rf_error **err);

/* The same, but fails unless it lists images. */
json_t *rf_owner_load_complete(const char *pool, const char *guest, rf_error **err);

/* The pool whose record binds this node, because it has published or attached the guest; or NULL. Free it. */
char *rf_owner_binding(const char *guest);

/* 1 if this node is the owner and has the disks attached, 0 if not. */
int rf_owner_is_self(const char *guest, rf_error **err);

/* Fails if another node has taken the guest over, or if that cannot be ruled out. */
int rf_owner_check(const char *guest, rf_error **err);

/* The same for a node without a binding, before it creates disks: fails if the record lists disks of another member.
 * A pool that is unavailable or not shared has no record. */
int rf_owner_refuse_other(const char *pool, const char *guest, rf_error **err);

/* Whether the pool is shared, and its record names another node or cannot be read. */
bool rf_owner_may_be_other(const char *pool, const char *guest);

/* The record for the guest's present disks, which the caller owns; NULL unless all of them are in `pool`. */
json_t *rf_owner_describe(const struct rf_node_guest *guest, const char *pool);

/* Stores that record. From then on, another node can take the guest over. */
int rf_owner_publish(const char *pool, const char *guest, const json_t *record, rf_error **err);

/* Call it before the disks are replaced, moved or deleted. Does nothing for a guest that is not shared. */
int rf_owner_withdraw(const char *guest, rf_error **err);

/* Waits until the disks can be seized. Changes nothing. */
int rf_owner_await_free(const char *pool, const char *guest, rf_error **err);

/* Hold it around the next two calls and the decision to make them. */
int rf_owner_lock(const char *guest, struct rf_lock *ret_lock, rf_error **err);

/* Gives this node the disks that the record lists. */
int rf_owner_attach(const char *pool, const char *guest, enum rf_attach mode, rf_error **err);

/* Ends the guest's QEMU, undefines it and forgets its disks, which stay in the pool. */
int rf_owner_release(rf_libvirt *libvirt, const char *guest, rf_error **err);

/* {"guest": NAME}: detaches the disks of a guest that does not run here, if the record names another node. */
#define RF_YIELD_VERB "pool-yield"
int rf_verb_pool_yield(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
