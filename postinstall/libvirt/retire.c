/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/retire.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/off.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/model/record.h"

#include <string.h>

static enum rf_probe retire_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const struct rf_node_retired *retired = arg;
    virConnectPtr connection = rf_libvirt_connect(retired->node->libvirt, err);
    if (!connection)
        return RF_PROBE_ERROR;
    rf_autodomain virDomainPtr domain = NULL;
    int autostart = 0;
    const int found = rf_domain_find(connection, retired->name, &domain, err);
    if (found <= 0)
        return found < 0 ? RF_PROBE_ERROR : RF_PROBE_DONE;
    const int active = rf_domain_active(domain, err);
    if (active < 0)
        return RF_PROBE_ERROR;
    bool still = !active && virDomainGetAutostart(domain, &autostart) == 0 && !autostart;
    return still ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* From here on it was the node that shut it down, whatever becomes of this run. */
static int leave_mark(const struct rf_node_retired *retired, virDomainPtr domain, rf_error **err)
{
    rf_autofree char *asked = rf_format("%u", virDomainGetID(domain));
    return rf_record_write(rf_record(retired->node->root, RF_REC_RETIRED, retired->name), asked, err);
}

static int shut_down(const struct rf_node_retired *retired, virDomainPtr domain, rf_error **err)
{
    const int active = rf_domain_active(domain, err);
    if (active <= 0)
        return active;
    return leave_mark(retired, domain, err) < 0
               ? -1
               : rf_off_shut_down(retired->node, retired->name, RF_RETIRE_SECONDS, err);
}

static int retire_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const struct rf_node_retired *retired = arg;
    virConnectPtr connection = rf_libvirt_connect(retired->node->libvirt, err);
    if (!connection)
        return -1;
    rf_autodomain virDomainPtr domain = NULL;
    const int found = rf_domain_find(connection, retired->name, &domain, err);
    if (found <= 0) /* deleted meanwhile: there is nothing to keep */
        return found;
    if (rf_overlay_refuse_deleted(retired->node, retired->name, err) < 0)
        return -1;
    if (virDomainSetAutostart(domain, 0) < 0)
        return rf_libvirt_fail(err, "cannot disable autostart for %s", retired->name);
    return shut_down(retired, domain, err);
}

const struct rf_step_ops rf_step_retire = {"retire", retire_probe, retire_apply, NULL};

int rf_retired_require(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(model->libvirt, name, err);
    if (!domain)
        return -1;
    return rf_domain_ours(domain) ? 0 : rf_fail(err, RF_FAILED, "%s was not created by Richtfest", name);
}
