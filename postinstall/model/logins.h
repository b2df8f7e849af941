/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Passwords for the customer's own services. They are part of the node's identity, and cluster members share them. */
#pragma once

#include "postinstall/model/node.h"

/* Below RF_STATE_DIR */
#define RF_MAIL_LOGIN "ca/mail.json"
#define RF_DIRECTORY_LOGINS "ca/directory-*.json"
#define RF_POOL_LOGINS "ca/pool-*.json"
#define RF_OWN_POOL_LOGINS "ca/pool-*.local" /* of pools that are not shared; they stay on their node */

/* Whether `file` is one that members share. */
bool rf_is_login_file(const char *file);

/* The stored password if the rest of the file equals `account`, so that a changed profile cannot send it to another
 * server. Otherwise NULL. The caller frees it. */
char *rf_login_password(const rf_node_model *model, const char *file, const json_t *account);

/* `login` is the account with "password". */
int rf_login_store(const char *root, const char *file, const json_t *login, rf_error **err);
