/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Live migration to another cluster member: control over SSH, memory and disk over the mesh.
 *
 * The guest arrives paused and transient. If the target's last reply is lost, libvirt resumes the source although the
 * target has the guest too, so the caller resumes the target only after the source is known to be off.
 */
#pragma once

#include "base/run/step.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/disks.h"

struct rf_migration {
    rf_libvirt *source, *target;
    const char *name;
    const char *address;     /* the target's mesh address */
    const char *xml;         /* the domain on the target, if its disks have other paths there; or NULL */
    size_t copied_disks;     /* how many go into existing images of the same size; 0: the disks are shared */
    uint64_t bandwidth;      /* bytes per second; 0: unlimited */
    bool (*cancelled)(void); /* optional; polled while the migration runs */
};

/* Fails unless the guest has exactly `disks`, and depends on nothing else of this node. If `live`, its running
 * configuration counts too. `capacities` (optional) is an array that gets each disk's virtual size. */
int rf_migration_check_disks(rf_libvirt *libvirt, const char *name, const struct rf_guest_disks *disks, bool live,
                             json_t *capacities, rf_error **err);

/* Checks only the devices of the definition, and allows the medium `iso`. */
int rf_migration_check_drives(rf_libvirt *libvirt, const char *name, const struct rf_guest_disks *disks,
                              const char *iso, rf_error **err);

enum rf_migration_pace {
    RF_MIGRATION_STEADY,
    RF_MIGRATION_RELAXED, /* permit a longer pause at the end */
    RF_MIGRATION_TOO_BUSY,
};

/* What to do `seconds` into the memory phase, having sent `sent` bytes of a guest with `memory` bytes. Pure. */
enum rf_migration_pace rf_migration_pace(uint64_t sent, uint64_t memory, double seconds);

/* Fails unless the guest network and the image pool are active. */
int rf_migration_check_target(rf_libvirt *libvirt, rf_error **err);

/* Blocks and reports progress. The guest must have no snapshot metadata. On success the source's QEMU has exited and
 * the caller resumes and defines the guest on the target. After a failure the guest has not run on the target, but a
 * paused copy may remain there: call rf_migration_abort, then look at both sides. *ret_too_busy: it was aborted
 * because the memory phase did not converge. */
int rf_migration_run(struct rf_step_env *env, const struct rf_migration *migration, bool *ret_too_busy, rf_error **err);

/* Ends an outgoing migration, also that of a killed process, and resumes the guest if it is still here. */
int rf_migration_abort(rf_libvirt *libvirt, const char *name, rf_error **err);
