/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Running a program inside a root file system that was unpacked into a directory. It runs in mount and process namespaces of
 * its own (unshare(1)): its /proc is never mounted outside, and everything it started ends with it, however that happens.
 */
#pragma once

#include "base/run/command.h"

/* Namespaces for a program that starts others: they all end with it, and what they have mounted is gone. */
#define RF_CONTAINED "unshare", "--mount", "--ipc", "--pid", "--fork", "--kill-child"

#define RF_CHROOT_ARGV(root, ...) RF_ARGV(RF_CONTAINED, "--mount-proc", "--root", root, __VA_ARGS__)

/* The same for a list: `words` behind the arguments that come first. NULL-terminated; the caller frees the array only. */
const char **rf_argv_join(const char *const *first, const char *const *words);

/* Enables and masks units of a root by symbolic links (systemctl --root would need the host's systemd). Empty lists are
 * fine. */
int rf_chroot_units(rf_runner *runner, const char *root, char *const *enable, char *const *mask, rf_error **err);

/* Writes "PACKAGE VERSION ARCHITECTURE SOURCE SOURCE-VERSION" of every package in `root`, sorted, to `path`. */
int rf_chroot_packages(rf_runner *runner, const char *root, const char *path, rf_error **err);
