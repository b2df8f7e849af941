/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Changes of membership: issuing tickets, admitting, replacing and removing nodes. The leader decides each of them. */
#pragma once

#include "postinstall/cluster/leader.h"

struct rf_ticket_order {
    const char *node;
    unsigned seconds;
    bool replace; /* the node is a member: revoke its keys and mark its guests as lost */
    bool force;   /* without a majority: the administrator confirms that the unreachable nodes are off */
};

/* Registers a ticket, which supersedes any earlier one for that node. Free the line with rf_free_secret. */
char *rf_cluster_ticket(const rf_cluster *cluster, rf_runner *runner, const struct rf_ticket_order *order,
                        rf_error **err);

struct rf_removal {
    const char *node;
    bool abandon; /* the node is unreachable: place its guests on this node, as lost */
    bool force;   /* as above */
};

/* Removes a member and revokes its keys. If it is reachable, it deletes its copy of the shared state. */
int rf_cluster_remove(const rf_cluster *cluster, rf_runner *runner, const struct rf_removal *removal, rf_error **err);

/* Only its checks. */
int rf_cluster_may_remove(const rf_cluster *cluster, rf_runner *runner, const struct rf_removal *removal,
                          rf_error **err);

/* The edits behind the verbs below. Pure, except that admitting reads the clock. */
rf_edit rf_edit_ticket, rf_edit_admit, rf_edit_remove;

/* The verbs "ticket", "admit" and "remove" for members, and "join" for ticket holders. */
int rf_verb_ticket(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_admit(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_remove(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
int rf_verb_join(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
