/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Domains. The controller of an existing one is modelled like a guest, so that members need not know the difference.
 * It has only `existing`, a name, `address`, `fqdn`, `zone`, `settings` and an empty recipe, and is never planned. */
#pragma once

#include "postinstall/model/node.h"

/* Fills and frees the model's `directories`. */
void rf_directories_add(rf_node_model *model);
void rf_directories_free(rf_node_model *model);

/* The entry of `directories` with that name, or NULL. */
const struct rf_node_guest *rf_directory_named(const rf_node_model *model, const char *name);

/* The guest's domain controller if that is a guest too; or NULL. */
const struct rf_node_guest *rf_own_controller(const struct rf_node_guest *guest);

/* The controller of the domain that the guest serves or belongs to; or NULL. */
const struct rf_node_guest *rf_controller_of(const struct rf_node_guest *guest);

/* The domain's DN, and that of the OU with the members' accounts. The caller frees them. */
char *rf_domain_base_dn(const struct rf_node_guest *controller);
char *rf_domain_unit_dn(const struct rf_node_guest *controller);

/* "ADDRESS, ADDRESS" of its members, which the caller frees; NULL if it has none. */
char *rf_domain_member_addresses(const struct rf_node_guest *controller);

/* The public hostname of its password portal, or NULL. */
const char *rf_domain_portal(const struct rf_node_guest *controller);

/* The CA of an existing domain as PEM. The caller frees it. */
char *rf_directory_ca(const struct rf_directory *directory);
