/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Warnings about vulnerable and outdated applications, for `new`, `check`, `plan`, `install` and `apply`. */
#pragma once

#include "postinstall/model/node.h"

#include <time.h>

/* Adds each recipe's `publish.warning`, and a warning for each old pin that a new guest would get. The versions are
 * those of the running guest, or else of `artefacts` (a node's or an ISO's list), or if that is NULL of the manifest
 * from which this program builds ISOs. */
void rf_application_warnings(const rf_node_model *model, const json_t *artefacts, time_t now, rf_problems *warnings);

/* The pins of the manifest in the directory `data`, or if that is NULL in the source tree. The caller owns them. */
json_t *rf_application_pins(const char *data, rf_error **err);

/* The same warnings for an ISO that would be built from these pins. */
void rf_pin_warnings(const rf_node_model *model, const json_t *pins, time_t now, rf_problems *warnings);
