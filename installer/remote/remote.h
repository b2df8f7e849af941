/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What the stages of `richtfest install` share. The stages are takeover.h (the provider's system) and remote_live.h
 * (the live system and the node's first boot).
 */
#pragma once

#include "image/medium/netboot.h"
#include "installer/remote/ssh.h"
#include "installer/run/session.h"
#include "raid/inventory/machine.h"

struct rf_remote_options {
    const char *iso, *port, *identity, *ssh_config, *network, *timeout, *ticket, *signature, *fleet;
    bool yes, dry_run, no_wait, json;
};

struct rf_remote {
    const struct rf_remote_options *options;
    const rf_profile *profile;
    const char *profile_path;
    char *user; /* or NULL */
    char *host;
    unsigned timeout; /* seconds to wait for the server after each boot or lost connection */
    rf_netboot *boot;
    char *region; /* RF_REGION_SIZE bytes: the profile as the live system reads it */
    char *state;  /* directory with the live system's SSH credentials; kept until the installation has succeeded */
    struct rf_session session;
    char *confirmed;    /* the disk steps that the user has confirmed, or NULL */
    char *host_key;     /* of the node, once it is installed; or NULL */
    bool failure_shown; /* the last of the installer's own events was the run's "failed" */
};

/* Completes a remote whose options, profile, host and timeout are set: checks the ISO, catches SIGINT and SIGTERM. */
int rf_remote_open(struct rf_remote *remote, const char *iso, rf_error **err);
void rf_remote_clear(struct rf_remote *remote);
#define rf_autoremote RF_CLEANUP(rf_remote_clear)

/* RF_FAILED once SIGINT or SIGTERM has arrived. */
int rf_remote_check_interrupt(rf_error **err);

/* Sets the host and appends the user's port and SSH configuration. */
void rf_remote_ssh(const struct rf_remote *remote, struct rf_ssh *ssh);

/* Plans for `inventory` with the live system's kernel `arguments`, prints the plan and asks, unless the same disks are
 * already confirmed. Does not ask with --yes or --dry-run. RF_BAD_MACHINE if the server does not fit or the user
 * declines. */
int rf_remote_confirm(struct rf_remote *remote, const json_t *inventory, const char *arguments, rf_error **err);

struct rf_upload {
    const char *title; /* shown with the progress; NULL: silent */
    const char *path;  /* on the server; appears only when complete */
    const struct rf_netboot_file *file;
    size_t initrd_files; /* if not 0, the initrd is sent, with that many entries of `file` added */
};

/* Copies a file to the server, readable by root only. */
int rf_remote_upload(struct rf_remote *remote, struct rf_ssh *ssh, const struct rf_upload *upload, rf_error **err);
