/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Domain XML (https://libvirt.org/formatdomain.html). Decisions:
 *
 * - q35, virtio for everything that has a virtio device. The seed is a read-only virtio disk, not a CD-ROM: it is there as
 *   early as the root disk, while a CD-ROM's driver is loaded beside cloud-init's search for its seed.
 * - host-passthrough where there is KVM: it works on every rented server, also where the provider masks CPU features so
 *   that host-model finds none of its names. Live migration between unlike CPUs needs a named model; that is the
 *   cluster's decision. Without KVM: QEMU's emulation with all features that it can emulate.
 * - cache none: a guest's flushed data is on the array, not in the node's memory; it is also what live migration asks for.
 * - as many queues as virtual processors (at most 8): QEMU does that for a virtio disk by itself (since 5.2), for a card it is said here.
 *   discard=unmap gives the node back what a guest deletes.
 * - no graphics: administration is the serial console (Cockpit shows it) and SSH; an open VNC port is one more door. Where a system has
 *   plain devices it is one without a serial console: it gets a screen, by a socket of this node and no port.
 * - plain devices: SATA, Intel's network card, the seed as a CD. What is virtio beside them (random numbers, the agent's channel, the
 *   balloon) is nothing that a system without drivers needs to boot.
 * - a TPM comes with Secure Boot and Microsoft's keys: what wants the one wants the other.
 */
#include "postinstall/libvirt/domain_xml.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/cdrom.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/genid.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/platform.h"
#include "postinstall/libvirt/tuning.h"
#include "postinstall/libvirt/uefi.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/restoring.h"
#include "postinstall/storage/image.h"

#include <inttypes.h>
#include <string.h>

enum { QUEUES_MAX = 8 }; /* one per virtual CPU; more bring nothing on the machines that are rented */

/* libvirt's default is one socket per CPU, and desktop Windows uses two sockets at most. The digest covers the topology
 * only if that can matter, so other guests defined without one are not snapshotted and marked for a restart. */
static void add_topology(xmlNode *cpu, const struct rf_node_guest *guest, bool for_digest)
{
    rf_autofree char *cores = rf_format("%u", guest->cores);
    if (guest->cores > 1 && (!for_digest || rf_guest_foreign(guest)))
        rf_xml_add(cpu, "topology", "sockets", "1", "cores", cores, "threads", "1", NULL);
}

static void add_processor(xmlNode *root, const struct rf_node_guest *guest, bool for_digest)
{
    rf_xml_add_format(root, "vcpu", "%u", guest->cores);
    xmlNode *cpu = rf_platform_add_cpu(root, rf_platform_recorded(guest->node));
    if (!cpu && guest->node->kvm)
        cpu = rf_xml_add(root, "cpu", "mode", "host-passthrough", "check", "none", "migratable", "on", NULL);
    else if (!cpu)
        cpu = rf_xml_add(root, "cpu", "mode", "maximum", NULL);
    add_topology(cpu, guest, for_digest);
}

static void add_memory(xmlNode *root, const struct rf_node_guest *guest)
{
    xmlNode *memory = rf_xml_add_format(root, "memory", "%" PRIu64, guest->memory / RF_KIB);
    xmlNewProp(memory, (const xmlChar *)"unit", (const xmlChar *)"KiB");
}

/* Only the enlightenments that need no particular CPU, so that the guest can still move. */
static void add_hyperv(xmlNode *features, xmlNode *clock)
{
    static const char *const names[] = {"relaxed", "vapic", "vpindex", "runtime", "synic", "stimer"};
    xmlNode *hyperv = rf_xml_add(features, "hyperv", "mode", "custom", NULL);
    for (size_t i = 0; i < RF_COUNT(names); i++)
        rf_xml_add(hyperv, names[i], "state", "on", NULL);
    rf_xml_add(hyperv, "spinlocks", "state", "on", "retries", "8191", NULL);
    rf_xml_add(clock, "timer", "name", "hypervclock", "present", "yes", NULL);
}

