/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Delivers the node's problems to its channels, and remembers what each has received. `root` is "" on a node. */
#pragma once

#include "base/core/paths.h"
#include "profiles/schema/profile.h"

#include <time.h>

/* {"problems": {KEY: MESSAGE}, "reported": RECORD, "channels": {NAME: {"alerts": RECORD, "error", "failed_at"}}} */
#define RF_ALERTS_FILE RF_STATE_DIR "/alerts.json"

/* The stored state, or an empty one. The caller owns it. */
json_t *rf_notify_load(const char *root);

/* Writes the state if it has changed. */
int rf_notify_save(const char *root, const json_t *state, rf_error **err);

/* Sends each channel what is due and updates `state`. A channel that has failed is tried again after 15 minutes. A kill
 * before rf_notify_save repeats the message. */
void rf_notify(const char *root, const rf_profile *profile, json_t *state, const json_t *problems, time_t now);

/* Records the result of a delivery outside rf_notify; NULL is success. */
void rf_notify_result(json_t *state, const char *channel, const rf_error *error, time_t now);

/* {NAME: null, or why the channel does not work} for the profile's channels. The caller owns it. */
json_t *rf_notify_channels(const char *root, const rf_profile *profile, const json_t *state);
