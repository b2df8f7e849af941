/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/transient.h"

#include "base/core/memory.h"
#include "postinstall/libvirt/lifecycle.h"

static int create(rf_libvirt *libvirt, const xmlDoc *domain, unsigned flags, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    rf_autofree char *xml = rf_xml_text(domain);
    if (!connection)
        return -1;
    rf_autodomain virDomainPtr created = virDomainCreateXML(connection, xml, VIR_DOMAIN_START_PAUSED | flags);
    return created ? 0 : rf_libvirt_fail(err, "cannot start a temporary VM");
}

int rf_transient_create(rf_libvirt *libvirt, const xmlDoc *domain, rf_error **err)
{
    return create(libvirt, domain, VIR_DOMAIN_START_AUTODESTROY, err);
}

int rf_transient_create_lasting(rf_libvirt *libvirt, const xmlDoc *domain, rf_error **err)
{
    return create(libvirt, domain, 0, err);
}

int rf_transient_attach(rf_libvirt *libvirt, const char *name, const xmlDoc *device, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    rf_autofree char *xml = rf_xml_text(device);
    if (!domain)
        return -1;
    return virDomainAttachDevice(domain, xml) < 0 ? rf_libvirt_fail(err, "cannot attach a device to %s", name) : 0;
}
