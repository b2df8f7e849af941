/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Replaces the repository's password and the SFTP key. The old password stays valid until the new one is exported,
 * because losing the node in between would otherwise lose every backup. */
#pragma once

#include "postinstall/backup/context.h"

#define RF_BACKUP_NEXT_SSH_KEY "ssh_key.next" /* among the keys, until the server accepts it */

/* Adds a new password to the repository and uses it from now on. Needs rf_backup_keys_writable. Repeatable. */
int rf_backup_rotate(struct rf_backup *backup, rf_error **err);

/* Whether a rotation awaits rf_backup_finish_rotation on this node. */
bool rf_backup_rotation_pending(const rf_node_model *model);

/* The file that records a pending rotation, whatever repository the profile has now; or NULL. The caller frees it. */
char *rf_backup_rotation_record(const rf_node_model *model);

/* Records that a former admin knows the stored passwords, including those that are not in use. */
int rf_backup_revoke_passwords(const rf_node_model *model, rf_error **err);

/* Whether the password in use is one of those. */
bool rf_backup_password_revoked(const rf_node_model *model);

/* Switches to the next SSH key if there is one, and fails if the server refuses it. */
int rf_backup_use_next_ssh_key(const rf_node_model *model, rf_error **err);

/* Removes the old passwords from the open repository and its copy, if a rotation is pending. It stays pending, with a
 * warning, while another repository has one of them. */
int rf_backup_finish_rotation(const struct rf_backup *backup, rf_error **err);
