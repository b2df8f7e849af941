/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's state, collected once for `status`, alerts, metrics and the web page. */
#pragma once

#include "profiles/schema/profile.h"

/* Where the guests' health comes from. Only RF_REPORT_PROBED reads SMART anew; otherwise it may be an hour old. */
enum rf_report_depth {
    RF_REPORT_WATCHED,  /* the records of `watch-guests`; asks neither libvirt nor a guest, so it cannot hang on them */
    RF_REPORT_RECORDED, /* libvirt, and the probes' last results */
    RF_REPORT_PROBED,   /* libvirt, and the probes, run now */
};

/*
 * The document of `status --json` before rf_health_judge; RF_REPORT_WATCHED leaves out what no check reads. "watch" is
 * described in installer/engine/health_guests.h. The caller owns it. Fails if the profile's guests are invalid, but
 * never for RF_REPORT_WATCHED.
 */
json_t *rf_health_report(const rf_profile *profile, enum rf_report_depth depth, rf_error **err);
