/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What `richtfest mail` does. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"

/* Stores the password, in a cluster through its leader. The guests get it from the next `apply`. */
int rf_mail_set_password(const rf_node_model *model, rf_runner *runner, const char *password, rf_error **err);

/* Has the guest's application send a test message. The guest may run on another node. */
int rf_mail_test(const struct rf_node_guest *guest, const char *recipient, rf_error **err);
