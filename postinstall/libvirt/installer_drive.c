/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/installer_drive.h"

#include <string.h>

void rf_installer_drive_add(xmlNode *devices, const char *iso)
{
    xmlNode *disk = rf_xml_add(devices, "disk", "type", "file", "device", "cdrom", NULL);
    rf_xml_add(disk, "driver", "name", "qemu", "type", "raw", NULL);
    if (iso)
        rf_xml_add(disk, "source", "file", iso, NULL);
    rf_xml_add(disk, "target", "dev", "sdb", "bus", "sata", NULL);
    rf_xml_add(disk, "readonly", NULL);
}

int rf_installer_drive_eject(virDomainPtr domain, const char *iso, rf_error **err)
{
    const int active = rf_domain_active(domain, err);
    if (active <= 0)
        return active;
    rf_autofree char *live = virDomainGetXMLDesc(domain, 0);
    if (live && !strstr(live, iso))
        return 0;
    rf_autoxml xmlDoc *document = rf_xml_new("devices");
    rf_installer_drive_add(rf_xml_root(document), NULL);
    rf_autofree char *drive = rf_xml_node_text(document, rf_xml_child(rf_xml_root(document), "disk"));
    if (virDomainUpdateDeviceFlags(domain, drive, VIR_DOMAIN_DEVICE_MODIFY_LIVE | VIR_DOMAIN_DEVICE_MODIFY_FORCE) < 0)
        return rf_libvirt_fail(err, "cannot eject the installer ISO from %s", virDomainGetName(domain));
    return 0;
}
