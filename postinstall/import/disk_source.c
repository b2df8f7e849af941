/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Offsets are from the formats' specifications, and from QEMU's block drivers for VDI. */
#include "postinstall/import/disk_source.h"

#include "base/core/memory.h"
#include "postinstall/guest/image_header.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

enum {
    SECTOR = 512,
    MBR_TABLE = 446,
    MBR_ENTRY = 16,
    MBR_PROTECTIVE = 0xee,
    GPT_BACKUP = 32,
    VMDK_CAPACITY = 12, /* 0: QEMU follows the embedded descriptor */
    VHD_SIZE = 48,
    VHD_TYPE = 60,
    VHD_FIXED = 2,
    VHD_DYNAMIC = 3,
    VDI_TYPE = 76,
    VDI_FIXED = 2, /* 1 is dynamic; higher types have a parent */
};

#define DESCRIPTOR_REFUSAL                                                                                             \
    "this VMDK is only a descriptor of external extents; import its -flat.vmdk file if the VM has no snapshots, or "   \
    "export the VM as an OVA"

struct sectors {
    unsigned char first[2 * SECTOR], last[SECTOR];
    uint64_t length;
};

#define UNLESS_BACKUP ", or if it is a vzdump backup, give it as the only file"
#define BACKUP_SERVER_REFUSAL                                                                                          \
    "this file of Proxmox Backup Server holds no disk data; 'proxmox-backup-client restore SNAPSHOT drive-scsi0.img "  \
    "FILE' writes a raw image that can be imported"
#define MAGIC(text) text, sizeof(text) - 1

static const struct {
    size_t at;
    const char *magic;
    size_t size;
    const char *format, *refusal;
} kinds[] = {
    {0, MAGIC("QFI\xfb"), "qcow2", NULL},
    {0, MAGIC("KDMV"), "vmdk", NULL},
    {0, MAGIC("vhdxfile"), "vhdx", NULL},
    {0, MAGIC("conectix"), "vpc", NULL},
    {64, MAGIC("\x7f\x10\xda\xbe"), "vdi", NULL},
    {0, MAGIC("COWD"), NULL, RF_SNAPSHOT_REFUSAL},
    {0, MAGIC("\xbe\xba\xfe\xca\0\0\0\0"), NULL, RF_SNAPSHOT_REFUSAL}, /* SEsparse */
    {0, MAGIC("# Disk DescriptorFile"), NULL, DESCRIPTOR_REFUSAL},
    {0, MAGIC("VMA\0"), NULL, "this is a vzdump backup, which must be the only file given"},
    {0, MAGIC("\x2f\x7f\x41\xed\x91\xfd\x0f\xcd"), NULL, BACKUP_SERVER_REFUSAL}, /* .fidx */
    {0, MAGIC("\x1c\x91\x4e\xa5\x19\xba\xb3\xcd"), NULL, BACKUP_SERVER_REFUSAL}, /* .didx */
    {0, MAGIC("\x1f\x8b\x08"), NULL, "the file is gzip-compressed; decompress it first" UNLESS_BACKUP},
    {0, MAGIC("\3757zXZ\0"), NULL, "the file is xz-compressed; decompress it first"},
    {0, MAGIC("\x28\xb5\x2f\xfd"), NULL, "the file is zstd-compressed; decompress it first" UNLESS_BACKUP},
    {0, MAGIC("P*M\x18"), NULL, "the file is zstd-compressed; decompress it first" UNLESS_BACKUP},
    {0, MAGIC("\x89LZO"), NULL, "the file is LZO-compressed; decompress it first" UNLESS_BACKUP},
    {0, MAGIC("BZh"), NULL, "the file is bzip2-compressed; decompress it first"},
    {0, MAGIC("PK\x03\x04"), NULL, "this is a ZIP archive; extract it first"},
    {0, MAGIC("<?xml"), NULL, "this is an XML file; an OVF descriptor must be the only file given"},
    {257, MAGIC("ustar"), NULL, "this is a tar archive; an OVA must be the only file given"},
};

static uint64_t little_endian(const unsigned char *bytes, size_t size)
{
    uint64_t value = 0;
    while (size--)
        value = value << 8 | bytes[size];
    return value;
}

static uint64_t big_endian(const unsigned char *bytes, size_t size)
{
    uint64_t value = 0;
    for (size_t i = 0; i < size; i++)
        value = value << 8 | bytes[i];
    return value;
}

static int truncated(const char *evidence, rf_error **err)
{
    return rf_fail(err, RF_FAILED, "the image is truncated (%s); copy or export it again", evidence);
}

static bool has_vhd_footer(const struct sectors *sectors)
{
    return memcmp(sectors->last, MAGIC("conectix")) == 0;
}

/* QEMU would read a differencing VHD as if its parent held zeroes. */
static int check_vhd(const struct sectors *sectors, rf_error **err)
{
    const uint64_t type = big_endian(sectors->last + VHD_TYPE, 4);
    if (!has_vhd_footer(sectors))
        return truncated("the VHD footer is missing", err);
    if (type != VHD_FIXED && type != VHD_DYNAMIC)
        return rf_fail(err, RF_FAILED, RF_SNAPSHOT_REFUSAL);
    if (type == VHD_FIXED && big_endian(sectors->last + VHD_SIZE, 8) > sectors->length - SECTOR)
        return truncated("the file is smaller than its disk", err);
    return 0;
}

