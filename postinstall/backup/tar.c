/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/tar.h"

#include "base/core/memory.h"

#include <errno.h>
#include <string.h>
#include <tar.h>

enum { BLOCK = 512, PAX_MAX = 65536 };

struct header {
    char name[100], ownership[24], size[12], time_and_checksum[20], type, link[100];
    char magic[8], names_and_device[80], prefix[155], padding[12];
};
_Static_assert(sizeof(struct header) == BLOCK, "a header is one block");

static int read_fully(int fd, char *bytes, size_t size, rf_error **err)
{
    for (size_t done = 0; done < size;) {
        const ssize_t got = TEMP_FAILURE_RETRY(read(fd, bytes + done, size - done));
        if (got <= 0)
            return got ? rf_fail_errno(err, RF_FAILED, errno, "cannot read the backup")
                       : rf_fail(err, RF_FAILED, "the backup's data ends early");
        done += (size_t)got;
    }
    return 0;
}

int rf_tar_read(struct rf_tar *tar, void *bytes, size_t size, rf_error **err)
{
    if (size > tar->unread)
        return rf_fail(err, RF_FAILED, "%s in the backup is too short", tar->name);
    tar->unread -= size;
    return read_fully(tar->fd, bytes, size, err);
}

static int skip_rest(struct rf_tar *tar, rf_error **err)
{
    char ignored[BLOCK];
    while (tar->unread)
        if (rf_tar_read(tar, ignored, tar->unread < BLOCK ? tar->unread : BLOCK, err) < 0)
            return -1;
    return 0;
}

/* Records are "LENGTH KEY=VALUE\n". */
static int read_pax_path(struct rf_tar *tar, char **path, rf_error **err)
{
    if (tar->size > PAX_MAX)
        return rf_fail(err, RF_FAILED, "the backup's archive is damaged");
    rf_autofree char *records = rf_alloc(tar->size + 1);
    if (rf_tar_read(tar, records, tar->size, err) < 0)
        return -1;
    for (size_t at = 0, length = 1; length && at < tar->size; at += length) {
        char *key;
        length = strtoul(records + at, &key, 10) % PAX_MAX;
        if (strncmp(key, " path=", strlen(" path=")) != 0)
            continue;
        key += strlen(" path=");
        free(*path);
        *path = rf_format("%.*s", (int)strcspn(key, "\n"), key);
    }
    return 0;
}

static int take_name(struct rf_tar *tar, const struct header *header, const char *long_name, rf_error **err)
{
    rf_autofree char *name =
        long_name ? rf_strdup(long_name)
                  : rf_format("%.155s%s%.100s", header->prefix, *header->prefix ? "/" : "", header->name);
    if (strchr("/.", *name) || strstr(name, "/.") || strlen(name) >= sizeof(tar->name))
        return rf_fail(err, RF_FAILED, "the backup contains a file with an invalid name");
    strcpy(tar->name, name);
    return 0;
}

int rf_tar_next(struct rf_tar *tar, rf_error **err)
{
    rf_autofree char *long_name = NULL;
    for (struct header header;;) {
        if (skip_rest(tar, err) < 0 || read_fully(tar->fd, (char *)&header, BLOCK, err) < 0)
            return -1;
        if (!header.name[0])
            return 0;
        rf_autofree char *digits = rf_format("%.12s", header.size);
        if (memcmp(header.magic, TMAGIC, strlen(TMAGIC)) != 0 || digits[strspn(digits, "01234567 ")])
            return rf_fail(err, RF_FAILED, "the backup's archive is damaged");
        tar->size = strtoull(digits, NULL, 8);
        tar->unread = (tar->size + BLOCK - 1) / BLOCK * BLOCK;
        if (header.type == REGTYPE)
            return take_name(tar, &header, long_name, err) < 0 ? -1 : 1;
        free(RF_STEAL(long_name));
        if (header.type == 'x' && read_pax_path(tar, &long_name, err) < 0)
            return -1;
    }
}
