/* SPDX-License-Identifier: GPL-3.0-or-later */
/* ustar, with the GNU and pax extensions that exporters use for long names and for members of 8 GiB or more. */
#include "postinstall/import/ova.h"

#include "base/core/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <string.h>
#include <tar.h>

enum { BLOCK = 512, EXTENSION_MAX = 65536, HEADERS_MAX = 1024 };

struct header {
    char name[100], ownership[24], size[12], time[12], checksum[8], type, link[100];
    char magic[8], names_and_device[80], prefix[155], padding[12];
};
static_assert(sizeof(struct header) == BLOCK, "a header is one block");

struct reader {
    int fd;
    uint64_t offset, length;
    char *name, *size; /* what extension headers have set for the next member */
};

static void reader_clear(struct reader *reader)
{
    rf_guard_fd(&reader->fd);
    free(reader->name);
    free(reader->size);
}

static int damaged(rf_error **err)
{
    return rf_fail(err, RF_FAILED, "the archive is damaged; copy or export it again");
}

static int truncated(rf_error **err)
{
    return rf_fail(err, RF_FAILED, "the archive is truncated; copy or export it again");
}

/* Octal, or base 256 if the first bit is set. UINT64_MAX if it is too large. */
static uint64_t number(const char *field, size_t size)
{
    rf_autofree char *digits = rf_format("%.*s", (int)size, field);
    uint64_t value = 0;
    if ((unsigned char)field[0] != 0x80)
        return strtoull(digits, NULL, 8);
    for (size_t i = 1; i < size; i++)
        value = value >> 56 ? UINT64_MAX : value << 8 | (unsigned char)field[i];
    return value;
}

static bool checksum_matches(const struct header *header)
{
    struct header blanked = *header;
    uint64_t sum = 0;
    memset(blanked.checksum, ' ', sizeof(blanked.checksum));
    for (size_t i = 0; i < BLOCK; i++)
        sum += ((const unsigned char *)&blanked)[i];
    return sum == number(header->checksum, sizeof(header->checksum));
}

static void replace(char **text, const char *value)
{
    free(*text);
    *text = rf_strdup(value);
}

/* Records are "LENGTH KEY=VALUE\n". */
static int read_pax(struct reader *reader, char *records, size_t size, rf_error **err)
{
    for (size_t at = 0, length; at < size; at += length) {
        char *key;
        length = strtoul(records + at, &key, 10);
        if (length == 0 || length > size - at || records[at + length - 1] != '\n')
            return damaged(err);
        records[at + length - 1] = '\0';
        if (rf_starts_with(key, " path="))
            replace(&reader->name, key + strlen(" path="));
        if (rf_starts_with(key, " size="))
            replace(&reader->size, key + strlen(" size="));
        if (rf_starts_with(key, " GNU.sparse."))
            return rf_fail(err, RF_FAILED, "the archive has a sparse member; unpack it with tar and import the OVF");
    }
    return 0;
}

static int read_extension(struct reader *reader, char type, uint64_t size, rf_error **err)
{
    if (size > EXTENSION_MAX)
        return damaged(err);
    rf_autofree char *text = rf_alloc(size + 1);
    if (pread(reader->fd, text, size, (off_t)reader->offset) != (ssize_t)size)
        return truncated(err);
    if (type == 'L')
        replace(&reader->name, text);
    return type == 'x' ? read_pax(reader, text, size, err) : 0;
}

bool rf_ova_relative_name(const char *name)
{
    rf_autofree char *framed = rf_format("/%s/", name);
    for (const char *c = name; *c; c++)
        if ((unsigned char)*c < ' ' || *c == '\x7f')
            return false;
    return !strstr(framed, "//") && !strstr(framed, "/./") && !strstr(framed, "/../") && !rf_starts_with(name, "file:");
}

static int add_member(struct reader *reader, const struct header *header, uint64_t size, json_t *members,
                      rf_error **err)
{
    const bool prefixed = memcmp(header->magic, TMAGIC, TMAGLEN) == 0 && *header->prefix; /* GNU has times there */
    rf_autofree char *path =
        reader->name ? RF_STEAL(reader->name)
                     : rf_format("%.155s%s%.100s", prefixed ? header->prefix : "", prefixed ? "/" : "", header->name);
    const char *name = strncmp(path, "./", 2) == 0 ? path + 2 : path;
    free(RF_STEAL(reader->size));
    if (header->type == DIRTYPE)
        return 0;
    if (!rf_ova_relative_name(name))
        return rf_fail(err, RF_FAILED, "the archive has a member with a path that leads outside it");
    if (header->type != REGTYPE && header->type != AREGTYPE)
        return rf_fail(err, RF_FAILED, "the archive's member %s is a link or special file", name);
    if (json_object_get(members, name))
        return rf_fail(err, RF_FAILED, "the archive has two members named %s", name);
    json_t *member = json_pack("{s:I,s:I}", "offset", (json_int_t)reader->offset, "length", (json_int_t)size);
    return json_object_set_new_nocheck(members, name, member);
}

/* 1 if a header was read, 0 at the end. Some exporters omit the blocks of zeroes that mark it. */
static int read_entry(struct reader *reader, json_t *members, rf_error **err)
{
    struct header header;
    const ssize_t got = pread(reader->fd, &header, BLOCK, (off_t)reader->offset);
    if (got < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read the archive");
    if (got == 0 || !header.name[0])
        return 0;
    if (got < BLOCK)
        return truncated(err);
    if (!checksum_matches(&header))
        return damaged(err);
    const bool extension = header.type == 'x' || header.type == 'g' || header.type == 'L';
    const uint64_t size =
        reader->size && !extension ? strtoull(reader->size, NULL, 10) : number(header.size, sizeof(header.size));
    reader->offset += BLOCK;
    if (reader->offset > reader->length || size > reader->length - reader->offset)
        return truncated(err);
    if ((extension ? read_extension(reader, header.type, size, err) : add_member(reader, &header, size, members, err)) <
        0)
        return -1;
    reader->offset += (size + BLOCK - 1) / BLOCK * BLOCK;
    return 1;
}

json_t *rf_ova_members(const char *path, rf_error **err)
{
    RF_CLEANUP(reader_clear) struct reader reader = {.fd = open(path, O_RDONLY | O_CLOEXEC)};
    rf_autojson json_t *members = json_object();
    const off_t length = reader.fd < 0 ? -1 : lseek(reader.fd, 0, SEEK_END);
    int more = length < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", path) : 1;
    reader.length = (uint64_t)length;
    for (unsigned i = 0; more > 0; i++)
        more = i < HEADERS_MAX ? read_entry(&reader, members, err)
                               : rf_fail(err, RF_FAILED, "the archive has too many members for an OVA");
    return more < 0 ? NULL : RF_STEAL(members);
}

bool rf_ova_detect(const char *path)
{
    struct header header;
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && pread(fd, &header, BLOCK, 0) == BLOCK && memcmp(header.magic, TMAGIC, strlen(TMAGIC)) == 0;
}
