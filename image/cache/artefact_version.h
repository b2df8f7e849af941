/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The version that an application's archive declares in its files, whatever the archive is called. */
#pragma once

#include "base/run/command.h"
#include "image/cache/artefact.h"

/* Fails with RF_BAD_MACHINE unless the archive at `path` contains the final release `expected->version` of the
 * Nextcloud app `app`, or of the server if that is NULL. */
int rf_artefact_confirm_nextcloud(rf_runner *runner, const char *app, const struct rf_artefact *expected,
                                  const char *path, rf_error **err);

/* The app's id in the store, if the artefact is a Nextcloud app; otherwise NULL. */
const char *rf_artefact_app(const struct rf_artefact *artefact);

/* Confirms the version of Nextcloud, its apps and Dolibarr, by the artefact's name. Any other artefact passes. */
int rf_artefact_confirm_version(rf_runner *runner, const struct rf_artefact *expected, const char *path,
                                rf_error **err);
