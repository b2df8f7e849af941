/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Streams files and the initrd out of the ISO. Format: the kernel's early-userspace/buffer-format.rst. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "image/medium/netboot.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#define ARCHIVE_DIR "medium" /* where initrd/init expects the files */

static void put(void *data, const void *bytes, size_t size)
{
    struct rf_netboot_output *output = data;
    for (size_t done = 0; done < size && !output->error;) {
        const ssize_t wrote = write(output->fd, (const char *)bytes + done, size - done);
        if (wrote < 0)
            output->error = errno;
        else
            done += (size_t)wrote;
    }
    output->written += size;
    if (output->progress && !output->error)
        output->progress(output->data, size);
}

static int check(const struct rf_netboot_output *output, rf_error **err)
{
    return output->error ? rf_fail_errno(err, RF_FAILED, output->error, "write failed") : 0;
}

struct rf_netboot_file rf_netboot_text(const char *path, const char *text)
{
    return (struct rf_netboot_file){.place = {.path = path, .size = strlen(text)}, .bytes = text};
}

int rf_netboot_write_file(const rf_netboot *boot, const struct rf_netboot_file *file, struct rf_netboot_output *output,
                          rf_error **err)
{
    const struct rf_chunks chunks = {.take = put, .taker = output};
    if (file->bytes)
        put(output, file->bytes, file->place.size);
    else if (rf_read_chunks(boot->iso, file->place.offset, file->place.size, &chunks, err) < 0)
        return -1;
    return check(output, err);
}

static void align(struct rf_netboot_output *output)
{
    put(output, "\0\0\0", (4 - output->written % 4) % 4);
}

/* With a link count of 1 the inode number is ignored. An ISO extent's size always fits 32 bits. */
static void put_header(struct rf_netboot_output *output, const char *name, unsigned mode, uint64_t size)
{
    rf_autofree char *header = rf_format("070701%08x%08x%016x%08x%08x%08x%032x%08zx%08x%s", 0, mode, 0, 1, 0,
                                         (unsigned)size, 0, strlen(name) + 1, 0, name);
    align(output);
    put(output, header, strlen(header) + 1);
    align(output);
}

/* The kernel creates no missing parent directories, but accepts repeated ones. */
static int put_entry(const rf_netboot *boot, const struct rf_netboot_file *file, struct rf_netboot_output *output,
                     rf_error **err)
{
    rf_autofree char *name = rf_format(ARCHIVE_DIR "%s", file->place.path);
    for (char *slash = name; (slash = strchr(slash, '/')); *slash++ = '/') {
        *slash = '\0';
        put_header(output, name, S_IFDIR | 0700, 0);
    }
    put_header(output, name, S_IFREG | 0600, file->place.size);
    return rf_netboot_write_file(boot, file, output, err);
}

int rf_netboot_write_initrd(const rf_netboot *boot, const struct rf_netboot_file *files, size_t count,
                            struct rf_netboot_output *output, rf_error **err)
{
    rf_autofree char *text = rf_netboot_manifest(boot);
    const struct rf_netboot_file manifest = rf_netboot_text(RF_MEDIUM_MANIFEST_FILE, text);
    if (rf_netboot_write_file(boot, &boot->initrd, output, err) < 0 || put_entry(boot, &boot->root, output, err) < 0)
        return -1;
    for (size_t i = 0; i < count; i++)
        if (put_entry(boot, &files[i], output, err) < 0)
            return -1;
    if (put_entry(boot, &manifest, output, err) < 0) /* last, so that initrd/init can detect a truncated archive */
        return -1;
    put_header(output, "TRAILER!!!", 0, 0);
    return check(output, err);
}
