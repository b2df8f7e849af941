/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's security updates, through apt and unattended-upgrades (/etc/apt/apt.conf.d/90richtfest-updates). */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"

/* Fetches the package lists. Fails if any archive is unreachable, or none is a security archive. */
int rf_packages_refresh(rf_runner *runner, rf_error **err);

/* Names of the packages with a security update, including those on hold. The caller owns the array; NULL and *err. */
json_t *rf_packages_pending(rf_runner *runner, rf_error **err);

/* Completes an interrupted dpkg run, if there is one. */
int rf_packages_repair(rf_runner *runner, rf_error **err);

/* Installs the updates. apt's hooks for snapshots and boot loaders are skipped: the caller does their work. */
int rf_packages_install(rf_runner *runner, rf_error **err);

/* 1 if any of these packages is not on hold, 0 if all are, or -1. */
int rf_packages_installable(rf_runner *runner, const json_t *names, rf_error **err);
