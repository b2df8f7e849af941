/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Deletes an admin from the text of a profile or shared file, and leaves its comments and layout alone. */
#pragma once

#include "profiles/yaml/node.h"

/* That entry of node.admins, or NULL. `root` may be NULL. */
const rf_node *rf_admin_entry(const rf_node *root, const char *name);

/* `text`, from which `root` was read, without that entry. NULL if deleting characters cannot achieve exactly that, as
 * with aliases or UTF-16. The caller frees it. */
char *rf_admin_delete(const char *text, const rf_node *root, const rf_node *entry);
