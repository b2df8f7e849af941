/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The cluster ticket on the installation medium. Both functions do nothing without one, or for `root deploy`. */
#pragma once

#include "installer/deploy/deploy.h"

/* RF_BAD_PROFILE if the ticket is for another node or cluster. Only the leader judges its expiry. */
int rf_deploy_ticket_check(const rf_deploy *deploy, rf_error **err);

/* Stores the ticket in the state subvolume, for the first boot. */
int rf_deploy_ticket_store(const rf_deploy *deploy, rf_error **err);
