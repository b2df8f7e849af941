/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/power.h"

#include "base/core/memory.h"
#include "postinstall/admission/require.h"
#include "postinstall/backup/live.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/health_step.h"
#include "postinstall/ha/agent.h"
#include "postinstall/ha/power.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/off.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/libvirt/retire.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/restored.h"
#include "postinstall/model/revocations.h"

enum { SHUTDOWN_SECONDS = 300, HUNG_SECONDS = 20, PING_SECONDS = 5, RETRY_SECONDS = 2 };

static bool highly_available(const struct rf_node_guest *guest)
{
    return rf_guest_placement(guest) == RF_GUEST_HA;
}

static int run_step(struct rf_step_env *env, const struct rf_step_ops *ops, const struct rf_node_guest *guest,
                    rf_error **err)
{
    const enum rf_probe state = ops->probe(env, guest, err);
    return state == RF_PROBE_TODO ? ops->apply(env, guest, err) : state == RF_PROBE_DONE ? 0 : -1;
}

static int may_start(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    if (rf_guest_placement(guest) == RF_GUEST_HERE && !rf_guest_settled(guest) && !rf_pool_unmounted(guest->node->root))
        return rf_fail(err, RF_FAILED, "%s is not set up yet; run 'richtfest apply --node' first", name);
    return rf_require(guest->node, name, highly_available(guest) ? RF_DO_START_HA : RF_DO_START, err);
}

static int refuse_failed_write(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    return rf_fail(err, RF_FAILED,
                   "%s is paused because a write to its disk has failed, usually in a full pool; free up space and run "
                   "'richtfest guest start %s', or run 'richtfest guest recover %s --pool POOL'",
                   name, name, name);
}

/* QEMU repeats the failed write at once, and pauses the guest again if that fails too. */
static int confirm_resumed(const struct rf_node_guest *guest, rf_error **err)
{
    sleep(RETRY_SECONDS);
    return rf_domain_paused_by_disk(guest->node->libvirt, guest->asked->name) ? refuse_failed_write(guest, err) : 0;
}

/* A restore or import leaves the guest undefined. An existing definition is left to `apply`, which creates the bridges
 * that a new one may need. */
static int boot(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    struct rf_domain_status status;
    rf_autofree char *damage = rf_damage_marked(guest->node, guest->asked->name);
    if (damage && rf_damage_check(guest->node, env->runner, guest->asked->name, NULL) < 0) /* it may be repaired */
        rf_step_note(env, "%s", damage);
    if (run_step(env, &rf_step_live_restore, guest, err) < 0 ||
        rf_domain_status(guest->node->libvirt, guest->asked->name, &status, err) < 0 ||
        (!status.defined && rf_step_domain.apply(env, guest, err) < 0))
        return -1;
    if (run_step(env, &rf_step_start, guest, err) == 0)
        return 0;
    rf_damage_check(guest->node, env->runner, guest->asked->name, NULL); /* it may be the cause */
    return -1;
}

/* The health step runs the after-restore hook and disables revoked accounts. */
static int catch_up(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    if (!rf_restored_pending(guest) && !rf_revocations_pending(guest))
        return 0;
    return rf_step_health.apply(env, guest, err) < 0 ? rf_wrap(err, "%s was started", guest->asked->name) : 0;
}

int rf_guest_start(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    rf_libvirt *libvirt = guest->node->libvirt;
    const char *name = guest->asked->name;
    const bool stalled = rf_domain_paused_by_disk(libvirt, name);
    if (may_start(guest, err) < 0 || (highly_available(guest) ? rf_ha_start : boot)(env, guest, err) < 0)
        return -1;
    if (highly_available(guest) && rf_domain_paused(libvirt, name) && rf_domain_resume(libvirt, name, err) < 0)
        return -1;
    return stalled && confirm_resumed(guest, err) < 0 ? -1 : catch_up(env, guest, err);
}

/* It would not notice the power button. */
static int refuse_paused(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    if (!rf_domain_paused(guest->node->libvirt, name))
        return 0;
    if (rf_domain_paused_by_disk(guest->node->libvirt, name))
        return refuse_failed_write(guest, err);
    return rf_fail(err, RF_FAILED, "%s is paused; resume it first with 'sudo richtfest guest start %s'", name, name);
}

