/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Calls between nodes: one JSON request and reply over SSH with pinned keys, independent of the mesh. */
#pragma once

#include "postinstall/cluster/ssh.h"

/* `ssh -F RF_CLUSTER_SSH_CONFIG NODE-ID VERB [WORD...]` reaches a member. */
#define RF_CLUSTER_SSH_CONFIG RF_STATE_CLUSTER "/ssh_config"

struct rf_rpc_call {
    const char *verb;
    const json_t *args; /* an object, or NULL; travels on standard input, so it may hold secrets */
    unsigned seconds;   /* 0: RF_COMMAND_SECONDS */
};

/* Calls one member, which may be this node. *ret_result (optional) is never NULL on success; the caller owns it.
 * A remote error keeps its code and text. After a lost connection the verb may or may not have run. */
int rf_rpc(const rf_cluster *cluster, rf_runner *runner, const struct rf_cluster_member *member,
           const struct rf_rpc_call *call, json_t **ret_result, rf_error **err);

/* Calls all other members in parallel. Returns {ID: {"result": ...} or {"error": TEXT}}; the caller owns it. */
json_t *rf_rpc_all(const rf_cluster *cluster, rf_runner *runner, const struct rf_rpc_call *call);

/* The same, but only for the members that answered in `earlier`; the others keep their error. */
json_t *rf_rpc_reachable(const rf_cluster *cluster, rf_runner *runner, const json_t *earlier,
                         const struct rf_rpc_call *call);

/* A member's result in such an object, borrowed; NULL if it failed. */
json_t *rf_rpc_result(const json_t *answers, const char *id);

/* Whether an entry of such an object says that the member is running but does not accept this node's key. */
bool rf_rpc_key_refused(const json_t *answer);

/* Fails if any entry of `answers` says so. */
int rf_rpc_require_accepted(const json_t *answers, rf_error **err);

/* Like rf_rpc, for a node that is not a member yet. */
int rf_rpc_to(rf_runner *runner, const struct rf_ssh_target *target, const struct rf_rpc_call *call,
              json_t **ret_result, rf_error **err);

struct rf_rpc_request {
    const rf_cluster *cluster;
    rf_runner *runner;
    const struct rf_cluster_member *caller; /* authenticated by its key; NULL for a ticket holder */
    const char *ticket;                     /* the id of the ticket that authenticated the caller, or NULL */
    const json_t *args;                     /* an object; NULL for a stream verb */
    const char *words;                      /* the command line after the verb; "" if none */
};

/* A verb has one of the two functions. They run as root, without the node lock. */
struct rf_rpc_verb {
    const char *name;
    /* May leave *ret_result NULL. Anything it prints goes to standard error. */
    int (*handle)(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
    /* Owns standard input and output, and may exec: for disk copies and tunnels. */
    int (*stream)(const struct rf_rpc_request *request, rf_error **err);
};

/* Serves one call on standard input and output. `verbs` ends with a NULL name; `command` is the client's command
 * line. A handler's failure is sent to the client; only stream and transport failures return -1. */
int rf_rpc_serve(const struct rf_rpc_verb *verbs, const char *command, struct rf_rpc_request *request, rf_error **err);
