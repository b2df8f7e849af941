/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Monitors the renewal of ACME certificates: Let's Encrypt sends no expiry mail. */
#pragma once

#include "postinstall/model/node.h"

#include <time.h>

/* A warning if the guest's ACME certificate has expired at `now` or its renewal is overdue, else NULL. The caller frees
 * it. */
char *rf_renewal_warning(const struct rf_node_guest *guest, time_t now);

/* Warnings that appeared, changed or cleared since rf_renewal_reported(): an array of {guest, over, message}. Writes
 * nothing. The caller owns it. */
json_t *rf_renewal_changes(const rf_node_model *model, time_t now);

/* Records `changes` as reported. If that fails, they are reported again. */
void rf_renewal_reported(const rf_node_model *model, const json_t *changes);
