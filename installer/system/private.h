/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The folders of a node with encrypted disks that lie behind that encryption (base/core/private.h says why). Those of the node's state are links: that subvolume is
 * the same for every root, and a link that leads nowhere can't be taken for an empty folder. Those of a root, which libvirt and Caddy want as folders,
 * are mounts in its fstab.
 */
#pragma once

#include "base/run/step.h"
#include "raid/disk/layout.h"

/* Before a root's fstab gets rf_private_mounts: as long as a folder is not on the volume, which is mounted in `state`, nothing can be mounted or made in its place. Nor is an
 * empty one there, where `state` or `root` still has its files. */
int rf_private_reserve(const char *state, const char *root, rf_error **err);

/* Makes the folders on the volume, which is mounted in `state`, and the links that lead there. What `state` and `root` have in their places moves there: the
 * installation of an earlier version was cut off, or a node that was in use has lost the marks of its disks. `root` is the one that this node boots, and its fstab has
 * rf_private_mounts already. Repeatable after a kill at any point, also where the node was started in between: what was in use last stays. RF_BAD_MACHINE
 * where that can't be told; nothing is changed then. */
int rf_private_furnish(struct rf_step_env *env, const struct rf_layout_encryption *encryption, const char *state,
                       const char *root, rf_error **err);

/* Has it come to its end there? */
bool rf_private_furnished(const char *state, const char *root);

/* The lines of fstab(5) for the volume on `device` and for the folders of a root. The caller frees them. Pure. */
char *rf_private_mounts(const char *device);

/* Is it one of a root's folders that those lines mount? Pure. */
bool rf_private_mounts_at(const char *path);

/* Where nothing is mounted although those lines are for it: then no guest may start, or it gets a new TPM. NULL: all is there, or this is no such node. `root` is ""
 * on a real one. */
const char *rf_private_missing(const char *root);

/* Options for the guests' volume, each behind a comma: it is not mounted without those folders, or a guest would start with a new TPM. The caller frees
 * them. Pure. */
char *rf_private_needed(void);
