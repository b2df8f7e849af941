/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Where an admin's password comes from. The record is shared by all boot environments, unlike /etc/shadow, and holds
 * only digests of salted hashes. */
#pragma once

#include "postinstall/model/node.h"

enum rf_password_origin {
    RF_PASSWORD_NONE,
    RF_PASSWORD_GENERATED, /* or unknown: releases up to 0.2.0 kept no record */
    RF_PASSWORD_CHOSEN,
    RF_PASSWORD_RETIRED, /* it was replaced by a generated one, and a rollback has brought it back */
};

/* A password that `passwd --lock` has disabled counts as set. */
enum rf_password_origin rf_password_origin(const struct rf_node_admin *admin);

/* Records the account's present password as the generated one, and retires the one that was. Calling it before a change
 * too retires the password that is replaced. */
int rf_password_record(const struct rf_node_admin *admin, rf_error **err);
