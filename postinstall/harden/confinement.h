/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether AppArmor confines the running guests. libvirt gives each QEMU process a profile of its own when it starts. */
#pragma once

#include "base/core/json.h"

/* {GUEST: BOOL} for each QEMU process under `proc` ("/proc"): true if its profile is enforced. The caller owns it. */
json_t *rf_confinement(const char *proc);
