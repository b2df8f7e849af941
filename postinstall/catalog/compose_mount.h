/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a bind mount of a compose file expects to find, judged by its paths. */
#pragma once

enum rf_compose_mount {
    RF_COMPOSE_DATA, /* a directory that may start empty */
    RF_COMPOSE_FILE,
    RF_COMPOSE_CONFIGURATION, /* usually a directory */
};

/* A guess. `source` is relative to the project, `target` is the path in the container. */
enum rf_compose_mount rf_compose_mount_kind(const char *source, const char *target, bool read_only);
