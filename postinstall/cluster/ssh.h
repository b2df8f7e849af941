/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The cluster's own SSH server and client settings. The admins' server on port 22 is not involved. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/cluster.h"

#define RF_CLUSTER_SSH_UNIT "richtfest-cluster-ssh.service"

struct rf_ssh_target {
    const char *name;     /* for messages */
    const char *endpoint; /* host name or address */
    const char *host_key; /* the only one that is accepted */
    const char *identity; /* path of the private key */
};

/* Runs `verb` on the target, like rf_run_status; `command` supplies everything but argv. */
int rf_cluster_ssh(rf_runner *runner, const struct rf_ssh_target *target, const char *verb, struct rf_command command,
                   struct rf_result *result, rf_error **err);

/* Whether sshd_config, ssh_config and authorized_keys match the bundle, and making them match. */
bool rf_cluster_ssh_written(const char *root, const json_t *bundle);
int rf_cluster_ssh_write(const char *root, const json_t *bundle, rf_error **err);