/* Of a guest with raw variables libvirt chooses the firmware's files itself. */
static void add_platform(xmlNode *root, const struct rf_node_guest *guest)
{
    const bool secure = guest->recipe->uefi && guest->recipe->tpm, raw = guest->recipe->uefi && rf_uefi_raw(guest);
    xmlNode *os = rf_xml_add(root, "os", "firmware", raw ? "efi" : NULL, NULL);
    xmlNode *type = rf_xml_add_text(os, "type", "hvm");
    xmlNewProp(type, (const xmlChar *)"arch", (const xmlChar *)"x86_64");
    const char *machine = rf_json_string(rf_platform_recorded(guest->node), "machine");
    xmlNewProp(type, (const xmlChar *)"machine", (const xmlChar *)(machine ? machine : "q35"));
    if (guest->recipe->uefi && !raw)
        rf_uefi_add(os, guest);
    if (secure && raw) {
        xmlNode *firmware = rf_xml_add(os, "firmware", NULL);
        rf_xml_add(firmware, "feature", "enabled", "yes", "name", "enrolled-keys", NULL);
        rf_xml_add(firmware, "feature", "enabled", "yes", "name", "secure-boot", NULL);
    }
    if (guest->recipe->fetch.installer) /* first: a half-installed disk would hang the BIOS */
        rf_xml_add(os, "boot", "dev", "cdrom", NULL);
    rf_xml_add(os, "boot", "dev", "hd", NULL);
    if (guest->recipe->fetch.manual) { /* last, so that an installer's reboots continue from the disk */
        rf_xml_add(os, "boot", "dev", "cdrom", NULL);
        rf_xml_add(os, "bootmenu", "enable", "yes", NULL);
    }
    xmlNode *features = rf_xml_add(root, "features", NULL);
    rf_xml_add(features, "acpi", NULL);
    rf_xml_add(features, "apic", NULL);
    if (secure)
        rf_xml_add(features, "smm", "state", "on", NULL);
    xmlNode *clock = rf_xml_add(root, "clock", "offset", guest->recipe->local_clock ? "localtime" : "utc", NULL);
    if (guest->recipe->hyperv && guest->node->kvm)
        add_hyperv(features, clock);
    rf_xml_add_text(root, "on_poweroff", "destroy");
    rf_xml_add_text(root, "on_reboot", "restart");
    rf_xml_add_text(root, "on_crash", "restart");
}

/* "vda" or "sda" */
static void add_target(xmlNode *disk, const struct rf_node_guest *guest, const char *letters)
{
    const bool plain = guest->recipe->plain;
    rf_autofree char *name = rf_format("%c%s", plain ? 's' : 'v', letters);
    rf_xml_add(disk, "target", "dev", name, "bus", plain ? "sata" : "virtio", NULL);
}

/* Without an address, libvirt would add an LSI controller for every seven disks. */
static void add_scsi_target(xmlNode *disk, const char *target, size_t index)
{
    rf_autofree char *unit = rf_format("%zu", index);
    rf_xml_add(disk, "target", "dev", target, "bus", "scsi", NULL);
    rf_xml_add(disk, "address", "type", "drive", "controller", "0", "bus", "0", "target", "0", "unit", unit, NULL);
}

bool rf_domain_pauses_on_error(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    rf_autojson json_t *pool = rf_pool_at(disks.items[0].image);
    return rf_guest_restoring(guest) || rf_pool_fences_nodes(pool);
}

/* The digest, which is taken untuned, has the image's path in the main pool: moving a disk changes no guest. */
static void add_disk(xmlNode *devices, const struct rf_node_guest *guest, size_t index, bool tuned)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    const struct rf_guest_disk *listed = &disks.items[index];
    const bool block = tuned && (listed->device || rf_image_on_volume(listed->image));
    rf_autofree char *usual = rf_pool_image(guest->node->root, RF_MAIN_POOL, guest->asked->name, index);
    xmlNode *disk = rf_xml_add(devices, "disk", "type", block ? "block" : "file", "device", "disk", NULL);
    rf_xml_add(disk, "driver", "name", "qemu", "type", "qcow2", "cache", "none", "discard", "unmap", "error_policy",
               tuned && rf_domain_pauses_on_error(guest) ? "stop" : NULL, NULL);
    rf_xml_add(disk, "source", block ? "dev" : "file", tuned ? listed->path : usual, NULL);
    if (guest->recipe->scsi)
        add_scsi_target(disk, listed->target, index);
    else
        add_target(disk, guest, listed->target + 1);
    if (index)
        rf_xml_add_format(disk, "serial", "disk%zu", index + 1);
    else
        rf_xml_add_format(disk, "serial", guest->recipe->scsi ? "%.20s" : "%s", guest->asked->name); /* QEMU's limit */
    if (tuned)
        rf_tuning_add_disk(disk, guest);
}

/* The digest does not cover the ISO. The tablet keeps the pointer of a graphical installer in step with the
 * viewer's. */
