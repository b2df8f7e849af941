/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What `reboot` and `update` share. */
#pragma once

#include "base/core/paths.h"
#include "installer/engine/maintenance.h"

#define RF_UPDATE_SPOOL RF_STATE_DIR "/report-update.spool" /* `update --unattended` delivers what is left in it */

/* rf_maintenance_prepare_reboot, then boot counting if packages were updated since the last boot. */
int rf_reboot_prepare(struct rf_maintenance *run, bool by_hand, rf_error **err);
