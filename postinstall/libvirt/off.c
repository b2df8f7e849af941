/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/off.h"

#include "base/core/memory.h"

static const struct {
    int state, reason; /* -1: any */
    enum rf_off off;
    const char *words;
} rows[] = {
    {VIR_DOMAIN_RUNNING, -1, RF_OFF_RUNS, "it runs"},
    {VIR_DOMAIN_BLOCKED, -1, RF_OFF_RUNS, "it runs"},
    {VIR_DOMAIN_SHUTDOWN, -1, RF_OFF_SHUT, "it is being shut down"},
    {VIR_DOMAIN_SHUTOFF, VIR_DOMAIN_SHUTOFF_SHUTDOWN, RF_OFF_SHUT, "it was shut down"},
    {VIR_DOMAIN_SHUTOFF, VIR_DOMAIN_SHUTOFF_DESTROYED, RF_OFF_SHUT, "it was switched off"},
    {VIR_DOMAIN_SHUTOFF, VIR_DOMAIN_SHUTOFF_SAVED, RF_OFF_SHUT, "it was saved and switched off"},
    {VIR_DOMAIN_SHUTOFF, VIR_DOMAIN_SHUTOFF_CRASHED, RF_OFF_DIED, "its QEMU has ended by itself"},
    {VIR_DOMAIN_SHUTOFF, VIR_DOMAIN_SHUTOFF_FAILED, RF_OFF_UNKNOWN, "it could not be started"},
    {VIR_DOMAIN_SHUTOFF, -1, RF_OFF_UNKNOWN, "it is off"},
    {VIR_DOMAIN_PAUSED, VIR_DOMAIN_PAUSED_IOERROR, RF_OFF_STOPPED, "it is paused: its disk can't be written"},
    {VIR_DOMAIN_PAUSED, -1, RF_OFF_STOPPED, "it is paused"},
    {VIR_DOMAIN_CRASHED, -1, RF_OFF_STOPPED, "it has crashed"},
    {VIR_DOMAIN_PMSUSPENDED, -1, RF_OFF_STOPPED, "it is suspended"},
};

enum rf_off rf_off_why(virDomainPtr domain, const char **ret_words)
{
    int state = VIR_DOMAIN_NOSTATE, reason = 0;
    const bool known = domain && virDomainGetState(domain, &state, &reason, 0) == 0;
    for (size_t i = 0; known && i < RF_COUNT(rows); i++) {
        if (rows[i].state != state || (rows[i].reason >= 0 && rows[i].reason != reason))
            continue;
        *ret_words = rows[i].words;
        return rows[i].off;
    }
    *ret_words = "libvirt does not know it";
    return RF_OFF_UNKNOWN;
}
