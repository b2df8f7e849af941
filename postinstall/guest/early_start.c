/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/early_start.h"

#include "base/core/units.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/domain.h"

#include <unistd.h>

enum { WAIT_SECONDS = 120, PING_SECONDS = 2 };

static _Atomic long booting;

bool rf_boot_slot_take(long cores)
{
    if (++booting < cores)
        return true;
    rf_boot_slot_release();
    return false;
}

void rf_boot_slot_release(void)
{
    booting--;
}

static bool keep_waiting(const struct rf_node_guest *guest, double deadline)
{
    if (rf_guest_settled(guest->directory) || rf_domain_running(guest->directory, NULL) <= 0 || rf_now() > deadline)
        return false;
    sleep(1);
    return true;
}

static enum rf_probe probe(struct rf_step_env *env, const void *guest, rf_error **err)
{
    return rf_step_start.probe(env, guest, err);
}

static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    const double deadline = rf_now() + rf_guest_patience(guest, WAIT_SECONDS);
    while (!rf_boot_slot_take(sysconf(_SC_NPROCESSORS_ONLN)))
        if (!keep_waiting(guest, deadline))
            return rf_step_start.apply(env, guest, err);
    const int started = rf_step_start.apply(env, guest, err);
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    while (started == 0 && keep_waiting(guest, deadline) && rf_agent_ping(agent, PING_SECONDS, NULL) < 0)
        continue;
    rf_boot_slot_release();
    return started;
}

const struct rf_step_ops rf_step_start_early = {"start", probe, apply, NULL};
