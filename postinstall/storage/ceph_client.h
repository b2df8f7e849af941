/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Ceph's tools, run as a pool's client. `pool` is its record. The caller frees every result. */
#pragma once

#include "postinstall/storage/kind.h"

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
