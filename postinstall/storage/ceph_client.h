/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Ceph's tools, run as a pool's client. `pool` is its record. The caller frees every result. */
#pragma once

#include "postinstall/storage/kind.h"

#define RF_CEPH_CONF "/etc/ceph/ceph.conf" /* of the Ceph that the nodes run */
#define RF_CEPH_RUN "/run/richtfest-ceph"  /* its keys, and its daemons' directories; absent until it is configured */

enum { RF_CEPH_MONITOR_PORT = 3300, RF_CEPH_LAST_PORT = 7000, RF_CEPH_UID = 64045 /* fixed in Debian */ };

/* Whether the nodes run this pool's Ceph. */
bool rf_ceph_is_own(const json_t *pool);

/* The pool's "conf" or "keyring". */
char *rf_ceph_file(const json_t *pool, const char *suffix);

/* Runs rbd or rados on the pool. `input` may be NULL. */
int rf_ceph_change(const json_t *pool, const char *const *words, const char *input, rf_error **err);

/* The same for a command that only reads. Returns "" if its object does not exist. */
char *rf_ceph_read(const json_t *pool, const char *const *words, rf_error **err);

/* The JSON output of any tool, which is not told the pool. */
json_t *rf_ceph_query(const json_t *pool, const char *const *words, rf_error **err);

/* Makes the OSDs reject that client for good. */
int rf_ceph_blocklist(const json_t *pool, const char *address, rf_error **err);

/* What is wrong in the output of `ceph osd pool get POOL all` on the nodes' Ceph, or NULL. Pure. */
const char *rf_ceph_too_few_copies(const json_t *settings);
