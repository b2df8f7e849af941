/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tells the node's libvirt hook that a start is Richtfest's own, which has checked claims and placement itself. */
#pragma once

#include "base/core/lock.h"
#include "postinstall/libvirt/libvirt.h"

/* Hold it during a call that may start the domain. If it cannot be taken, the hook decides. */
struct rf_lock rf_start_permit(virDomainPtr domain);

/* virDomainCreateWithFlags under a permit. */
int rf_domain_create(virDomainPtr domain, unsigned flags);

/* Whether a process holds the permit of this domain. Does not call libvirt. */
bool rf_start_permitted(const char *name);
