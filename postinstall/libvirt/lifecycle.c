/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/lifecycle.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/permit.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/location.h"

#include <libvirt/virterror.h>

rf_libvirt *rf_libvirt_peer(const char *node)
{
    rf_autofree char *uri = rf_format("qemu+ssh://%s/system?command=/usr/lib/richtfest/libvirt-ssh", node);
    return rf_libvirt_new(uri, 0);
}

static int find(rf_libvirt *libvirt, const char *name, virDomainPtr *ret_domain, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    return connection ? rf_domain_find(connection, name, ret_domain, err) : -1;
}

virDomainPtr rf_domain_require(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    virDomainPtr domain = NULL;
    if (find(libvirt, name, &domain, err) == 0)
        rf_fail(err, RF_FAILED, "guest %s is not defined in libvirt", name);
    return domain;
}

int rf_domain_status(rf_libvirt *libvirt, const char *name, struct rf_domain_status *ret_status, rf_error **err)
{
    rf_autodomain virDomainPtr domain = NULL;
    int state, reason;
    *ret_status = (struct rf_domain_status){0};
    const int found = find(libvirt, name, &domain, err);
    if (found <= 0)
        return found;
    const int persistent = virDomainIsPersistent(domain);
    if (persistent < 0 || virDomainGetState(domain, &state, &reason, 0) < 0)
        return virGetLastErrorCode() == VIR_ERR_NO_DOMAIN ? 0 : rf_libvirt_fail(err, "cannot query guest %s", name);
    *ret_status = (struct rf_domain_status){
        .defined = persistent,
        .active = state != VIR_DOMAIN_SHUTOFF,
        .running = state == VIR_DOMAIN_RUNNING || state == VIR_DOMAIN_BLOCKED,
        .migrating = state == VIR_DOMAIN_PAUSED && reason == VIR_DOMAIN_PAUSED_MIGRATION,
        .received = state == VIR_DOMAIN_PAUSED && reason == VIR_DOMAIN_PAUSED_USER,
        .migrated = state == VIR_DOMAIN_SHUTOFF && reason == VIR_DOMAIN_SHUTOFF_MIGRATED,
    };
    return 0;
}

static bool is_paused_for(virDomainPtr domain, int cause)
{
    int state, reason;
    return virDomainGetState(domain, &state, &reason, 0) == 0 && state == VIR_DOMAIN_PAUSED && reason == cause;
}

bool rf_domain_answers(virDomainPtr domain)
{
    return !is_paused_for(domain, VIR_DOMAIN_PAUSED_MIGRATION) && !rf_location_may_hang("", virDomainGetName(domain));
}

bool rf_domain_paused_by_disk(rf_libvirt *libvirt, const char *name)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, NULL);
    return domain && is_paused_for(domain, VIR_DOMAIN_PAUSED_IOERROR);
}

int rf_domain_memory(rf_libvirt *libvirt, const char *name, bool live, uint64_t *ret_bytes, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    if (!domain)
        return -1;
    rf_autofree char *xml = virDomainGetXMLDesc(domain, live ? 0 : VIR_DOMAIN_XML_INACTIVE);
    rf_autoxml xmlDoc *document = xml ? rf_xml_parse("domain", xml, NULL) : NULL;
    rf_autofree char *kib = document ? (char *)xmlNodeGetContent(rf_xml_child(rf_xml_root(document), "memory")) : NULL;
    if (!kib)
        return rf_libvirt_fail(err, "cannot read the definition of %s", name);
    *ret_bytes = strtoull(kib, NULL, 10) * RF_KIB;
    return 0;
}

/* Runs `operation`. Its failure does not count if the domain is in the wanted state afterwards. */
static int control(rf_libvirt *libvirt, const char *name, int (*operation)(virDomainPtr), bool to_running,
                   const char *verb, rf_error **err)
{
    rf_autodomain virDomainPtr domain = NULL;
    struct rf_domain_status status;
    if (find(libvirt, name, &domain, err) < 0)
        return -1;
    if (domain && operation(domain) == 0)
        return 0;
    rf_autofree char *cause = rf_strdup(virGetLastErrorMessage());
    if (rf_domain_status(libvirt, name, &status, NULL) == 0 && (to_running ? status.running : !status.active))
        return 0;
    return rf_fail(err, RF_FAILED, "cannot %s guest %s: %s", verb, name, cause);
}

int rf_domain_resume(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    return control(libvirt, name, virDomainResume, true, "resume", err);
}

int rf_domain_request_shutdown(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    return control(libvirt, name, virDomainShutdown, false, "shut down", err);
}

int rf_domain_kill(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    return control(libvirt, name, virDomainDestroy, false, "power off", err);
}

static int create(virDomainPtr domain)
{
    return rf_domain_create(domain, 0);
}

int rf_domain_boot(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    return control(libvirt, name, create, true, "start", err);
}

int rf_domain_mark_off(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    if (!domain)
        return -1;
    if (rf_domain_create(domain, VIR_DOMAIN_START_PAUSED | VIR_DOMAIN_START_AUTODESTROY) < 0)
        return rf_libvirt_fail(err, "cannot start guest %s", name);
    return rf_domain_kill(libvirt, name, err);
}

bool rf_domain_listed(rf_libvirt *libvirt, const char *name)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, NULL);
    return domain != NULL;
}

bool rf_domain_suspended(rf_libvirt *libvirt, const char *name)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, NULL);
    return domain && virDomainHasManagedSaveImage(domain, 0) == 1;
}

bool rf_domain_paused(rf_libvirt *libvirt, const char *name)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, NULL);
    int state;
    return domain && virDomainGetState(domain, &state, NULL, 0) == 0 && state == VIR_DOMAIN_PAUSED;
}

int rf_domain_pause(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    return rf_domain_paused(libvirt, name) ? 0 : control(libvirt, name, virDomainSuspend, false, "pause", err);
}

int rf_domain_boot_paused(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    if (domain && virDomainCreateWithFlags(domain, VIR_DOMAIN_START_PAUSED) < 0)
        return rf_libvirt_fail(err, "cannot start guest %s", name);
    return domain ? 0 : -1;
}
