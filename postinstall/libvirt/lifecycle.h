/* SPDX-License-Identifier: GPL-3.0-or-later */
/* State and power control of a domain by name, on this node or on another cluster member. */
#pragma once

#include "postinstall/libvirt/libvirt.h"

#include <stdint.h>

struct rf_domain_status {
    bool defined;   /* has a persistent definition */
    bool active;    /* has a QEMU process */
    bool running;   /* executes instructions */
    bool migrating; /* paused by a migration that has not completed */
    bool received;  /* paused on request, as after an incoming migration that completed */
    bool migrated;  /* off because a migration completed */
};

/* libvirt on the member `node`, over the cluster's SSH service. Connects on first use; the caller frees it. */
rf_libvirt *rf_libvirt_peer(const char *node);

/* Whether it is suspended to disk (`virsh managedsave`). */
bool rf_domain_suspended(rf_libvirt *libvirt, const char *name);

/* The caller frees the domain. NULL and *err if it does not exist. */
virDomainPtr rf_domain_require(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Whether libvirt knows the name, even for a domain that is neither defined nor active. */
bool rf_domain_listed(rf_libvirt *libvirt, const char *name);

/* All fields are false for a domain that does not exist. */
int rf_domain_status(rf_libvirt *libvirt, const char *name, struct rf_domain_status *ret_status, rf_error **err);

/* Whether its disks can be queried at once: not while it is paused for a migration, or its pool's server hangs. */
bool rf_domain_answers(virDomainPtr domain);

/* Whether QEMU has paused it after a failed write. */
bool rf_domain_paused_by_disk(rf_libvirt *libvirt, const char *name);

/* The domain's memory in bytes: now (`live`) or at its next start. */
int rf_domain_memory(rf_libvirt *libvirt, const char *name, bool live, uint64_t *ret_bytes, rf_error **err);

/* Resumes a paused domain; succeeds if it is running already. */
int rf_domain_resume(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Presses the power button and returns; succeeds if the domain is off. */
int rf_domain_request_shutdown(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Kills the domain's QEMU; succeeds if there is none. */
int rf_domain_kill(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Boots a defined domain; succeeds if it is running already. */
int rf_domain_boot(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Makes libvirt report a newly defined domain as switched off, which unattended runs leave off. The guest executes
 * nothing. */
int rf_domain_mark_off(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Whether the guest's QEMU runs, but its processors are stopped. */
bool rf_domain_paused(rf_libvirt *libvirt, const char *name);

/* Stops a domain's processors and flushes its disks; succeeds if it does not run. */
int rf_domain_pause(rf_libvirt *libvirt, const char *name, rf_error **err);

/* Starts the QEMU of a defined domain, which executes nothing until it is resumed. */
int rf_domain_boot_paused(rf_libvirt *libvirt, const char *name, rf_error **err);