static void add_manual_devices(xmlNode *devices, const struct rf_node_guest *guest, bool with_iso)
{
    rf_cdroms_add(devices, guest, with_iso);
    rf_xml_add(devices, "input", "type", "tablet", "bus", "usb", NULL);
}

static void add_drive(xmlNode *parent, const struct rf_node_guest *guest, const char *path, const char *letters,
                      const char *serial)
{
    const char *device = guest->recipe->plain ? "cdrom" : "disk";
    xmlNode *disk = rf_xml_add(parent, "disk", "type", "file", "device", device, NULL);
    rf_xml_add(disk, "driver", "name", "qemu", "type", "raw", NULL);
    rf_xml_add(disk, "source", "file", path, NULL);
    add_target(disk, guest, letters);
    rf_xml_add(disk, "readonly", NULL);
    rf_xml_add_text(disk, "serial", serial);
}

void rf_domain_add_seed(xmlNode *parent, const struct rf_node_guest *guest)
{
    rf_autofree char *path = rf_guest_seed_path(guest);
    add_drive(parent, guest, path, "db", "seed");
}

void rf_domain_add_artefacts(xmlNode *parent, const struct rf_node_guest *guest)
{
    rf_autofree char *path = rf_guest_artefacts_path(guest);
    add_drive(parent, guest, path, "dc", "artefacts");
}

static unsigned queues_of(const struct rf_node_guest *guest)
{
    return guest->cores < QUEUES_MAX ? guest->cores : QUEUES_MAX;
}

static void add_pci_address(xmlNode *device, unsigned bus, unsigned slot, unsigned function)
{
    rf_autofree char *on = rf_format("%u", bus), *at = rf_format("%u", slot), *part = rf_format("%u", function);
    rf_xml_add(device, "address", "type", "pci", "bus", on, "slot", at, "function", part, NULL);
}

static xmlNode *add_pci_controller(xmlNode *devices, unsigned index, const char *model)
{
    rf_autofree char *number = rf_format("%u", index);
    return rf_xml_add(devices, "controller", "type", "pci", "index", number, "model", model, NULL);
}

/* Each of these adds the bus for a NIC, and returns its number. Slots on a conventional PCI bus are numbered as on
 * i440fx, whereas every PCIe device is in slot 0. */
static unsigned add_numbered_slots(xmlNode *devices)
{
    add_pci_controller(devices, 1, "pcie-root-port");
    add_pci_address(add_pci_controller(devices, 2, "pcie-to-pci-bridge"), 1, 0, 0);
    return 2;
}

/* The buses of Proxmox VE's Q35, so that every version of udev derives the name that it did there. */
static unsigned add_proxmox_buses(xmlNode *devices)
{
    enum { ROOT_PORTS = 4, SLOT = 2 };
    for (unsigned i = 0; i <= ROOT_PORTS; i++)
        add_pci_address(add_pci_controller(devices, i + 1, i < ROOT_PORTS ? "pcie-root-port" : "dmi-to-pci-bridge"), 0,
                        SLOT, i);
    add_pci_address(add_pci_controller(devices, ROOT_PORTS + 2, "pci-bridge"), ROOT_PORTS + 1, 1, 0);
    return ROOT_PORTS + 2;
}

/* Linux names a NIC after its place on the PCI bus. */
static void place_nic(xmlNode *interface, const char *name)
{
    static const struct {
        const char *name;
        unsigned (*add_bus)(xmlNode *devices); /* NULL: the root bus */
        unsigned slot;
    } places[] = {{"ens18", add_numbered_slots, 18}, {"enp6s18", add_proxmox_buses, 18}, {"enp0s3", NULL, 3}};
    for (size_t i = 0; name && i < RF_COUNT(places); i++)
        if (strcmp(name, places[i].name) == 0)
            add_pci_address(interface, places[i].add_bus ? places[i].add_bus(interface->parent) : 0, places[i].slot, 0);
}

static void add_card(xmlNode *interface, const struct rf_node_guest *guest)
{
    const bool plain = guest->recipe->plain;
    rf_autofree char *queues = rf_format("%u", queues_of(guest));
    rf_xml_add(interface, "model", "type", plain ? "e1000e" : "virtio", NULL);
    if (guest->cores > 1 && !plain)
        rf_xml_add(interface, "driver", "queues", queues, NULL);
}

static void add_interface(xmlNode *devices, const struct rf_node_guest *guest)
{
    xmlNode *interface = rf_xml_add(devices, "interface", "type", "network", NULL);
    rf_xml_add(interface, "mac", "address", guest->mac, NULL);
    rf_xml_add(interface, "source", "network", RF_NETWORK_NAME, NULL);
    rf_xml_add(interface, "target", "dev", guest->port, NULL); /* what the packet filter knows it by */
    add_card(interface, guest);
    if (!guest->bridge)
        place_nic(interface, guest->recipe->nic_name);
}

