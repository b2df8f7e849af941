/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Copies a share of an old server into a file server's drive. The guest does the work, through its `import` hook. */
#pragma once

#include "postinstall/model/node.h"

/* The names in //SERVER/SHARE[/FOLDER…], which may have backslashes or "smb:"; NULL and RF_USAGE for other text. */
json_t *rf_import_source(const char *text, rf_error **err);

/* The same for DRIVE[/FOLDER…]. */
json_t *rf_import_target(const char *text, rf_error **err);

/* The file server of that name; or with NULL the only one, or else the only one that has `drive`, which may be NULL. */
const struct rf_node_guest *rf_import_server(const rf_node_model *model, const char *name, const char *drive,
                                             rf_error **err);

/* Fails if the firewall would keep the guest from `host`. */
int rf_import_check_route(const struct rf_node_guest *guest, const char *host, rf_error **err);

/* One request to the hook; see docs/reference/recipe.md. Takes over `request`. The caller owns the reply. */
json_t *rf_import_call(const struct rf_node_guest *guest, json_t *request, rf_error **err);

/* Waits until the import of `status`, a reply that is taken over, has ended, and returns its last status. Calls
 * `progress` with each earlier one. Updates the guest's warning. */
json_t *rf_import_wait(const struct rf_node_guest *guest, json_t *status, void (*progress)(const json_t *),
                       rf_error **err);

/* Fails with RF_BAD_MACHINE if a guest of this node says that it runs an import. */
int rf_import_check_idle(const rf_node_model *model, rf_error **err);

/* Updates the guest's warning now, if it runs on this node. */
void rf_import_refresh_warning(const struct rf_node_guest *guest);
