/* SPDX-License-Identifier: GPL-3.0-or-later */
/* This node's active volumes on a shared LUN. These calls also work for a volume that another node has deleted. */
#pragma once

#include "postinstall/storage/kind.h"

/* A volume's tags, followed by a node's ID: the one that owns it, and each that may have it active. */
#define RF_LUN_OWNER "node."
#define RF_LUN_USER "user."

/* {VOLUME: {TAG: true}}, or with `group` only the volume group's {TAG: true}. The caller owns it. */
json_t *rf_lun_tags(const json_t *pool, bool group, rf_error **err);

/* Whether a volume's tags give this node that role. */
bool rf_lun_has_role(const json_t *pool, const json_t *tags, const char *role);

/* Whether the volume has a device here. */
bool rf_lun_is_mapped(const json_t *pool, const char *volume);

/* Removes that device, if any. Fails while it is open. */
int rf_lun_unmap(const json_t *pool, const char *volume, rf_error **err);

/* Holds back all I/O to the volumes. */
int rf_lun_suspend(const json_t *pool, rf_error **err);

/* Lets it continue, except that it fails from now on for the volumes that another node has seized. */
int rf_lun_resume(const json_t *pool, rf_error **err);

/* `usage` of kind.h. The pool is degraded if an active volume was deleted, which LVM allows on any other node. */
int rf_lun_usage(const json_t *pool, struct rf_pool_usage *ret_usage, rf_error **err);