/* In the customer's own network. libvirt makes the port one of a single VLAN, untagged towards the guest (since 11.0 for Linux' own
 * bridges); an older one ignores that, and the port would be in the untagged network: the node is Debian 13, which has 11.3. */
static void add_lan(xmlNode *devices, const struct rf_node_guest *guest)
{
    char device[16];
    rf_autofree char *vlan = rf_format("%u", guest->asked->vlan);
    rf_bridge_device(guest->bridge, device);
    xmlNode *interface = rf_xml_add(devices, "interface", "type", "bridge", NULL);
    rf_xml_add(interface, "mac", "address", guest->lan_mac, NULL);
    rf_xml_add(interface, "source", "bridge", device, NULL);
    if (guest->asked->vlan)
        rf_xml_add(rf_xml_add(interface, "vlan", NULL), "tag", "id", vlan, NULL);
    rf_xml_add(interface, "target", "dev", guest->lan_port, NULL);
    add_card(interface, guest);
    rf_xml_add(interface, "port", "isolated", "yes", NULL);
    place_nic(interface, guest->recipe->nic_name);
}

static void add_console(xmlNode *devices, const struct rf_node_guest *guest)
{
    rf_autofree char *log = rf_guest_console_path(guest);
    xmlNode *serial = rf_xml_add(devices, "serial", "type", "pty", NULL);
    rf_xml_add(serial, "log", "file", log, "append", "on", NULL);
    rf_xml_add(serial, "target", "type", "isa-serial", "port", "0", NULL);
    xmlNode *console = rf_xml_add(devices, "console", "type", "pty", NULL);
    rf_xml_add(console, "target", "type", "serial", "port", "0", NULL);
    xmlNode *channel = rf_xml_add(devices, "channel", "type", "unix", NULL);
    rf_xml_add(channel, "target", "type", "virtio", "name", "org.qemu.guest_agent.0", NULL);
}

bool rf_guest_has_screen(const struct rf_node_guest *guest)
{
    return guest->recipe->plain || guest->recipe->fetch.manual;
}

static void add_screen(xmlNode *devices)
{
    rf_xml_add(rf_xml_add(devices, "graphics", "type", "vnc", NULL), "listen", "type", "socket", NULL);
    rf_xml_add(rf_xml_add(devices, "video", NULL), "model", "type", "vga", NULL);
}

/* GRUB in Debian's cloud images resets in a loop without a video device. libvirt's default, slot 1, would move the PCIe
 * root ports of a guest that had none, and with them the PCI paths of its disks and NICs. */
static void add_headless_video(xmlNode *devices)
{
    xmlNode *video = rf_xml_add(devices, "video", NULL);
    rf_xml_add(video, "model", "type", "vga", NULL);
    rf_xml_add(video, "address", "type", "pci", "bus", "0x00", "slot", "0x10", NULL);
}

static void add_devices(xmlNode *root, const struct rf_node_guest *guest, bool with_seed, bool tuned)
{
    xmlNode *devices = rf_xml_add(root, "devices", NULL);
    add_disk(devices, guest, 0, tuned);
    for (size_t i = 1; i < rf_guest_disk_count(guest); i++)
        add_disk(devices, guest, i, tuned);
    if (guest->recipe->scsi)
        rf_xml_add(devices, "controller", "type", "scsi", "index", "0", "model", "virtio-scsi", NULL);
    rf_autofree char *artefacts = rf_guest_artefacts_path(guest);
    rf_autofree char *seed = with_seed ? rf_guest_seed_path(guest) : NULL;
    if (guest->recipe->fetch.installer)
        rf_installer_drive_add(devices, seed);
    else if (guest->recipe->fetch.manual)
        add_manual_devices(devices, guest, tuned);
    else if (with_seed)
        rf_domain_add_seed(devices, guest);
    if (with_seed && rf_exists(artefacts))
        rf_domain_add_artefacts(devices, guest);
    add_interface(devices, guest);
    if (guest->bridge)
        add_lan(devices, guest);
    add_console(devices, guest);
    if (rf_guest_has_screen(guest))
        add_screen(devices);
    else if (rf_guest_foreign(guest))
        add_headless_video(devices);
    xmlNode *rng = rf_xml_add(devices, "rng", "model", "virtio", NULL);
    xmlNode *backend = rf_xml_add_text(rng, "backend", "/dev/urandom");
    xmlNewProp(backend, (const xmlChar *)"model", (const xmlChar *)"random");
    if (guest->recipe->tpm)
        rf_xml_add(rf_xml_add(devices, "tpm", "model", "tpm-crb", NULL), "backend", "type", "emulator", "version",
                   "2.0", NULL);
    rf_xml_add(devices, "memballoon", "model", "virtio", "autodeflate", "on", "freePageReporting", "on", NULL);
}