int rf_guest_shut_down(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    if (rf_require(guest->node, name, RF_DO_SHUTDOWN, err) < 0)
        return -1;
    if (highly_available(guest))
        return rf_ha_shut_down(guest->node, env->runner, name, SHUTDOWN_SECONDS, err);
    if (rf_domain_suspended(guest->node->libvirt, name))
        return rf_fail(err, RF_FAILED, "%s is suspended to disk; resume it first with 'sudo richtfest guest start %s'",
                       name, name);
    return refuse_paused(guest, err) < 0 ? -1 : rf_off_shut_down(guest->node, name, SHUTDOWN_SECONDS, err);
}

static int power_off_within(struct rf_step_env *env, const struct rf_node_guest *guest, unsigned seconds,
                            rf_error **err)
{
    rf_libvirt *libvirt = guest->node->libvirt;
    const char *name = guest->asked->name;
    rf_autolock struct rf_lock hold = {0};
    if (rf_require(guest->node, name, RF_DO_SHUTDOWN, err) < 0 ||
        (highly_available(guest) && rf_agent_hold(name, &hold, err) < 0))
        return -1;
    const int off = seconds ? rf_domain_shut_down(libvirt, name, seconds, err) : 1;
    if (off == 0)
        rf_step_note(env, "%s has not shut down; cutting its power", name);
    if (off < 0 || rf_domain_kill(libvirt, name, err) < 0)
        return -1;
    rf_lock_release(&hold);
    return highly_available(guest) ? rf_ha_shut_down(guest->node, env->runner, name, SHUTDOWN_SECONDS, err) : 0;
}

int rf_guest_force_off(struct rf_step_env *env, const struct rf_node_guest *guest, unsigned seconds, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, name);
    if (rf_domain_paused(guest->node->libvirt, name)) {
        rf_step_note(env, "%s is paused; cutting its power", name);
        return power_off_within(env, guest, 0, err);
    }
    const unsigned limit = rf_agent_ping(agent, PING_SECONDS, NULL) == 0 ? seconds : HUNG_SECONDS;
    rf_step_note(env, "waiting up to %u s for %s to shut down", limit, name);
    return power_off_within(env, guest, limit, err);
}

int rf_guest_cut_power(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    return power_off_within(env, guest, 0, err);
}

int rf_removed_cut_power(const rf_node_model *model, const char *name, rf_error **err)
{
    if (rf_retired_require(model, name, err) < 0 || rf_require(model, name, RF_DO_SHUTDOWN, err) < 0)
        return -1;
    return rf_domain_kill(model->libvirt, name, err);
}

static enum rf_probe stop_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    struct rf_domain_status status;
    (void)env;
    if (rf_domain_status(guest->node->libvirt, guest->asked->name, &status, err) < 0)
        return RF_PROBE_ERROR;
    return !status.active && rf_record_exists(rf_guest_record(guest, RF_REC_RETIRED)) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* The record tells it from a guest that a person has shut down, which an unattended run would never start again. */
static int stop_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    struct rf_domain_status status;
    if (rf_domain_status(guest->node->libvirt, guest->asked->name, &status, err) < 0 ||
        (status.active && rf_guest_shut_down(env, guest, err) < 0) ||
        rf_record_remove(rf_guest_record(guest, RF_REC_OUTAGE), err) < 0)
        return -1;
    return rf_record_write(rf_guest_record(guest, RF_REC_RETIRED), "stopped", err);
}

const struct rf_step_ops rf_step_stop = {"stop", stop_probe, stop_apply, NULL};
const struct rf_step_ops rf_step_reseed = {"reseed", stop_probe, stop_apply, NULL};

static int require_running(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    const int running = rf_domain_running(guest, err);
    if (running != 0)
        return running;
    if (!rf_guest_is_local(guest))
        return rf_fail(err, RF_FAILED, "%s is on node %s; run the command there", name, guest->host);
    return rf_fail(err, RF_FAILED, "%s is not running; start it with 'sudo richtfest guest start %s'", name, name);
}

int rf_guest_reboot(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    if (may_start(guest, err) < 0 || refuse_paused(guest, err) < 0 || require_running(guest, err) < 0)
        return -1;
    if (highly_available(guest))
        return rf_ha_reboot(env, guest, SHUTDOWN_SECONDS, err) < 0 ? -1 : catch_up(env, guest, err);
    if (rf_off_shut_down(guest->node, name, SHUTDOWN_SECONDS, err) < 0)
        return -1;
    return boot(env, guest, err) < 0 ? rf_wrap(err, "%s is now off", name) : catch_up(env, guest, err);
}
