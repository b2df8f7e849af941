/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Recognizes the domains, processes and snapshots that Richtfest has made. */
#pragma once

#include "postinstall/libvirt/libvirt.h"

#include <sys/types.h>

#define RF_DOMAIN_NAMESPACE "urn:richtfest:guest:1"
#define RF_SNAPSHOT_PREFIX "richtfest-" /* of automatic snapshots */
#define RF_SNAPSHOT_UNDO "rollback"     /* ends the name of one that undoes a rollback */

/* An attribute of Richtfest's metadata in the running or the stored definition, which the caller frees; or NULL. */
char *rf_domain_marked(virDomainPtr domain, unsigned where, const char *attribute);

/* The digest in the domain's metadata, the caller frees it; NULL where there is none. */
char *rf_domain_digest_of(virDomainPtr domain);

/* Is this domain one that this program made? */
bool rf_domain_ours(virDomainPtr domain);

/* The process id of the guest's QEMU, or 0. Works while libvirt is down or busy. */
pid_t rf_domain_process(const char *name);

/* Whether the snapshot was taken automatically before a change of this kind. Pure. */
bool rf_snapshot_is_before(const char *name, const char *what);

/* Whether it may be discarded without asking: it is automatic, and does not undo a rollback. Pure. */
bool rf_snapshot_is_expendable(const char *name);
