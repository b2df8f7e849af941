/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The password for the profile's `mail`. It is part of the node's identity, and a cluster's leader shares it. */
#pragma once

#include "postinstall/model/logins.h"

/* NULL unless one was stored for this host and user: no other server may get it. Free it with rf_free_secret. */
char *rf_mail_password(const rf_node_model *model);

/* The account of that login. The caller owns it. */
json_t *rf_mail_account(const rf_profile *profile);

/* Whether the profile has `mail`, and the guest's recipe uses it. */
bool rf_guest_sends_mail(const struct rf_node_guest *guest);

/* Whether such a guest waits for `richtfest mail login`. It gets no mail settings until then. */
bool rf_mail_awaits_login(const struct rf_node_guest *guest);