static bool has_boot_signature(const struct sectors *sectors)
{
    return little_endian(sectors->first + SECTOR - 2, 2) == 0xaa55;
}

/* The number of sectors that the partition table covers; 0 if there is none. */
static uint64_t partitioned_sectors(const struct sectors *sectors)
{
    const unsigned char *gpt = sectors->first + SECTOR;
    uint64_t end = 0;
    for (size_t i = 0; has_boot_signature(sectors) && i < 4; i++) {
        const unsigned char *entry = sectors->first + MBR_TABLE + i * MBR_ENTRY;
        const uint64_t last = little_endian(entry + 8, 4) + little_endian(entry + 12, 4);
        if (entry[0] & 0x7f) /* code or text, as in a file system's boot sector */
            return 0;
        if (entry[4] == MBR_PROTECTIVE)
            return memcmp(gpt, MAGIC("EFI PART")) == 0 ? little_endian(gpt + GPT_BACKUP, 8) + 1 : 0;
        if (entry[4] && last > end)
            end = last;
    }
    return end;
}

/* A raw image records no size, so only its partition table can show that a part is missing. */
static int check_raw(const struct sectors *sectors, bool boot, rf_error **err)
{
    if (boot && !has_boot_signature(sectors))
        return rf_fail(err, RF_FAILED,
                       "neither a VMDK, VHDX, VHD, VDI or qcow2 image nor a bootable raw disk: the first sector has no "
                       "boot signature; name the boot disk first; if this is a vzdump backup, it is damaged");
    if (partitioned_sectors(sectors) > sectors->length / SECTOR)
        return truncated("its partition table describes a larger disk", err);
    return 0;
}

static int read_sectors(const struct rf_disk_source *source, struct sectors *sectors, rf_error **err)
{
    const size_t first = source->length < sizeof(sectors->first) ? source->length : sizeof(sectors->first);
    rf_autofd int fd = open(source->path, O_RDONLY | O_CLOEXEC);
    const uint64_t last = source->length < SECTOR ? 0 : source->length - SECTOR;
    if (fd < 0 || pread(fd, sectors->first, first, (off_t)source->offset) < 0 ||
        pread(fd, sectors->last, SECTOR, (off_t)(source->offset + last)) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", source->path);
    sectors->length = source->length;
    return 0;
}

/* A fixed VHD is a raw image with a footer. Once that is cut off, only the name tells them apart. */
static bool is_fixed_vhd(const struct rf_disk_source *source, const struct sectors *sectors)
{
    const char *extension = strrchr(source->name, '.');
    return has_vhd_footer(sectors) || (extension && strcasecmp(extension, ".vhd") == 0);
}

int rf_disk_source_identify(struct rf_disk_source *source, bool boot, rf_error **err)
{
    struct sectors sectors = {0};
    if (read_sectors(source, &sectors, err) < 0)
        return -1;
    size_t kind = 0;
    while (kind < RF_COUNT(kinds) && memcmp(sectors.first + kinds[kind].at, kinds[kind].magic, kinds[kind].size) != 0)
        kind++;
    if (kind < RF_COUNT(kinds) && kinds[kind].refusal)
        return rf_fail(err, RF_FAILED, "%s", kinds[kind].refusal);
    if (source->length < SECTOR)
        return rf_fail(err, RF_FAILED, "the file has only %" PRIu64 " bytes, too few for a disk image", source->length);
    source->format = kind < RF_COUNT(kinds) ? kinds[kind].format : is_fixed_vhd(source, &sectors) ? "vpc" : "raw";
    if (strcmp(source->format, "qcow2") == 0)
        return rf_image_check_qcow2(sectors.first, &source->size, err);
    if (strcmp(source->format, "vpc") == 0)
        return check_vhd(&sectors, err);
    if (strcmp(source->format, "vmdk") == 0 && little_endian(sectors.first + VMDK_CAPACITY, 8) == 0)
        return rf_fail(err, RF_FAILED, DESCRIPTOR_REFUSAL);
    if (strcmp(source->format, "vdi") == 0 && little_endian(sectors.first + VDI_TYPE, 4) > VDI_FIXED)
        return rf_fail(err, RF_FAILED, RF_SNAPSHOT_REFUSAL);
    return strcmp(source->format, "raw") == 0 ? check_raw(&sectors, boot, err) : 0;
}

int rf_disk_source_open(struct rf_disk_source *source, const char *file, rf_error **err)
{
    struct stat status;
    *source = (struct rf_disk_source){.name = rf_strdup(file), .path = realpath(file, NULL)};
    if (!source->path || stat(source->path, &status) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", file);
    source->device = S_ISBLK(status.st_mode);
    if (!source->device && !S_ISREG(status.st_mode))
        return rf_fail(err, RF_FAILED, "%s is neither a regular file nor a block device", file);
    rf_autofd int fd = open(source->path, O_RDONLY | O_CLOEXEC);
    const off_t length = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
    if (length < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", file);
    source->length = (uint64_t)length;
    return 0;
}

void rf_disk_source_clear(struct rf_disk_source *source)
{
    free(source->name);
    free(source->path);
    json_decref(source->parts);
    *source = (struct rf_disk_source){0};
}