/* libvirt refuses an SMBIOS UUID that differs from the domain's, which identifies the guest in all records. */
static void add_smbios_uuid(xmlNode *root, const char *uuid)
{
    rf_autofree char *value = rf_format("type=1,uuid=%s", uuid);
    xmlNs *qemu =
        xmlNewNs(root, (const xmlChar *)"http://libvirt.org/schemas/domain/qemu/1.0", (const xmlChar *)"qemu");
    xmlNode *line = rf_xml_add(root, "commandline", NULL);
    xmlSetNs(line, qemu);
    xmlSetNs(rf_xml_add(line, "arg", "value", "-smbios", NULL), qemu);
    xmlSetNs(rf_xml_add(line, "arg", "value", value, NULL), qemu);
}

bool rf_domain_add_defaults(xmlNode *domain, const struct rf_node_guest *guest)
{
    const bool marked = rf_overlay_prevent_in(domain);
    return rf_tuning_add_defaults(domain, guest->node->profile) || marked;
}

/* What the digest covers is the document without a digest: without weights and limits too, which a running guest gets. */
static xmlDoc *build(const struct rf_node_guest *guest, bool with_seed, const char *digest)
{
    xmlDoc *document = rf_xml_new("domain");
    xmlNode *root = rf_xml_root(document);
    xmlNewProp(root, (const xmlChar *)"type", (const xmlChar *)(guest->node->kvm ? "kvm" : "qemu"));
    rf_xml_add_text(root, "name", guest->asked->name);
    rf_xml_add_text(root, "uuid", guest->uuid);
    if (digest) /* a new ID is no reason for a snapshot or a restart */
        rf_genid_set(root, guest);
    if (guest->recipe->title)
        rf_xml_add_text(root, "description", guest->recipe->title);
    rf_autofree char *tuning = digest ? rf_tuning_text(guest) : NULL;
    xmlNode *mark = rf_xml_add(rf_xml_add(root, "metadata", NULL), "guest", "recipe", guest->recipe->name, "digest",
                               digest, "tuning", tuning && *tuning ? tuning : NULL, NULL);
    xmlSetNs(mark, xmlNewNs(mark, (const xmlChar *)RF_DOMAIN_NAMESPACE, (const xmlChar *)"richtfest"));
    add_memory(root, guest);
    add_processor(root, guest, digest == NULL);
    if (digest)
        rf_tuning_add(root, guest);
    add_platform(root, guest);
    add_devices(root, guest, with_seed, digest != NULL);
    if (guest->recipe->smbios_uuid)
        add_smbios_uuid(root, guest->recipe->smbios_uuid);
    if (digest)
        rf_domain_add_defaults(root, guest);
    return document;
}

void rf_domain_digest(const struct rf_node_guest *guest, char ret_hex[RF_SHA256_HEX])
{
    rf_autoxml xmlDoc *document = build(guest, false, NULL);
    rf_autofree char *text = rf_xml_text(document);
    rf_sha256(text, strlen(text), ret_hex);
}

char *rf_domain_mark(const struct rf_node_guest *guest, const char *digest, const char *tuning, const char *refused)
{
    rf_autoxml xmlDoc *document = rf_xml_new("guest");
    xmlNode *root = rf_xml_root(document);
    xmlNewProp(root, (const xmlChar *)"recipe", (const xmlChar *)guest->recipe->name);
    if (digest)
        xmlNewProp(root, (const xmlChar *)"digest", (const xmlChar *)digest);
    if (*tuning)
        xmlNewProp(root, (const xmlChar *)"tuning", (const xmlChar *)tuning);
    if (refused)
        xmlNewProp(root, (const xmlChar *)"refused", (const xmlChar *)refused);
    return rf_xml_text(document);
}

xmlDoc *rf_domain_xml(const struct rf_node_guest *guest, bool with_seed)
{
    char digest[RF_SHA256_HEX];
    rf_domain_digest(guest, digest);
    return build(guest, with_seed, digest);
}
