/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs a tool that parses an untrusted disk image. The tool has a user id of its own, no network, and an empty root
 * with /usr and the two files below. So whichever other file an image names, the tool cannot open it.
 */
#pragma once

#include "base/run/command.h"

#include <sys/stat.h>

struct rf_jail {
    const char *input;  /* absolute; visible read-only as /input; or NULL */
    const char *output; /* an existing file, visible as /output; or NULL */
};

/* The path under which the tool finds the input or output; borrowed. Only root can build the jail: for any other user
 * the tool runs as that user and gets the real paths. */
const char *rf_jail_input(const struct rf_jail *jail);
const char *rf_jail_output(const struct rf_jail *jail);

/* Makes `command` run in the jail, which must outlive it. */
void rf_jail_confine(const struct rf_jail *jail, struct rf_command *command);

struct rf_jail_grant {
    const char *path; /* NULL: nothing to undo */
    struct stat before;
};

/* An NFS server ignores the jail's capability, so a file there gets the jail's group with these bits of `mode`, until
 * the grant is revoked. `path` may be NULL. */
struct rf_jail_grant rf_jail_grant(const char *path, mode_t mode);
void rf_jail_revoke(const struct rf_jail_grant *grant);
