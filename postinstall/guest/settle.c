/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The end of a guest's first boot: no seed, no secrets, comes up with the node. */
#include "postinstall/guest/settle.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/guest/artefact.h"
#include "postinstall/guest/configure.h"
#include "postinstall/guest/grow.h"
#include "postinstall/guest/seed_read.h"
#include "postinstall/libvirt/added_devices.h"
#include "postinstall/libvirt/cdrom.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/model/record.h"
#include "postinstall/secrets/secret.h"

#include <errno.h>
#include <string.h>

enum { DETACH_SECONDS = 30, DETACH_AGAIN = 10 };

static bool attached(virDomainPtr domain, const char *file)
{
    rf_autofree char *live = virDomainGetXMLDesc(domain, 0);
    return live && strstr(live, file);
}

/* Asks the guest to let go of the drive (PCI hot-unplug) and waits a bounded time. One that does not is healthy all the same:
 * it keeps an unlinked file until it is shut down. For its snapshots, see empty_drives.h. */
static void detach(virDomainPtr domain, const struct rf_node_guest *guest, const char *file,
                   void (*add)(xmlNode *parent, const struct rf_node_guest *guest))
{
    rf_autoxml xmlDoc *document = rf_xml_new("devices");
    add(rf_xml_root(document), guest);
    rf_autofree char *drive = rf_xml_node_text(document, rf_xml_child(rf_xml_root(document), "disk"));
    if (virDomainIsActive(domain) != 1)
        return;
    for (unsigned i = 0; i < DETACH_SECONDS && attached(domain, file); i++) {
        if (i % DETACH_AGAIN == 0)
            virDomainDetachDeviceFlags(domain, drive, VIR_DOMAIN_AFFECT_LIVE);
        sleep(1);
    }
}

/* Without the seed from its next start on. */
static int redefine(struct rf_step_env *env, virDomainPtr former, const struct rf_node_guest *guest, rf_error **err)
{
    rf_autoxml xmlDoc *document = rf_domain_xml(guest, false);
    rf_autofree char *before = virDomainGetXMLDesc(former, VIR_DOMAIN_XML_INACTIVE);
    rf_autofree char *dropped = rf_added_devices_keep(guest, before, document), *text = rf_xml_text(document);
    rf_autodomain virDomainPtr domain = virDomainDefineXML(virDomainGetConnect(former), text);
    const bool autostart = !guest->directory && !guest->asked->start_after && !guest->node->cluster;
    if (!domain || virDomainSetAutostart(domain, autostart) < 0)
        return rf_libvirt_fail(err, "cannot redefine guest %s without its seed", guest->asked->name);
    if (dropped)
        rf_step_note(env, "%s", dropped);
    return 0;
}

static enum rf_probe settle_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    return rf_guest_settled(arg) && !rf_secret_seeding(arg) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int settle_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    if (rf_seed_read(env, guest, err) < 0)
        return -1;
    rf_autofree char *seed = rf_guest_seed_path(guest);
    rf_autofree char *artefacts = rf_guest_artefacts_path(guest);
    virConnectPtr connection = rf_libvirt_connect(guest->node->libvirt, err);
    if (!connection)
        return -1;
    rf_autodomain virDomainPtr domain = NULL;
    if (rf_domain_find(connection, guest->asked->name, &domain, err) < 0)
        return -1;
    if (!domain)
        return rf_libvirt_fail(err, "cannot query guest %s", guest->asked->name);
    if (!rf_guest_fetch_url(guest)) { /* else: a system of others may look at it again; it is not asked to let go */
        detach(domain, guest, seed, rf_domain_add_seed);
        detach(domain, guest, artefacts, rf_domain_add_artefacts);
    }
    if (guest->recipe->fetch.installer && rf_installer_drive_eject(domain, seed, err) < 0)
        return -1;
    if (redefine(env, domain, guest, err) < 0)
        return -1;
    if (rf_remove_file(seed, err) < 0 || rf_artefact_drop_drive(guest, err) < 0)
        return -1;
    if (rf_secret_handed_over(guest, err) < 0 || rf_configure_settled(guest, err) < 0 ||
        rf_grow_remember(guest, guest->disk, err) < 0)
        return -1;
    rf_autojson json_t *facts = json_pack("{s:s,s:s}", "uuid", guest->uuid, "recipe", guest->recipe->name);
    if (rf_record_save(rf_guest_record(guest, RF_REC_SETTLED), facts, err) < 0)
        return -1;
    rf_artefact_tidy(guest->node);
    return rf_secret_remove(guest,
                            err); /* not before the mark: an unsettled guest without its key would get another one */
}

const struct rf_step_ops rf_step_settle = {"settle", settle_probe, settle_apply, NULL};
