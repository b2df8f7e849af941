/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/export_pause.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/clone.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/claim.h"

#include <signal.h>

enum { THAW_SECONDS = 60 };

static char *mark_path(const rf_node_model *model, const char *name)
{
    return rf_node_path(model, RF_CLAIMS_DIR "/%s.paused", name);
}

static void restore_signals(const sigset_t *former)
{
    pthread_sigmask(SIG_SETMASK, former, NULL);
}

int rf_export_clone(const rf_node_model *model, const char *name, const json_t *disks, int *ret_clones, rf_error **err)
{
    RF_CLEANUP(restore_signals) sigset_t former;
    sigset_t blocked;
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGINT);
    sigaddset(&blocked, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &blocked, &former);
    rf_autofree char *pool = rf_node_path(model, RF_POOL_DIR);
    rf_autotemporary char *mark = mark_path(model, name);
    rf_autoagent rf_agent *agent = rf_agent_libvirt(model->libvirt, name);
    struct rf_domain_status status;
    if (rf_domain_status(model->libvirt, name, &status, err) < 0 ||
        (status.running && rf_write_file(mark, "", 0, 0600, err) < 0))
        return -1;
    rf_autodomain virDomainPtr domain = rf_domain_require(model->libvirt, name, err);
    return domain ? rf_domain_clone_disks(domain, agent, disks, pool, ret_clones, err) : -1;
}

int rf_rollback_pause(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autofree char *directory = rf_node_path(model, RF_CLAIMS_DIR), *mark = mark_path(model, name);
    rf_autodomain virDomainPtr domain = rf_domain_require(model->libvirt, name, err);
    struct rf_domain_status status;
    if (!domain || rf_domain_status(model->libvirt, name, &status, err) < 0)
        return -1;
    if (!status.running)
        return 0;
    if (rf_make_dirs(directory, 0700, err) < 0 || rf_write_file(mark, "", 0, 0600, err) < 0)
        return -1;
    return virDomainSuspend(domain) < 0 ? rf_libvirt_fail(err, "cannot pause %s", name) : 0;
}

void rf_rollback_pause_end(const rf_node_model *model, const char *name, bool resume)
{
    rf_autofree char *mark = mark_path(model, name);
    if (resume && rf_exists(mark))
        rf_domain_resume(model->libvirt, name, NULL);
    rf_remove_file(mark, NULL);
}

void rf_export_recover(const rf_node_model *model)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        const char *name = model->guests[i].asked->name;
        rf_autofree char *mark = mark_path(model, name);
        rf_autolock struct rf_lock claim = {0};
        if (!rf_exists(mark) || rf_guest_claim_try(model, name, RF_OP_ROLLBACK, &claim, NULL) <= 0)
            continue; /* that claim excludes both operations, and an interrupted rollback admits it */
        rf_autoagent rf_agent *agent = rf_agent_libvirt(model->libvirt, name);
        if (rf_domain_resume(model->libvirt, name, NULL) == 0)
            json_decref(rf_agent_call(agent, "guest-fsfreeze-thaw", NULL, THAW_SECONDS, NULL));
        rf_remove_file(mark, NULL);
    }
}
