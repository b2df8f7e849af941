/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The CDs from which an administrator installs a guest of the recipe `custom`. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"

struct rf_install_media {
    const char *iso;
    const char *drivers; /* a second ISO; or NULL */
    const char *answers; /* a file or directory for rf_answer_cd_write; or NULL */
};

/* Copies the ISOs into the pool and inserts them. A guest without a system gets an empty disk. Drivers and answers need
 * a guest that is off, and answers need blank disks. For any of these three, the caller holds the node's lock and the
 * guest's claim. *ret_password is as for rf_answer_cd_write. */
int rf_guest_insert_media(rf_runner *runner, const struct rf_node_guest *guest, const struct rf_install_media *media,
                          char **ret_password, rf_error **err);

/* Ejects them all, and removes the copies. Succeeds if there is none. */
int rf_guest_eject_media(const struct rf_node_guest *guest, rf_error **err);
