/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Delivers the node's problems to its channels, and remembers what each has received. `root` is "" on a node. */
#pragma once

#include "base/core/paths.h"
#include "profiles/schema/profile.h"

#include <time.h>

#define RF_ALERT_TEST_SECONDS (7 * 24 * 3600)

/* RF_REC_ALERTS is
 * {"problems": {KEY: MESSAGE}, "delayed": {KEY: SINCE}, "reported": RECORD, "heartbeat": ERROR,
 *  "channels": {NAME: {"alerts": RECORD, "error", "failed_at", "tested"}}} */

/* The stored state, or an empty one. The caller owns it. */
json_t *rf_notify_load(const char *root);

/* Writes the state if it has changed. */
int rf_notify_save(const char *root, const json_t *state, rf_error **err);

/* Sends each channel what is due, or a test after RF_ALERT_TEST_SECONDS without a message, and updates `state`.
 * A channel that has failed is tried again after 15 minutes. A kill before rf_notify_save repeats the message. */
void rf_notify(const char *root, const rf_profile *profile, json_t *state, const json_t *problems, time_t now);

/* Records the result of a delivery outside rf_notify; NULL is success. */
void rf_notify_result(json_t *state, const char *channel, const rf_error *error, time_t now);

/* Sends a test message and records the result. */
int rf_notify_test(const char *root, const rf_profile *profile, json_t *state, const char *channel, time_t now,
                   rf_error **err);

/* Calls the profile's heartbeat URL, if it has one, and records the result. */
int rf_notify_heartbeat(const rf_profile *profile, json_t *state, rf_error **err);

/* If the profile has a heartbeat URL, sets "heartbeat" in `status`: null, or why the last call failed. */
void rf_notify_heartbeat_status(json_t *status, const rf_profile *profile, const json_t *state);

/* {NAME: null, or why the channel does not work} for the profile's channels. The caller owns it. */
json_t *rf_notify_channels(const char *root, const rf_profile *profile, const json_t *state);
