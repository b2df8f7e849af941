/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/cdrom.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/model/disks.h"

#include <fcntl.h>
#include <glob.h>
#include <linux/input-event-codes.h>
#include <string.h>

enum {
    PROMPT_SECONDS = 60,
    EMULATED_PROMPT_SECONDS = 240,
    POLL_MICROSECONDS = 500000,
    PRESSES = 6,
    CONSOLE_BYTES = 1 << 16
};

static const char *const targets[] = {[RF_CDROM_ISO] = "sdb", [RF_CDROM_ANSWERS] = "sdc", [RF_CDROM_DRIVERS] = "sds"};

/* The ISO is optional, so that a snapshot from before it was ejected still starts. A second SATA controller would move
 * the NICs to other PCI slots. */
static xmlNode *add_drive(xmlNode *devices, enum rf_cdrom drive, const char *iso)
{
    xmlNode *disk = rf_xml_add(devices, "disk", "type", "file", "device", "cdrom", NULL);
    rf_xml_add(disk, "driver", "name", "qemu", "type", "raw", NULL);
    if (iso)
        rf_xml_add(disk, "source", "file", iso, "startupPolicy", "optional", NULL);
    rf_xml_add(disk, "target", "dev", targets[drive], "bus", "sata", NULL);
    rf_xml_add(disk, "readonly", NULL);
    if (drive == RF_CDROM_DRIVERS)
        rf_xml_add(disk, "address", "type", "drive", "controller", "0", "bus", "0", "target", "0", "unit", "5", NULL);
    return disk;
}

static bool has_answers(const struct rf_node_guest *guest)
{
    rf_autofree char *path = rf_node_answers_path(guest->node, guest->asked->name);
    return rf_exists(path);
}

static bool has_drivers(const struct rf_node_guest *guest)
{
    rf_autofree char *path = rf_node_drivers_path(guest->node, guest->asked->name);
    return rf_exists(path) && (!guest->recipe->plain || rf_guest_disk_count(guest) <= RF_CDROM_DRIVERS_DISKS_MAX);
}

void rf_cdroms_add(xmlNode *devices, const struct rf_node_guest *guest, bool media)
{
    rf_autofree char *iso = rf_node_installer_path(guest->node, guest->asked->name);
    rf_autofree char *drivers = rf_node_drivers_path(guest->node, guest->asked->name);
    add_drive(devices, RF_CDROM_ISO, media && rf_exists(iso) ? iso : NULL);
    if (media && has_answers(guest))
        add_drive(devices, RF_CDROM_ANSWERS, NULL);
    if (media && has_drivers(guest))
        add_drive(devices, RF_CDROM_DRIVERS, drivers);
}

static bool has_drive(const char *definition, enum rf_cdrom drive)
{
    rf_autofree char *target = rf_format("<target dev='%s'", targets[drive]);
    return definition && strstr(definition, target);
}

bool rf_cdroms_defined(const char *definition, const struct rf_node_guest *guest)
{
    return !guest->recipe->fetch.manual || ((!has_answers(guest) || has_drive(definition, RF_CDROM_ANSWERS)) &&
                                            (!has_drivers(guest) || has_drive(definition, RF_CDROM_DRIVERS)));
}

/* In the running domain if `live`, and else in its definition. */
static int change(virDomainPtr domain, bool live, enum rf_cdrom drive, const char *iso, rf_error **err)
{
    rf_autofree char *definition = virDomainGetXMLDesc(domain, live ? 0 : VIR_DOMAIN_XML_INACTIVE);
    rf_autoxml xmlDoc *document = rf_xml_new("devices");
    rf_autofree char *text = rf_xml_node_text(document, add_drive(rf_xml_root(document), drive, iso));
    const unsigned flags =
        live ? VIR_DOMAIN_DEVICE_MODIFY_LIVE | VIR_DOMAIN_DEVICE_MODIFY_FORCE : VIR_DOMAIN_DEVICE_MODIFY_CONFIG;
    if (!definition || (has_drive(definition, drive) && virDomainUpdateDeviceFlags(domain, text, flags) < 0))
        return rf_libvirt_fail(err, "cannot change the medium in a CD drive of %s", virDomainGetName(domain));
    return 0;
}

int rf_cdrom_change(rf_libvirt *libvirt, const char *name, enum rf_cdrom drive, const char *iso, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    rf_autodomain virDomainPtr domain = NULL;
    const int found = connection ? rf_domain_find(connection, name, &domain, err) : -1;
    if (found <= 0)
        return found;
    const int active = rf_domain_active(domain, err);
    if (active < 0 || (active && change(domain, true, drive, iso, err) < 0))
        return -1;
    return drive == RF_CDROM_ANSWERS ? 0 : change(domain, false, drive, iso, err);
}

