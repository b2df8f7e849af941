/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/storage/export_pause.h"

#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/clone.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/claim.h"

#include <signal.h>
#include <string.h>

enum { THAW_SECONDS = 60 };

static char *mark_path(const rf_node_model *model, const char *name)
{
    return rf_node_path(model, RF_CLAIMS_DIR "/%s.paused", name);
}

static void restore_signals(const sigset_t *former)
{
    pthread_sigmask(SIG_SETMASK, former, NULL);
}

/* Also true if libvirt cannot tell. */
static bool is_paused(const rf_node_model *model, const char *name)
{
    struct rf_domain_status status;
    return rf_domain_status(model->libvirt, name, &status, NULL) < 0 || (status.active && !status.running);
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
    rf_autofree char *mark = mark_path(model, name);
    rf_autoagent rf_agent *agent = rf_agent_libvirt(model->libvirt, name);
    struct rf_domain_status status;
    if (rf_domain_status(model->libvirt, name, &status, err) < 0 ||
        (status.running && rf_write_file(mark, "", 0, 0600, err) < 0))
        return -1;
    rf_autodomain virDomainPtr domain = rf_domain_require(model->libvirt, name, err);
    const int result = domain ? rf_domain_clone_disks(domain, agent, disks, pool, ret_clones, err) : -1;
    if (status.running && !is_paused(model, name))
        rf_remove_file(mark, NULL);
    return result;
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

/* libvirt refuses the resume while it still saves a snapshot. The mark then stays for rf_export_recover. */
bool rf_rollback_pause_end(const rf_node_model *model, const char *name, bool resume)
{
    rf_autofree char *mark = mark_path(model, name);
    if (!rf_exists(mark))
        return false;
    if (!resume || rf_domain_resume(model->libvirt, name, NULL) == 0 || !is_paused(model, name))
        rf_remove_file(mark, NULL);
    return true;
}

/* That claim excludes both operations, and an interrupted rollback admits it. */
static void recover(const rf_node_model *model, const char *name)
{
    rf_autolock struct rf_lock claim = {0};
    if (rf_guest_claim_try(model, name, RF_OP_ROLLBACK, &claim, NULL) <= 0 || !rf_rollback_pause_end(model, name, true))
        return;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(model->libvirt, name);
    json_decref(rf_agent_call(agent, "guest-fsfreeze-thaw", NULL, THAW_SECONDS, NULL));
}

/* A guest that has left the profile can be exported and rolled back too. */
void rf_export_recover(const rf_node_model *model)
{
    rf_autofree char *directory = rf_node_path(model, RF_CLAIMS_DIR);
    for (rf_autolisting entry = rf_list_directory(directory); rf_listing_next(&entry);) {
        const char *suffix = strchr(entry.name, '.');
        if (!suffix || strcmp(suffix, ".paused") != 0)
            continue;
        rf_autofree char *name = rf_format("%.*s", (int)(suffix - entry.name), entry.name);
        recover(model, name);
    }
}
