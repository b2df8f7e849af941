/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The mount points of further pools, in the namespace of PID 1: the caller may have one of its own. */
#pragma once

#include "base/run/command.h"

/* Whether anything is mounted for the pool. Asks no file system, so it never hangs. */
bool rf_pool_mounted(const char *pool);

/* Mounts `source`, unless something is mounted already. `password` is for mount.cifs, or NULL. */
int rf_pool_mount(rf_runner *runner, const char *pool, const char *type, const char *options, const char *source,
                  const char *password, rf_error **err);

/* The same for a pool of volumes: its directory in RF_POOL_LINKS. */
int rf_pool_mount_links(rf_runner *runner, const char *pool, rf_error **err);

/* Detaches the mount, if there is one, even if its server is gone. */
int rf_pool_unmount(rf_runner *runner, const char *pool, rf_error **err);
