/* SPDX-License-Identifier: GPL-3.0-or-later */
/* An appliance from Proxmox VE: a vzdump backup, or only a VM's configuration. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/import/appliance.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>

#define CONTAINER_CONFIG "./etc/vzdump/pct.conf"

enum { CONFIG_MAX = 1 << 20 };

static int add_disk(struct rf_appliance *appliance, const char *file, const char *name, uint64_t size, unsigned stream,
                    rf_error **err)
{
    struct rf_disk_source *disk = rf_appliance_next_disk(appliance, err);
    if (disk)
        *disk = (struct rf_disk_source){.name = rf_format("%s:%s", file, name),
                                        .format = stream ? "vma" : "not included",
                                        .size = size,
                                        .stream = stream};
    return disk ? 0 : -1;
}

/* 0 if the backup lacks that drive. */
static unsigned stream_of(const struct rf_appliance *appliance, const char *drive)
{
    const struct rf_vma_stream *streams = rf_vma_streams(rf_vzdump_archive(appliance->backup));
    rf_autofree char *usual = rf_format("drive-%s", drive);
    const char *name = rf_json_string(appliance->pve.streams, drive) ?: usual;
    for (unsigned id = 1; id < RF_VMA_SLOTS; id++)
        if (streams[id].size && strcmp(streams[id].name, name) == 0)
            return id;
    return 0;
}

static bool is_firmware(const char *stream)
{
    return strstr(stream, "efidisk") || strstr(stream, "tpmstate") || strcmp(stream, "vmstate") == 0;
}

/* A stream that the configuration does not name becomes a further disk, because it may be the only copy. */
static int add_streams(struct rf_appliance *appliance, const char *file, rf_error **err)
{
    const struct rf_vma_stream *streams = rf_vma_streams(rf_vzdump_archive(appliance->backup));
    bool taken[RF_VMA_SLOTS] = {false};
    for (size_t i = 0; i < json_array_size(appliance->pve.disks); i++) {
        const char *drive = json_string_value(json_array_get(appliance->pve.disks, i));
        const unsigned id = stream_of(appliance, drive);
        if (!id && !i)
            return rf_fail(err, RF_FAILED, "the backup lacks the boot disk %s; include it, and back up again", drive);
        if (!id)
            rf_pve_drop(&appliance->pve, drive, "a disk that is not in the backup; copy its data separately");
        else if (!taken[id] && add_disk(appliance, file, drive, streams[id].size, id, err) < 0)
            return -1;
        taken[id] = true;
    }
    for (unsigned id = 1; id < RF_VMA_SLOTS; id++)
        if (streams[id].size && !taken[id] && !is_firmware(streams[id].name) &&
            add_disk(appliance, file, streams[id].name, streams[id].size, id, err) < 0)
            return -1;
    return appliance->count ? 0 : rf_fail(err, RF_FAILED, "the backup has no disk");
}

static int open_backup(struct rf_appliance *appliance, const char *file, rf_error **err)
{
    const rf_vma *archive = rf_vzdump_archive(appliance->backup);
    rf_autofree char *text = rf_vma_file(archive, "qemu-server.conf"), *rules = rf_vma_file(archive, "qemu-server.fw");
    if (!text)
        return rf_fail(err, RF_FAILED, "the backup has no VM configuration; create it with vzdump");
    if (rf_pve_config_parse(text, &appliance->pve, &appliance->ovf, err) < 0)
        return -1;
    if (rules)
        rf_pve_drop(&appliance->pve, "firewall", "the VM's rules; set `open` and `reach`");
    return add_streams(appliance, file, err);
}

static int open_configuration(struct rf_appliance *appliance, const char *file, const char *text, rf_error **err)
{
    if (rf_pve_config_parse(text, &appliance->pve, &appliance->ovf, err) < 0)
        return -1;
    for (size_t i = 0; i < json_array_size(appliance->pve.disks); i++) {
        const char *drive = json_string_value(json_array_get(appliance->pve.disks, i));
        const uint64_t size = rf_pve_disk_size(&appliance->pve, drive);
        if (!size)
            rf_pve_drop_property(&appliance->pve, drive, "size",
                                 "unknown; replace the placeholder of 1 GiB with the disk's size");
        if (add_disk(appliance, file, drive, size, 0, err) < 0)
            return -1;
    }
    return 0;
}

