/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/import/pve_config.h"

#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"

#include <ctype.h>
#include <string.h>
#include <uuid/uuid.h>

#define STREAM_MAP "#qmdump#map:"
#define KEY_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789_-"

enum { CORES_MAX = 8192, MEBIBYTES_MAX = 1 << 26, DEFAULT_MEBIBYTES = 512, UNITS = 32, NAME_MAX_LENGTH = 63 };

static const char *const buses[] = {"ide", "sata", "scsi", "virtio"};

/* Read below, or without effect on the guest. */
static const char *const accounted[] = {
    "agent",     "balloon", "bios",    "boot",   "bootdisk", "cores", "description", "digest", "hotplug",
    "localtime", "lock",    "machine", "memory", "meta",     "name",  "numa",        "ostype", "parent",
    "scsihw",    "smbios1", "sockets", "tablet", "tags",     "vcpus", "vmgenid"};

static const struct {
    const char *prefix, *why;
} reasons[] = {
    {"efidisk",
     "UEFI variables, including boot entries and own keys; with `tpm`, Microsoft's of 2011 and 2023 are enrolled"},
    {"tpmstate", "the TPM's state; turn off BitLocker first, or keep its recovery key; `tpm` also enables Secure Boot"},
    {"hostpci", "a PCI device of the host"},
    {"usb", "a USB device of the host"},
    {"net", "a further NIC; `bridge` gives the guest a second one"},
    {"unused", "a detached disk"},
    {"virtiofs", "a directory of the host"},
    {"ipconfig", "cloud-init's network settings; use DHCP"},
    {"cpu", "CPU settings; the guest gets the node's CPU"},
    {"onboot", "every guest of the profile starts with its node"},
    {"", "has no equivalent"},
};

static size_t key_length(const char *line)
{
    const size_t length = strspn(line, KEY_CHARACTERS);
    return islower((unsigned char)*line) && line[length] == ':' ? length : 0;
}

/* Other files, such as YAML, have the same syntax. */
static bool has_known_key(const char *text)
{
    static const char *const others[] = {"ide0", "sata0", "scsi0", "virtio0", "vga"};
    rf_autofree char *lines = rf_format("\n%s", text);
    for (size_t i = 0; i < RF_COUNT(accounted) + RF_COUNT(others); i++) {
        const char *key = i < RF_COUNT(accounted) ? accounted[i] : others[i - RF_COUNT(accounted)];
        rf_autofree char *start = rf_format("\n%s:", key);
        if (strstr(lines, start))
            return true;
    }
    return false;
}

bool rf_pve_config_detect(const char *text, size_t size)
{
    const char *line = text;
    while (*line == '#' || *line == '\r' || *line == '\n')
        line += strcspn(line, "\n") + (strchr(line, '\n') != NULL);
    return strlen(text) == size && key_length(line) && has_known_key(text);
}

static void take_line(struct rf_pve_config *config, char *line)
{
    const size_t length = key_length(line);
    if (rf_starts_with(line, STREAM_MAP)) {
        char *rest = line + strlen(STREAM_MAP), *drive = strsep(&rest, ":"), *stream = strsep(&rest, ":");
        json_object_set_new(config->streams, drive, json_string(stream));
    } else if (length) {
        line[length] = '\0';
        json_object_set_new(config->keys, line, json_string(line + length + 1 + strspn(line + length + 1, " ")));
    }
}

/* A backup has the map of its streams after any section. */
static void split(struct rf_pve_config *config, const char *text)
{
    rf_autofree char *copy = rf_strdup(text);
    bool in_section = false;
    for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
        char *end = line + strlen(rf_printable(line));
        while (end > line && end[-1] == ' ')
            *--end = '\0';
        in_section |= *line == '[';
        if (!in_section || *line == '#')
            take_line(config, line);
    }
}

static const char *value_of(const struct rf_pve_config *config, const char *key)
{
    return rf_json_string(config->keys, key) ?: "";
}

/* From "first,name=value,…"; with `is_default`, an item without a name counts too. The caller frees it; or NULL. */
static char *property(const struct rf_pve_config *config, const char *key, const char *name, bool is_default)
{
    rf_autofree char *copy = rf_strdup(value_of(config, key));
    for (char *rest = copy, *value; (value = strsep(&rest, ","));) {
        const char *own = strsep(&value, "=");
        if (value ? strcmp(own, name) == 0 : is_default && *own)
            return rf_strdup(value ?: own);
    }
    return NULL;
}

