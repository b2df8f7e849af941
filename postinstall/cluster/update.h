/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Changing the shared state. These functions work on any member, need no node lock and leave the
 * `cluster` snapshot unchanged: rf_cluster_load returns the new state.
 */
#pragma once

#include "postinstall/cluster/sync.h"

struct rf_cluster_update {
    const json_t *patch;  /* JSON merge patch (RFC 7396) for the bundle; null deletes a key */
    const json_t *expect; /* optional, same shape: every leaf must equal the bundle's; null means absent */
    bool minority;        /* needs only the leader: for recording a fact, never for a decision */
    const char *without;  /* optional: a member known to be off, which does not count towards the majority */
};

/* Has the leader write the next bundle. On success a majority and this node have stored it. After a failure the
 * change MAY still have been stored: undo nothing until a later update with `expect` has succeeded. */
int rf_cluster_update(const rf_cluster *cluster, rf_runner *runner, const struct rf_cluster_update *update,
                      rf_error **err);

/* Makes this node the leader; does nothing if it is. The caller guarantees that the former leader is off, fenced or
 * reachable. Needs no majority. */
int rf_cluster_lead(const rf_cluster *cluster, rf_runner *runner, rf_error **err);

/* The same for a caller that has just received `answers` from rf_cluster_sync. */
int rf_cluster_lead_after(const rf_cluster *cluster, rf_runner *runner, const json_t *answers, rf_error **err);

/* Publishes the files that this node is responsible for, if they changed: the records of the guests placed on it
 * and, on the leader, the CA, the VPN keys and Caddy's certificates. */
int rf_cluster_share(const rf_cluster *cluster, rf_runner *runner, rf_error **err);

/* 64 hex digits that are the same on every member and differ for each `purpose`. Free with rf_free_secret. */
char *rf_cluster_secret(const rf_cluster *cluster, const char *purpose, rf_error **err);

/* The verbs "version", "fetch", "store", "share" and "update". */
int rf_verb_version(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_fetch(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_store(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_share(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_update(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
