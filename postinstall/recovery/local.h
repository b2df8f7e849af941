/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The candidates (candidate.h) in this node's pools. The caller owns every result. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"
#include "postinstall/recovery/candidate.h"

/* Whether all of the guest's disks are on this node and, unless `lineage` is NULL, of that lineage. Only then do they
 * have everything that a copy or backup of it has. Those of a replicated guest must also be intact. */
bool rf_guest_has_disks_of(rf_runner *runner, const struct rf_node_guest *guest, const char *lineage);

/* The disks that the guest has here, or in a shared pool; NULL if it has none. With a `runner`, they are checked. */
json_t *rf_data_present(const struct rf_node_guest *guest, rf_runner *runner);

/* Its surviving disks, as an array. Without `shared`, the shared pools are left out. */
json_t *rf_data_surviving(const struct rf_node_guest *guest, bool shared);

/* Its kept sets among `times` (see rf_kept_times), as an array. Unless they are `local`, no file is read. */
json_t *rf_data_kept(const struct rf_node_guest *guest, json_t *times, bool local);

/* Both for this node. With a `runner`, the images are checked. */
json_t *rf_data_sets(const struct rf_node_guest *guest, rf_runner *runner, bool shared);
