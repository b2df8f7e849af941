/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What `apply` does on a cluster node before it plans, and after it has finished. */
#pragma once

#include "installer/engine/site.h"
#include "installer/run/session.h"

/* For a profile given on a member: the same with the shared sections that it omits taken from the cluster.
 * *ret_profile (owned by the caller) stays NULL if it omits none, or if this node is no member. */
int rf_cluster_complete_profile(const rf_profile *given, rf_profile **ret_profile, rf_error **err);

/* Joins or synchronizes, then founds the cluster or publishes the profile. `given` is the stored profile unless
 * options->keep is set. *ret_profile (owned by the caller) replaces it if not NULL. Unreachable peers are an error only
 * if there is something to publish. Does nothing on a standalone node. The caller holds the node lock. */
int rf_cluster_before_apply(struct rf_session *session, const rf_profile *given, const struct rf_site_options *options,
                            rf_profile **ret_profile, rf_error **err);

/* Has the sync service share the records that the run has written. */
void rf_cluster_after_apply(struct rf_session *session);

/* Only publishes and stores a complete profile. Does nothing on a standalone node. The caller holds the node lock. */
int rf_cluster_publish_profile(struct rf_session *session, const rf_profile *profile, rf_error **err);
