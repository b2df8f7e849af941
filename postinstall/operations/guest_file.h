/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What people do with a guest as a whole: take it out, bring it in, enlarge its disk, delete it. For commands, not for
 * the plan. The caller of a function that reads or changes the disks holds the claim of that operation. */
#pragma once

#include "base/run/step.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/model/node.h"

/* The domain of a guest of this program, in the profile or kept from an earlier one; virDomainFree it. NULL and *err where there is none, or
 * where it is somebody else's. */
virDomainPtr rf_guest_domain(const rf_node_model *model, const char *name, rf_error **err);

/* Fails unless this guest or trial copy runs here. *ret_screen, which the caller frees, is the path of its VNC socket, or
 * NULL if it has no screen. */
int rf_guest_consoles(const rf_node_model *model, const char *name, char **ret_screen, rf_error **err);

/* Every guest of this program, in the order of the profile, then those that are kept by name: array of {"name",
 * "recipe", "state", "cores", "memory", "disk", "address", "lan" ("office 192.168.20.5/24"), "tuning", "snapshots",
 * "autostart", "in_profile", "restart_needed", "data_disks" (their sizes), "pools" (rf_disk_pools), "screen"};
 * what a guest does not have is left out.
 * NULL and *err where libvirt can't be asked. The caller owns it. */
json_t *rf_guest_list(const rf_node_model *model, rf_error **err);

/* rf_domain_disks of that domain, and its XML for the next start. The caller owns them; NULL after a failure. */
json_t *rf_guest_defined_disks(const rf_node_model *model, const char *name, rf_error **err);
char *rf_guest_definition(const rf_node_model *model, const char *name);

/* Fails unless the guest may belong here, and the pool is mounted. */
int rf_guest_may_get_disk(const struct rf_node_guest *guest, rf_error **err);

/* Fails unless the guest's disk may be replaced: the guest belongs here and is shut down, or it is highly
 * available and has no usable replica (postinstall/ha/release.h). */
int rf_guest_may_replace_disk(const struct rf_node_guest *guest, rf_error **err);

/* Checks that again, then undefines the guest and renames its disks, as an import does. *ret_kept is the new paths,
 * separated by commas, which the caller frees; it stays NULL if there is no disk. A highly available guest is an
 * ordinary one afterwards, which the model does not show: its new disks are image files. Disks that the array
 * `adopted` (see postinstall/operations/adopt.h) names stay; it may be NULL. */
int rf_guest_put_disk_away(const struct rf_node_guest *guest, const json_t *adopted, char **ret_kept, rf_error **err);

/* Disks that such imports have kept, a path a line; NULL: none. The caller frees it. */
char *rf_guest_kept_disks(const rf_node_model *model, const char *name);

/* Enlarges its disk, also while it runs; smaller than it is, is refused. A running guest is asked by its agent to take the space; one that does not
 * (shut down, no agent, a system of others) has a larger disk all the same, and *ret_words says who takes the space then. The caller frees it; NULL: it
 * has taken the space. Blocks for as long as the guest takes, some minutes at most. Repeatable. */
int rf_guest_resize(rf_runner *runner, const rf_node_model *model, const char *name, uint64_t bytes, char **ret_words,
                    rf_error **err);

/* Enlarges the data disk `index`, also while the guest runs. Its partitions stay as they are. */
int rf_guest_resize_data_disk(rf_runner *runner, const rf_node_model *model, const char *name, size_t index,
                              uint64_t bytes, rf_error **err);

/* Removes its disks, snapshots, secrets, and its definition last, so that it can be repeated; not what an import has
 * kept. Only of one that is shut down. A guest of the profile whose seeding has not come as far as its definition loses
 * what is there of it. */
int rf_guest_delete(const rf_node_model *model, const char *name, rf_error **err);
