/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A systemd unit and the generated files that configure it. The files are world-readable and hold no secrets. */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"

#define RF_UNIT_DIR "/etc/systemd/system/"
#define RF_GENERATED "# Written by richtfest; changes are overwritten.\n"

struct rf_service_file {
    char *path, *text;
};

struct rf_service {
    char *unit; /* NULL: only the files are managed */
    struct rf_service_file *files;
    size_t count;
};

/* Adds a file and takes ownership of `text`. */
void rf_service_add(struct rf_service *service, const char *path, char *text);
void rf_service_clear(struct rf_service *service);
#define rf_autoservice RF_CLEANUP(rf_service_clear)

/* Whether `digests` (path to SHA-256, from the facts) shows all files as they should be. Pure. */
bool rf_service_recorded(const struct rf_service *service, const json_t *digests);

/* Whether systemd reports the unit as active. */
bool rf_unit_active(rf_runner *runner, const char *unit);

/* Whether the files below `root` are current and the unit runs with them. */
bool rf_service_applied(const struct rf_service *service, const char *root, rf_runner *runner);

/* Writes the files, then enables and restarts the unit; does nothing if already applied. Safe to interrupt. */
int rf_service_apply(const struct rf_service *service, const char *root, rf_runner *runner, rf_error **err);
