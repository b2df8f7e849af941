/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/fence.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/ha/context.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/replicated.h"

#include <signal.h>

enum { HEAD_START_SECONDS = 15, PATIENCE_SECONDS = 3600 };

/* Corosync delivers in order, so a reply proves that the peer has seen every earlier change of the CIB. That Pacemaker
 * lists it as online proves nothing in the first seconds of a partition. */
static bool peer_answers(rf_runner *runner, const struct rf_fence *fence)
{
    return rf_run_argv(runner, RF_ARGV("crmadmin", "--timeout", "5s", "--status", fence->peer), NULL) == 0;
}

static bool guest_runs_here(const char *guest)
{
    rf_autolibvirt rf_libvirt *libvirt = rf_libvirt_new(RF_LIBVIRT_URI, 0);
    struct rf_domain_status status;
    return rf_domain_process(guest) && rf_domain_status(libvirt, guest, &status, NULL) == 0 && !status.migrating;
}

/* A QEMU that waits for a migration would keep Pacemaker from demoting this node. */
static enum rf_fence_result lose(const struct rf_fence *fence)
{
    const pid_t qemu = rf_domain_process(fence->guest);
    if (qemu)
        kill(qemu, SIGKILL);
    return RF_FENCE_LOST;
}

/* An isolated node must not add the constraint: its CIB could win when it rejoins. Of two primaries, the one with the
 * guest goes first; creating the constraint succeeds only once. */
static enum rf_fence_result attempt(rf_runner *runner, const struct rf_fence *fence, bool may_yield)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    if (rf_pacemaker_read(runner, &pacemaker, NULL) < 0 || !rf_pacemaker_quorate(&pacemaker))
        return RF_FENCE_UNDECIDED;
    rf_autofree char *owner = rf_pacemaker_fence_owner(&pacemaker, fence->volume);
    const bool down = rf_pacemaker_down(&pacemaker, fence->peer);
    if (owner && !rf_same(owner, fence->self))
        return lose(fence);
    if (!down && !peer_answers(runner, fence))
        return RF_FENCE_UNDECIDED;
    if (owner)
        return down ? RF_FENCE_PEER_DOWN : RF_FENCE_PEER_BARRED;
    if (!down && may_yield && rf_pacemaker_moving(&pacemaker, fence->volume) && !guest_runs_here(fence->guest))
        return RF_FENCE_UNDECIDED;
    rf_autofree char *id = rf_format(RF_CIB_FENCE, fence->volume);
    rf_autoxml xmlDoc *constraint = rf_cib_only_primary(id, fence->volume, fence->self);
    if (rf_pacemaker_add_constraint(runner, constraint, NULL) < 0)
        return RF_FENCE_UNDECIDED;
    if (down)
        return RF_FENCE_PEER_DOWN;
    return peer_answers(runner, fence) ? RF_FENCE_PEER_BARRED : RF_FENCE_UNDECIDED;
}

enum rf_fence_result rf_fence_peer(rf_runner *runner, const struct rf_fence *fence)
{
    const double start = rf_now();
    rf_autolock struct rf_lock lock = {0};
    enum rf_fence_result result = RF_FENCE_UNDECIDED;
    if (rf_ha_lock("fence", fence->volume, &lock, NULL) < 0)
        return result;
    do {
        const struct rf_drbd_state state = rf_drbd_state(fence->minor);
        if (rf_drbd_connected(&state) || !*state.role)
            break;
        result = attempt(runner, fence, rf_now() < start + HEAD_START_SECONDS);
    } while (result == RF_FENCE_UNDECIDED && rf_ha_pause(start + PATIENCE_SECONDS));
    return result;
}

/* Under the handler's lock: if the link fails after the check, the handler runs afterwards and bars the peer again. */
int rf_unfence_peer(rf_runner *runner, const struct rf_fence *fence, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    const int locked = rf_ha_try_lock("fence", fence->volume, &lock, err);
    if (locked <= 0)
        return locked;
    if (rf_pacemaker_read(runner, &pacemaker, err) < 0)
        return -1;
    const struct rf_drbd_state state = rf_drbd_state(fence->minor);
    rf_autofree char *owner = rf_pacemaker_fence_owner(&pacemaker, fence->volume);
    rf_autofree char *id = rf_format(RF_CIB_FENCE, fence->volume);
    if (!rf_same(owner, fence->self) || !rf_drbd_in_sync(&state))
        return 0;
    return rf_pacemaker_remove_constraint(runner, id, err);
}
