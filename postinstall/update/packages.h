/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's updates, through apt and unattended-upgrades (/etc/apt/apt.conf.d/90richtfest-updates). */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"

/* Fetches the package lists. Fails if any archive is unreachable, or none is a security archive. */
int rf_packages_refresh(rf_runner *runner, rf_error **err);

/* Names of all packages with an update, including those on hold. The caller owns the array; NULL and *err. Those that
 * the nightly update covers, from the security archive or a point release, are also appended to `from_debian`. */
json_t *rf_packages_pending(rf_runner *runner, json_t *from_debian, rf_error **err);

/* Completes an interrupted dpkg run, if there is one. */
int rf_packages_repair(rf_runner *runner, rf_error **err);

/* Installs the updates, with those of the cluster stack only if `stack`. apt's hooks for snapshots and boot loaders are
 * skipped: the caller does their work. */
int rf_packages_install(rf_runner *runner, bool stack, rf_error **err);

/* Those of these packages that are not on hold. The caller owns the array; NULL and *err. */
json_t *rf_packages_installable(rf_runner *runner, const json_t *names, rf_error **err);

/* Whether a package belongs to the cluster stack: Corosync, Pacemaker, SBD, DRBD's tools, Ceph, and their parts.
 * Installing one restarts the stack, or leaves it running with programs of two versions. Pure. */
bool rf_package_in_stack(const char *name);

/* 1 if dpkg was interrupted in such a package, so that completing its run may restart the stack; else 0, or -1. */
int rf_packages_stack_interrupted(rf_runner *runner, rf_error **err);

/* The stack's packages in the input of apt's Pre-Install-Pkgs hook, version 2. The caller owns the array. Pure. */
json_t *rf_packages_stack_changes(const char *hook_input);

/* On a node with a ZFS pool: compiles the module for the newest kernel, and only then selects that. */
int rf_packages_compile_modules(rf_runner *runner, rf_error **err);
