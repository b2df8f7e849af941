/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The SMTP password and the webhooks' URLs among the members that follow the cluster's `monitoring` section. The
 * bundle has them as secrets.alerts.CHANNEL = {"secret", "login"}; "login" identifies the `alerts login` that set it.
 */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/cluster.h"

/* Outside the encrypted volume, so that a node can report that its disks are locked. */
#define RF_ALERT_SECRETS RF_STATE_DIR "/alerts"
/* After a secret's file name: the server and user that it is for. Storing the secret removes this file. */
#define RF_ALERT_ACCOUNT ".account"

/* Stores the bundle's secrets that this node lacks, and those of each new login. Repeatable. */
int rf_alert_secrets_install(const char *root, const json_t *bundle, rf_error **err);

/* The patch of secrets.alerts for those that this node has and the bundle lacks. The caller owns it. */
json_t *rf_alert_secrets_offered(const char *root, const rf_profile *profile, const json_t *bundle);
