/* SPDX-License-Identifier: GPL-3.0-or-later */
/* QEMU's monitor, for what libvirt has no call for, such as bitmaps without checkpoints. */
#pragma once

#include "base/core/json.h"
#include "postinstall/libvirt/libvirt.h"

/* Takes `arguments` over, and returns the result, which the caller owns. */
json_t *rf_qmp(virDomainPtr domain, const char *command, json_t *arguments, rf_error **err);