static bool property_is(const struct rf_pve_config *config, const char *key, const char *name, const char *wanted)
{
    rf_autofree char *value = property(config, key, name, false);
    return value && strcmp(value, wanted) == 0;
}

/* *number keeps its value if the key is absent. */
static int read_number(const struct rf_pve_config *config, const char *key, unsigned long max, unsigned long *number,
                       rf_error **err)
{
    rf_autofree char *text = property(config, key, "current", true);
    char *end = NULL;
    if (text)
        *number = strtoul(text, &end, 10);
    if (text && (*end || !*number || *number > max))
        return rf_fail(err, RF_FAILED, "its configuration has an invalid value for '%s'", key);
    return 0;
}

static int read_sizes(const struct rf_pve_config *config, struct rf_ovf *hardware, rf_error **err)
{
    unsigned long cores = 1, sockets = 1, mebibytes = DEFAULT_MEBIBYTES, plugged = 0;
    if (read_number(config, "cores", CORES_MAX, &cores, err) < 0 ||
        read_number(config, "sockets", CORES_MAX, &sockets, err) < 0 ||
        read_number(config, "vcpus", CORES_MAX, &plugged, err) < 0 ||
        read_number(config, "memory", MEBIBYTES_MAX, &mebibytes, err) < 0)
        return -1;
    hardware->cores = (unsigned)(plugged ?: cores * sockets);
    hardware->memory = mebibytes * RF_MIB;
    return 0;
}

void rf_pve_drop(struct rf_pve_config *config, const char *key, const char *why)
{
    json_object_set_new(config->dropped, key, json_string(why));
}

void rf_pve_drop_property(struct rf_pve_config *config, const char *key, const char *name, const char *why)
{
    rf_autofree char *full = rf_format("%s.%s", key, name);
    rf_pve_drop(config, full, why);
}

uint64_t rf_pve_disk_size(const struct rf_pve_config *config, const char *drive)
{
    rf_autofree char *text = property(config, drive, "size", false);
    rf_autofree char *with_unit = text ? rf_format("%s%s", text, text[strspn(text, "0123456789")] ? "" : " B") : NULL;
    uint64_t bytes = 0;
    return with_unit && rf_parse_size(with_unit, &bytes, NULL) == 0 ? bytes : 0;
}

/* "vm-102-disk-1" of "local:102/vm-102-disk-1.qcow2". */
static char *stem_of(const char *path)
{
    const char *name = path + strlen(path);
    while (name > path && !strchr("/:", name[-1]))
        name--;
    return rf_format("%.*s", (int)strcspn(name, "."), name);
}

/* Proxmox Backup Server names an image after its drive. */
const char *rf_pve_drive_of(const struct rf_pve_config *config, const char *file)
{
    rf_autofree char *stem = stem_of(file);
    for (void *at = json_object_iter(config->keys); at; at = json_object_iter_next(config->keys, at)) {
        const char *key = json_object_iter_key(at);
        rf_autofree char *volume = property(config, key, "file", true), *named = stem_of(volume ?: "");
        rf_autofree char *archive = rf_format("drive-%s", key);
        if ((*named && strchr(volume, ':') && strcmp(named, stem) == 0) ||
            strncmp(stem, archive, strlen(archive) + 1) == 0 ||
            (rf_starts_with(stem, archive) && stem[strlen(archive)] == '-'))
            return key;
    }
    return NULL;
}

static void drop_properties(struct rf_pve_config *config, const char *key, const char *const *names, const char *why)
{
    for (; *names; names++) {
        rf_autofree char *value = property(config, key, *names, false);
        if (value && strcmp(value, "0") != 0)
            rf_pve_drop_property(config, key, *names, why);
    }
}

/* "local:cloudinit" or "local:100/vm-100-cloudinit.qcow2". A storage's name may contain the word too. */
static bool is_cloud_init(const char *volume)
{
    const char *name = strrchr(volume, '/') ?: strchr(volume, ':');
    const char *word = strstr(name ?: volume, "cloudinit");
    return word && strcspn(word, ".") == strlen("cloudinit");
}

