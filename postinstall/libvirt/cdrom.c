/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/cdrom.h"

/* The ISO is optional, so that a snapshot from before it was ejected still starts. */
void rf_cdrom_add(xmlNode *devices, const char *iso)
{
    xmlNode *disk = rf_xml_add(devices, "disk", "type", "file", "device", "cdrom", NULL);
    rf_xml_add(disk, "driver", "name", "qemu", "type", "raw", NULL);
    if (iso)
        rf_xml_add(disk, "source", "file", iso, "startupPolicy", "optional", NULL);
    rf_xml_add(disk, "target", "dev", "sdb", "bus", "sata", NULL);
    rf_xml_add(disk, "readonly", NULL);
}

int rf_cdrom_change(rf_libvirt *libvirt, const char *name, const char *iso, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    rf_autodomain virDomainPtr domain = NULL;
    const int found = connection ? rf_domain_find(connection, name, &domain, err) : -1;
    if (found <= 0)
        return found;
    const int active = rf_domain_active(domain, err);
    if (active < 0)
        return -1;
    rf_autoxml xmlDoc *document = rf_xml_new("devices");
    rf_cdrom_add(rf_xml_root(document), iso);
    rf_autofree char *drive = rf_xml_node_text(document, rf_xml_child(rf_xml_root(document), "disk"));
    const unsigned live = active ? VIR_DOMAIN_DEVICE_MODIFY_LIVE | VIR_DOMAIN_DEVICE_MODIFY_FORCE : 0;
    if (virDomainUpdateDeviceFlags(domain, drive, VIR_DOMAIN_DEVICE_MODIFY_CONFIG | live) < 0)
        return rf_libvirt_fail(err, "cannot change the medium in the CD drive of %s", name);
    return 0;
}
