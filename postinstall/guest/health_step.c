/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/health_step.h"

#include "base/core/json.h"
#include "postinstall/guest/account_hook.h"
#include "postinstall/guest/after_restore.h"
#include "postinstall/guest/configure.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/health/status_ask.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/restored.h"
#include "postinstall/model/revocations.h"

int rf_health_come_up(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, rf_error **err)
{
    const unsigned seconds = rf_guest_patience(guest, guest->recipe->health_seconds);
    if (rf_restored_pending(guest) &&
        (rf_health_wait_agent(env, guest, agent, err) < 0 || rf_after_restore(env, guest, agent, seconds, err) < 0))
        return -1;
    if (rf_guest_settled(guest) && rf_revocations_pending(guest)) { /* it was off, and its sessions are coming back */
        if (rf_health_wait_agent(env, guest, agent, err) < 0)
            return -1;
        rf_account_sync(guest, agent, 0, NULL); /* the step `accounts` retries it, after `configure` */
    }
    if (!rf_configure_owed(guest))
        return rf_health_wait(env, guest, agent, err);
    return rf_health_wait_agent(env, guest, agent, err);
}

enum rf_well rf_health_scope(const struct rf_node_guest *guest)
{
    const struct rf_node_guest *controller = rf_own_controller(guest);
    if (rf_configure_owed(guest)) /* that step runs all probes afterwards */
        return RF_WELL_AGENT;
    if (guest->directory && (!controller || !rf_guest_is_local(controller))) /* this node cannot see its changes */
        return RF_WELL_ALL;
    /* Members do not wait for their controller's `configure`, so its records may not show the change yet. */
    return controller && rf_configure_owed(controller) ? RF_WELL_ALL : RF_WELL_CHANGED;
}

static enum rf_probe health_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)err;
    const struct rf_node_guest *guest = arg;
    rf_autojson json_t *recorded = rf_health_recorded(guest);
    if (!recorded || rf_restored_pending(guest))
        return RF_PROBE_TODO;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    return rf_status_well(env, guest, agent, rf_health_scope(guest)) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int health_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    return rf_health_come_up(env, guest, agent, err);
}

/* apply has just seen every probe say ok; asking all of them again would only take time. */
static int health_verify(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const struct rf_node_guest *guest = arg;
    int running = rf_domain_running(guest, err);
    if (running < 0)
        return -1;
    return running ? 0 : rf_fail(err, RF_FAILED, "%s stopped right after it became healthy", guest->asked->name);
}

const struct rf_step_ops rf_step_health = {"health", health_probe, health_apply, health_verify};