static void take_drive(struct rf_pve_config *config, const char *drive, json_t *disks, json_t *known)
{
    rf_autofree char *volume = property(config, drive, "file", true);
    json_object_set(known, drive, json_true());
    if (!property_is(config, drive, "media", "cdrom") && volume && !is_cloud_init(volume)) {
        json_object_set(disks, drive, json_true());
        if (rf_starts_with(volume, "/dev/"))
            rf_pve_drop_property(config, drive, "file",
                                 "a physical disk of the host; import a copy of it, or leave it out");
        drop_properties(config, drive, (const char *const[]){"serial", "wwn", "vendor", "product", "model", NULL},
                        "the disk's identity, on which a licence may depend");
        drop_properties(config, drive, (const char *const[]){"ro", "snapshot", NULL}, "the disk becomes writable");
    } else if (volume && strcmp(volume, "none") != 0)
        rf_pve_drop(config, drive, is_cloud_init(volume) ? "the cloud-init drive" : "the medium in a CD drive");
}

/* Without an order, Proxmox VE boots from the first disk by its own list of buses. */
static void list_disks(struct rf_pve_config *config, json_t *known)
{
    rf_autojson json_t *disks = json_object();
    for (size_t i = 0; i < RF_COUNT(buses) * UNITS; i++) {
        rf_autofree char *drive = rf_format("%s%zu", buses[i / UNITS], i % UNITS);
        if (json_object_get(config->keys, drive))
            take_drive(config, drive, disks, known);
    }
    rf_autofree char *order = property(config, "boot", "order", false) ?: rf_strdup(value_of(config, "bootdisk"));
    const char *drive;
    json_t *value;
    for (char *rest = order; !json_array_size(config->disks) && (drive = strsep(&rest, ";"));)
        if (json_object_del(disks, drive) == 0)
            json_array_append_new(config->disks, json_string(drive));
    json_object_foreach(disks, drive, value)
    {
        json_array_append_new(config->disks, json_string(drive));
    }
}

/* Windows boots only with the driver that its boot disk had. */
static const char *choose_drivers(struct rf_pve_config *config, bool windows)
{
    const char *boot = json_string_value(json_array_get(config->disks, 0)) ?: "";
    if (!*boot)
        rf_pve_drop(
            config, "boot",
            "the VM has no disk; it boots from a host device, a CD or the network, so the size below is a placeholder");
    if (windows && rf_starts_with(boot, "ide"))
        rf_pve_drop_property(config, boot, "bus",
                             "IDE becomes SATA, from which Windows may not boot; before the backup, add a small SATA "
                             "disk and boot once");
    if (rf_starts_with(boot, "virtio"))
        return "virtio";
    if (!rf_starts_with(boot, "scsi"))
        return "plain";
    if (rf_starts_with(value_of(config, "scsihw"), "virtio-scsi"))
        return "virtio-scsi";
    rf_pve_drop(config, "scsihw", "this SCSI controller; the disks become SATA disks, so the system needs that driver");
    return "plain";
}

static bool is_mac(const char *text)
{
    for (size_t i = 0; i < 17; i++)
        if (i % 3 == 2 ? text[i] != ':' : !isxdigit((unsigned char)text[i]))
            return false;
    return true;
}

/* Its address follows the model, as in "virtio=52:54:00:12:34:56", or has the name "macaddr". */
static void take_first_nic(struct rf_pve_config *config, json_t *known)
{
    for (size_t unit = 0; unit < UNITS; unit++) {
        rf_autofree char *key = rf_format("net%zu", unit), *tag = rf_format("%s.tag", key);
        const char *value = rf_json_string(config->keys, key);
        if (!value)
            continue;
        for (const char *at = value; !config->mac && (at = strchr(at, '=')); at++)
            config->mac = is_mac(at + 1) ? rf_format("%.17s", at + 1) : NULL;
        if (strstr(value, "tag="))
            rf_pve_drop(config, tag, "the NIC's VLAN; set `bridge` and `vlan`");
        drop_properties(config, key, (const char *const[]){"link_down", "mtu", "rate", "trunks", "firewall", NULL},
                        "this option of the NIC");
        if (!strstr(value, "virtio") && strcmp(config->drivers, "plain") != 0)
            rf_pve_drop(config, key, "the NIC's model; it becomes virtio, so the system needs that driver");
        json_object_set(known, key, json_true());
        return;
    }
}

