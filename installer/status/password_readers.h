/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which keys can decrypt the admins' generated passwords. Such a password opens Cockpit and sudo without any key. */
#pragma once

#include "postinstall/model/node.h"

/* [{"prefix": the start of a key's fingerprint, "where"}] for the passwords that may still be the generated ones. The
 * prefix is empty if the recipients are unknown. The caller owns the array. */
json_t *rf_password_readers(const rf_node_model *model);
