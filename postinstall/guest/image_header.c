/* SPDX-License-Identifier: GPL-3.0-or-later */
/* QEMU's documentation, "The QCOW2 image format" (docs/interop/qcow2.txt), and the first bytes of what else is offered as a disk. */
#include "postinstall/guest/image_header.h"

#include "base/core/guard.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

enum {
    HEADER = 512,       /* one sector: holds every field that is looked at */
    BACKING_OFFSET = 8, /* of the backing file's name; 0: none */
    VIRTUAL_SIZE = 24,  /* bytes of the disk */
    CRYPT_METHOD = 32,  /* 0: none */
    INCOMPATIBLE = 72,  /* feature bits, from version 3 on */
    EXTERNAL_DATA = 1 << 2,
    BOOT_SIGNATURE = 510, /* 0x55 0xaa: an MBR, a protective one before a GPT too, or a FAT's first sector */
};

static const unsigned char qcow2_magic[4] = {'Q', 'F', 'I', 0xfb};

static const struct {
    size_t at, size;
    const char *bytes, *name;
} others[] = {
    {0, 4, "QFI\xfb", "a qcow2 image; set 'format: qcow2'"},
    {0, 6,
     "\xfd"
     "7zXZ\0",
     "an xz-compressed file; decompress it and specify the URL and checksum of the result"},
    {0, 2, "\x1f\x8b", "a gzip-compressed file; decompress it and specify the URL and checksum of the result"},
    {0, 3, "BZh", "a bzip2-compressed file; decompress it and specify the URL and checksum of the result"},
    {0, 4, "\x28\xb5\x2f\xfd", "a zstd-compressed file; decompress it and specify the URL and checksum of the result"},
    {0, 4, "PK\x03\x04", "a ZIP archive; extract the image and specify its URL and checksum"},
    {0, 4, "KDMV", "a VMDK image; convert it with qemu-img and specify the new file's URL and checksum"},
    {0, 8, "vhdxfile", "a VHDX image; convert it with qemu-img and specify the new file's URL and checksum"},
    {0, 8, "conectix", "a VHD image; convert it with qemu-img and specify the new file's URL and checksum"},
    {64, 4, "\x7f\x10\xda\xbe", "a VDI image; convert it with qemu-img and specify the new file's URL and checksum"},
    {257, 5, "ustar", "a tar archive (possibly an OVA); extract the image and specify its URL and checksum"},
    {0, 5, "<!DOC", "a web page; specify the URL of the image file itself"},
    {0, 5, "<html", "a web page; specify the URL of the image file itself"},
};

/* What it is instead; NULL: nothing that is known. */
static const char *other_name(const unsigned char *header)
{
    for (size_t i = 0; i < RF_COUNT(others); i++)
        if (memcmp(header + others[i].at, others[i].bytes, others[i].size) == 0)
            return others[i].name;
    return NULL;
}

static uint64_t number(const unsigned char *header, size_t at)
{
    uint64_t value;
    memcpy(&value, header + at, sizeof(value));
    return be64toh(value);
}

static uint32_t small_number(const unsigned char *header, size_t at)
{
    uint32_t value;
    memcpy(&value, header + at, sizeof(value));
    return be32toh(value);
}

/* A disk that boots a PC ends its first sector with these two bytes, whatever partitions it has. */
static bool boots(const unsigned char *header)
{
    return header[BOOT_SIGNATURE] == 0x55 && header[BOOT_SIGNATURE + 1] == 0xaa;
}

int rf_image_check_qcow2(const unsigned char *header, uint64_t *ret_size, rf_error **err)
{
    const char *known = other_name(header), *raw = boots(header) ? "a raw image; set 'format: raw'" : NULL;
    const char *other = known ? known : raw;
    if (memcmp(header, qcow2_magic, sizeof(qcow2_magic)) != 0)
        return rf_fail(err, RF_FAILED, "not a qcow2 image%s%s", other ? ", but " : "; specify its actual format",
                       other ? other : "");
    const uint32_t version = small_number(header, 4);
    if (version != 2 && version != 3)
        return rf_fail(err, RF_FAILED, "unsupported qcow2 version %u; versions 2 and 3 are supported", version);
    if (number(header, BACKING_OFFSET) != 0)
        return rf_fail(err, RF_FAILED, "the image depends on a backing file; provide a standalone image");
    if (version >= 3 && (number(header, INCOMPATIBLE) & EXTERNAL_DATA))
        return rf_fail(err, RF_FAILED, "the image uses an external data file; provide a standalone image");
    if (small_number(header, CRYPT_METHOD) != 0)
        return rf_fail(err, RF_FAILED, "the image is encrypted; provide an unencrypted image");
    *ret_size = number(header, VIRTUAL_SIZE);
    return 0;
}

/* Anything is a raw image; what is wanted is one that boots. */
static int check_raw(const unsigned char *header, uint64_t file_size, uint64_t *ret_size, rf_error **err)
{
    const char *other = other_name(header);
    if (other)
        return rf_fail(err, RF_FAILED, "not a raw image, but %s", other);
    if (!boots(header))
        return rf_fail(
            err, RF_FAILED,
            "not a bootable raw disk image: the first sector has no boot signature; specify its actual format");
    *ret_size = file_size;
    return 0;
}

/* El Torito, 2.0: the boot record is the volume descriptor in sector 17. */
int rf_image_check_iso(const char *path, rf_error **err)
{
    static const char boot_record[] = "CD001\1EL TORITO SPECIFICATION";
    char found[sizeof(boot_record)] = "";
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0 || pread(fd, found, sizeof(found) - 1, 17 * 2048 + 1) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", path);
    if (strcmp(found, boot_record) != 0)
        return rf_fail(err, RF_FAILED, "not a bootable ISO image; specify the URL of the uncompressed ISO");
    return 0;
}

/* ECMA-119, 8.4: the primary volume descriptor in sector 16 has the number of sectors, big-endian at offset 84. */
int rf_image_check_cdrom(const char *path, rf_error **err)
{
    unsigned char descriptor[HEADER] = {0};
    struct stat status;
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 || fstat(fd, &status) < 0 || pread(fd, descriptor, sizeof(descriptor), 16 * 2048) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", path);
    if (!S_ISREG(status.st_mode) || memcmp(descriptor, "\1CD001", strlen("\1CD001")) != 0)
        return rf_fail(err, RF_FAILED, "%s is not an ISO image; decompress it first if it is compressed", path);
    if ((uint64_t)small_number(descriptor, 84) * 2048 > (uint64_t)status.st_size)
        return rf_fail(err, RF_FAILED, "%s is truncated; copy or download it again", path);
    return 0;
}

int rf_image_header(const char *path, const char *format, uint64_t *ret_size, rf_error **err)
{
    unsigned char header[HEADER] = {0};
    struct stat status;
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0 || fstat(fd, &status) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", path);
    const ssize_t got = pread(fd, header, sizeof(header), 0);
    if (got < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", path);
    if (got < HEADER)
        return rf_fail(
            err, RF_FAILED,
            "the file has only %zd bytes, too few for a disk image; specify the URL of the image file itself", got);
    if (strcmp(format, "qcow2") == 0)
        return rf_image_check_qcow2(header, ret_size, err);
    return check_raw(header, (uint64_t)status.st_size, ret_size, err);
}
