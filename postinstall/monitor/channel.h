/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Where alerts go: the profile's e-mail settings and webhooks, each with a secret that is stored on the node. */
#pragma once

#include "base/core/paths.h"
#include "postinstall/cluster/alert_secrets.h"
#include "profiles/schema/profile.h"

/* The name of the profile's nth channel, borrowed; NULL after the last. */
const char *rf_channel_name(const rf_profile *profile, size_t index);

/* Stores the SMTP password or a webhook's URL. RF_USAGE if the channel is unknown or the secret is malformed. */
int rf_channel_login(const char *root, const rf_profile *profile, const char *name, const char *secret, rf_error **err);

/* Fails if the channel needs a secret and has none. */
int rf_channel_ready(const char *root, const rf_profile *profile, const char *name, rf_error **err);

/* One attempt. `subject` is ASCII. RF_BAD_PROFILE: repeating this message is pointless. No error holds a secret. */
int rf_channel_send(const char *root, const rf_profile *profile, const char *name, const char *subject,
                    const char *body, rf_error **err);
