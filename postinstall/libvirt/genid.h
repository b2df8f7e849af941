/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The VM generation ID, which tells a guest that its disk went back in time. A Windows domain controller then resets
 * its invocation ID and RID pool, and Linux reseeds its random numbers. It derives from rf_guest_born.
 */
#pragma once

#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/node.h"

/* Sets the <genid> of a <domain> element. Does nothing for a guest without a disk. */
void rf_genid_set(xmlNode *domain, const struct rf_node_guest *guest);

/* Whether the domain's next start has the guest's present ID. */
bool rf_genid_current(virDomainPtr domain, const struct rf_node_guest *guest);

/* Puts the present ID into the domain's definition, which a rollback has replaced. Repeatable. */
int rf_genid_renew(virDomainPtr domain, const struct rf_node_guest *guest, rf_error **err);