static int remove_cds(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autofree char *answers = rf_node_answers_path(model, name), *scripts = rf_node_scripts_path(model, name);
    if ((rf_exists(answers) || rf_exists(scripts)) &&
        rf_cdrom_change(model->libvirt, name, RF_CDROM_ANSWERS, NULL, err) < 0)
        return -1;
    return rf_remove_file(answers, err) < 0 ? -1 : rf_remove_file(scripts, err);
}

int rf_answers_remove(const struct rf_node_guest *guest, rf_error **err)
{
    return remove_cds(guest->node, guest->asked->name, err);
}

static int remove_answer_file(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autofree char *answers = rf_node_answers_path(guest->node, name),
                     *scripts = rf_node_scripts_path(guest->node, name);
    if (rf_cdrom_change(guest->node->libvirt, name, RF_CDROM_ANSWERS, rf_exists(scripts) ? scripts : NULL, err) < 0)
        return -1;
    return rf_remove_file(answers, err);
}

int rf_answers_pending(const struct rf_node_guest *guest, rf_error **err)
{
    if (!has_answers(guest))
        return 0;
    const bool blank = rf_disks_blank(guest) && rf_guest_refuse_added_disks(guest, NULL) == 0 &&
                       rf_overlay_refuse(guest->node, guest->asked->name, NULL) == 0;
    return blank ? 1 : remove_answer_file(guest, err);
}

void rf_answers_expire(const rf_node_model *model)
{
    rf_autofree char *answers = rf_node_answers_path(model, "*"), *scripts = rf_node_scripts_path(model, "*");
    RF_CLEANUP(globfree) glob_t found = {0};
    glob(answers, 0, NULL, &found);
    glob(scripts, GLOB_APPEND, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *file = strrchr(found.gl_pathv[i], '/') + 1;
        rf_autofree char *name = rf_format("%.*s", (int)strcspn(file, "."), file);
        const struct rf_node_guest *guest = rf_node_guest_named(model, name);
        if (guest)
            rf_answers_pending(guest, NULL);
        else
            remove_cds(model, name, NULL);
    }
}

int rf_answers_insert(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *path = rf_node_answers_path(guest->node, guest->asked->name);
    return rf_cdrom_change(guest->node->libvirt, guest->asked->name, RF_CDROM_ANSWERS, path, err);
}

int rf_answers_require_inserted(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    if (!has_answers(guest))
        return 0;
    rf_autodomain virDomainPtr domain = rf_domain_require(guest->node->libvirt, name, NULL);
    rf_autofree char *live = domain ? virDomainGetXMLDesc(domain, 0) : NULL;
    rf_autofree char *path = rf_node_answers_path(guest->node, name);
    if (!live || strstr(live, path) || rf_answers_pending(guest, NULL) <= 0)
        return 0;
    return rf_fail(err, RF_FAILED,
                   "%s was started without its answer CD; run 'sudo virsh destroy %s', then 'richtfest apply --node'",
                   name, name);
}

static bool has_started_loader(int console, off_t start)
{
    static const char message[] = "BdsDxe: starting Boot";
    rf_autofree char *text = rf_alloc(CONSOLE_BYTES);
    const ssize_t size = pread(console, text, CONSOLE_BYTES, start);
    return size > 0 && memmem(text, (size_t)size, message, strlen(message));
}

/* Only Windows' UEFI loader asks while the disk is blank. Its prompt is translated, so the keys follow the firmware's
 * message. Enter or space could press a button later. */
int rf_answers_boot(const struct rf_node_guest *guest, virDomainPtr domain)
{
    rf_autofree char *path = rf_guest_console_path(guest);
    rf_autofd int console = open(path, O_RDONLY | O_CLOEXEC);
    const off_t start = lseek(console, 0, SEEK_END);
    const double deadline = rf_now() + (guest->node->kvm ? PROMPT_SECONDS : EMULATED_PROMPT_SECONDS);
    unsigned key = KEY_X, presses = 0;
    if (virDomainResume(domain) < 0)
        return -1;
    for (; guest->recipe->uefi && presses < PRESSES && rf_now() < deadline; usleep(POLL_MICROSECONDS))
        if (has_started_loader(console, start)) {
            virDomainSendKey(domain, VIR_KEYCODE_SET_LINUX, 0, &key, 1, 0);
            presses++;
        }
    return 0;
}

void rf_installer_drive_add(xmlNode *devices, const char *iso)
{
    xmlNode *source = rf_xml_child(add_drive(devices, RF_CDROM_ISO, iso), "source");
    xmlUnsetProp(source, (const xmlChar *)"startupPolicy");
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