/* NULL if the file is no configuration. */
static char *read_configuration(const struct rf_disk_source *file)
{
    rf_autofree char *text = NULL;
    size_t size = 0;
    const bool read = file->length <= CONFIG_MAX && rf_read_file(file->path, CONFIG_MAX, &text, &size, NULL) == 0;
    return read && rf_pve_config_detect(text, size) ? RF_STEAL(text) : NULL;
}

int rf_appliance_open_pve(struct rf_appliance *appliance, const struct rf_disk_source *file, rf_error **err)
{
    const int found = rf_vzdump_open(file->path, &appliance->backup, err);
    if (found)
        return found < 0 || open_backup(appliance, file->name, err) < 0 ? -1 : 1;
    rf_autofree char *text = read_configuration(file);
    return !text ? 0 : open_configuration(appliance, file->name, text, err) < 0 ? -1 : 1;
}

int rf_appliance_take_configuration(struct rf_appliance *appliance, const struct rf_disk_source *file, rf_error **err)
{
    rf_autofree char *text = read_configuration(file);
    if (text && appliance->pve.keys)
        return rf_fail(err, RF_FAILED, "this is a second VM configuration; give the files of one VM");
    return !text ? 0 : rf_pve_config_parse(text, &appliance->pve, &appliance->ovf, err) < 0 ? -1 : 1;
}

/* Images with other names keep their order, after the known ones. */
static size_t rank_of(const struct rf_pve_config *config, const struct rf_disk_source *disk)
{
    const char *drive = rf_pve_drive_of(config, disk->name) ?: "";
    size_t rank = 0;
    while (rank < json_array_size(config->disks) &&
           strcmp(json_string_value(json_array_get(config->disks, rank)), drive) != 0)
        rank++;
    return rank;
}

static void drop_firmware_images(struct rf_appliance *appliance)
{
    size_t kept = 0;
    for (size_t i = 0; i < appliance->count; i++) {
        struct rf_disk_source disk = appliance->disks[i];
        appliance->disks[i] = (struct rf_disk_source){0};
        if (is_firmware(rf_pve_drive_of(&appliance->pve, disk.name) ?: ""))
            rf_disk_source_clear(&disk);
        else
            appliance->disks[kept++] = disk;
    }
    appliance->count = kept;
}

/* Not if the boot disk has another name, because the given order then says which one it is. */
static void sort_images(struct rf_appliance *appliance)
{
    struct rf_disk_source *disks = appliance->disks;
    bool boot = false;
    for (size_t i = 0; i < appliance->count; i++)
        boot |= rank_of(&appliance->pve, &disks[i]) == 0;
    for (size_t i = 1; boot && i < appliance->count; i++)
        for (size_t at = i; at && rank_of(&appliance->pve, &disks[at]) < rank_of(&appliance->pve, &disks[at - 1]);
             at--) {
            const struct rf_disk_source moved = disks[at];
            disks[at] = disks[at - 1];
            disks[at - 1] = moved;
        }
}

int rf_appliance_match_images(struct rf_appliance *appliance, rf_error **err)
{
    drop_firmware_images(appliance);
    sort_images(appliance);
    if (appliance->count < json_array_size(appliance->pve.disks))
        rf_pve_drop(&appliance->pve, "disks", "the VM has more disks than images were given");
    return appliance->count ? 0
                            : rf_fail(err, RF_FAILED, "these are only UEFI variables or TPM state; add the VM's disks");
}

/* The archive begins with the container's configuration. A compressed one is known only by its name. */
int rf_appliance_refuse_container(const struct rf_disk_source *file, rf_error **err)
{
    char member[sizeof(CONTAINER_CONFIG)] = "";
    rf_autofd int fd = open(file->path, O_RDONLY | O_CLOEXEC);
    const bool listed = read(fd, member, sizeof(member)) > 0 && memcmp(member, CONTAINER_CONFIG, sizeof(member)) == 0;
    if (!listed && fnmatch("*/vzdump-lxc-*.tar*", file->path, 0) != 0)
        return 0;
    return rf_fail(
        err, RF_FAILED,
        "this is the backup of an LXC container, which has no kernel or boot loader; add a guest of the recipe "
        "`debian` or `containers`, and copy the container's data from this tar archive into it");
}