static char *guest_name(const char *name)
{
    rf_autofree char *label = rf_format("%.*s", (int)strcspn(name, "."), name);
    const size_t length = strlen(label);
    for (char *c = label; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    const bool valid = islower((unsigned char)*label) && length <= NAME_MAX_LENGTH && label[length - 1] != '-' &&
                       strspn(label, KEY_CHARACTERS) == length && !strchr(label, '_') && strcmp(label, "null") != 0;
    return valid ? RF_STEAL(label) : NULL;
}

static bool is_on(const char *value)
{
    return strcmp(value, "1") == 0 || strcasecmp(value, "yes") == 0 || strcasecmp(value, "on") == 0 ||
           strcasecmp(value, "true") == 0;
}

static void read_platform(struct rf_pve_config *config, struct rf_ovf *hardware)
{
    rf_autofree char *uuid = property(config, "smbios1", "uuid", false);
    const bool uefi = strcmp(value_of(config, "bios"), "ovmf") == 0;
    uuid_t parsed;
    hardware->firmware = uefi ? "uefi" : "bios";
    hardware->tpm = uefi && json_object_get(config->keys, "tpmstate0");
    hardware->windows = *value_of(config, "ostype") == 'w';
    config->local_clock = *value_of(config, "localtime") ? is_on(value_of(config, "localtime")) : hardware->windows;
    config->uuid = uuid && uuid_parse(uuid, parsed) == 0 ? RF_STEAL(uuid) : NULL;
    if (strchr(value_of(config, "smbios1"), ','))
        rf_pve_drop(config, "smbios1", "all SMBIOS values but the UUID");
    config->name = guest_name(value_of(config, "name"));
}

/* Without the key, the machine is an i440fx. Only net0 is in slot 18. */
static void read_machine(struct rf_pve_config *config, bool windows)
{
    const bool q35 = strstr(value_of(config, "machine"), "q35");
    if (windows && !q35)
        rf_pve_drop(config, "machine", "i440fx becomes Q35, so Windows finds new devices and may ask for activation");
    else if (!windows && json_object_get(config->keys, "net0"))
        config->nic_name = q35 ? "enp6s18" : "ens18";
    else if (!windows && config->mac)
        rf_pve_drop(config, "machine", "the NIC's PCI slot; Linux will name it enp1s0, so configure that name first");
}

static void drop_unknown(struct rf_pve_config *config, json_t *known)
{
    const char *key;
    json_t *value;
    for (size_t i = 0; i < RF_COUNT(accounted); i++)
        json_object_set(known, accounted[i], json_true());
    json_object_foreach(config->keys, key, value)
    {
        size_t i = 0;
        while (!rf_starts_with(key, reasons[i].prefix))
            i++;
        if (!json_object_get(known, key))
            rf_pve_drop(config, key, reasons[i].why);
    }
}

int rf_pve_config_parse(const char *text, struct rf_pve_config *config, struct rf_ovf *hardware, rf_error **err)
{
    rf_autojson json_t *known = json_object();
    *config = (struct rf_pve_config){
        .keys = json_object(), .streams = json_object(), .disks = json_array(), .dropped = json_object()};
    split(config, text);
    if (*value_of(config, "arch") && strcmp(value_of(config, "arch"), "x86_64") != 0)
        return rf_fail(err, RF_FAILED, "it is not an x86-64 VM; containers and other architectures cannot be imported");
    if (read_sizes(config, hardware, err) < 0)
        return -1;
    read_platform(config, hardware);
    list_disks(config, known);
    config->drivers = choose_drivers(config, hardware->windows);
    take_first_nic(config, known);
    read_machine(config, hardware->windows);
    drop_unknown(config, known);
    return 0;
}

void rf_pve_config_clear(struct rf_pve_config *config)
{
    json_decref(config->keys);
    json_decref(config->streams);
    json_decref(config->disks);
    json_decref(config->dropped);
    free(config->name);
    free(config->mac);
    free(config->uuid);
    *config = (struct rf_pve_config){0};
}
