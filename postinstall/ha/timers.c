/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/timers.h"

const struct rf_timers rf_timers[] = {
    [RF_TIMING_STANDARD] = {"standard", 5000, 5000, 10000, 15, 30},
    [RF_TIMING_LAN] = {"lan", 3000, 3000, 6000, 8, 16},
};
