/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Moving a guest's disks to another pool, as far as libvirt is concerned. */
#pragma once

#include "base/run/step.h"
#include "postinstall/libvirt/libvirt.h"

#include <jansson.h>

/* Makes a definition (postinstall/libvirt/definition.h) and its snapshots name the guest's images in `pools`, an array
 * with a name for each disk. Disks beyond it are in the main pool. `volumes` says for each disk whether its pool
 * supplies devices; NULL: as on this node. Returns whether anything has changed. */
bool rf_definition_relocate(json_t *definition, const char *name, const json_t *pools, const json_t *volumes);

/* The XML of a running domain for a migration to those pools. The caller frees it. */
char *rf_domain_relocated_xml(rf_libvirt *libvirt, const char *name, const json_t *pools, const json_t *volumes,
                              rf_error **err);

struct rf_mirror {
    rf_libvirt *libvirt;
    const char *name;
    const char *from, *to;   /* images; before the start, `to` is absent or a blank volume */
    uint64_t bandwidth;      /* bytes per second; 0: unlimited */
    bool (*cancelled)(void); /* optional */
};

/* Copies a running guest's disk, without its snapshots, and returns once every write goes to both images. After any
 * outcome, the caller pivots or aborts. */
int rf_mirror_run(struct rf_step_env *env, const struct rf_mirror *mirror, rf_error **err);

/* Pauses the guest, and makes it and its definition use `to`. The caller resumes it. */
int rf_mirror_pivot(const struct rf_mirror *mirror, rf_error **err);

/* Ends the copy, also that of a killed process. Returns 1 if the guest uses `to` afterwards, and 0 if it does not. */
int rf_mirror_end(const struct rf_mirror *mirror, rf_error **err);

/* Deletes all snapshots of the guest from libvirt, and from the images that still have them. */
int rf_domain_drop_snapshots(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Sets whether libvirt starts the guest at boot. */
int rf_domain_set_autostart(rf_libvirt *libvirt, const char *name, bool autostart, rf_error **err);
