/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A file system labelled RICHTFEST as the profile's source. It stays mounted during the installation, which marks its
 * disk as in use: the planner neither selects that disk nor accepts a consent to wipe it.
 */
#pragma once

#include "base/core/paths.h"
#include "base/run/command.h"

#define RF_VOLUME_LABEL "RICHTFEST"
#define RF_VOLUME_DIR RF_RUN_DIR "/profile-volume"
#define RF_VOLUME_PROFILE "profile.yaml"

struct rf_profile_volume {
    char *device; /* mounted read-only at RF_VOLUME_DIR; NULL: none was found */
    char *notes;  /* why labelled volumes were ignored, each after "; "; or NULL */
};

/* Mounts the one labelled volume that holds RF_VOLUME_PROFILE. A fixed, writable disk counts only with `fixed_disks`,
 * because a previous user of the server may have left the label there. RF_BAD_PROFILE if several volumes qualify. */
int rf_profile_volume_open(rf_runner *runner, bool fixed_disks, struct rf_profile_volume *volume, rf_error **err);

/* Reads a regular file from the top of the open volume. *ret_text stays NULL if there is none. */
int rf_profile_volume_read(const char *name, size_t max, char **ret_text, size_t *ret_size, rf_error **err);

/* Unmounts the volume if it is open, and frees the members. */
void rf_profile_volume_close(struct rf_profile_volume *volume);
