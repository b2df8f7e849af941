/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/genid.h"

#include "base/core/memory.h"

#include <string.h>

static bool genid_of(const struct rf_node_guest *guest, char ret_id[RF_UUID_TEXT])
{
    rf_autofree char *born = rf_guest_born(guest);
    if (born)
        rf_uuid(born, "genid", ret_id);
    return born != NULL;
}

void rf_genid_set(xmlNode *domain, const struct rf_node_guest *guest)
{
    char id[RF_UUID_TEXT];
    xmlNode *present = rf_xml_child(domain, "genid");
    if (!genid_of(guest, id))
        return;
    if (present)
        xmlNodeSetContent(present, (const xmlChar *)id);
    else
        rf_xml_add_text(domain, "genid", id);
}

bool rf_genid_current(virDomainPtr domain, const struct rf_node_guest *guest)
{
    char id[RF_UUID_TEXT];
    rf_autofree char *text = virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE);
    return !genid_of(guest, id) || (text && strstr(text, id));
}

int rf_genid_renew(virDomainPtr domain, const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *before = virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE);
    if (!before)
        return rf_libvirt_fail(err, "cannot read the definition of %s", guest->asked->name);
    rf_autoxml xmlDoc *document = rf_xml_parse("domain", before, err);
    if (!document)
        return -1;
    rf_genid_set(rf_xml_root(document), guest);
    rf_autofree char *after = rf_xml_text(document);
    rf_autodomain virDomainPtr defined = virDomainDefineXML(virDomainGetConnect(domain), after);
    return defined ? 0 : rf_libvirt_fail(err, "cannot renew the generation ID of %s", guest->asked->name);
}
