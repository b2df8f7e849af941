/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Boots new members beside their domain controller, without slowing it down: all of them wait for it. */
#pragma once

#include "base/run/step.h"

/* Takes one of this process's boot slots, of which there is one less than `cores`. False if none is free. */
bool rf_boot_slot_take(long cores);
void rf_boot_slot_release(void);

/* rf_step_start in a boot slot, which it holds until the guest agent answers. Both waits are bounded, and end once
 * the controller is provisioned or has stopped. */
extern const struct rf_step_ops rf_step_start_early;
