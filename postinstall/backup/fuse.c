/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/fuse.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <pthread.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>

enum { PROTOCOL_MINOR = 31, VALID_SECONDS = 3600, PAGE = 4096, THREADS = 8 };

struct rf_fuse {
    const struct rf_fuse_ops *ops;
    void *data;
    char *path;
    int device;
    pthread_t threads[THREADS];
    size_t count;
};

struct request {
    struct fuse_in_header header;
    union {
        struct fuse_read_in read;
        char name[2 * FUSE_MIN_READ_BUFFER];
        struct {
            struct fuse_mknod_in in;
            char name[FUSE_MIN_READ_BUFFER];
        } create;
        struct {
            struct fuse_write_in in;
            char bytes[RF_FUSE_READ];
        } write;
    };
    char *buffer; /* not from the kernel */
};

static void reply(const rf_fuse *fuse, const struct request *request, int error, const void *body, size_t size)
{
    struct fuse_out_header header = {
        .len = (uint32_t)(sizeof(header) + size), .error = -error, .unique = request->header.unique};
    const struct iovec parts[] = {{&header, sizeof(header)}, {(void *)body, size}};
    const ssize_t ignored = writev(fuse->device, parts, RF_COUNT(parts)); /* fails only if the reader has gone */
    (void)ignored;
}

static struct fuse_attr attributes(const rf_fuse *fuse, uint64_t inode)
{
    const struct rf_fuse_file file = fuse->ops->stat(fuse->data, inode);
    const uint64_t changed = (uint64_t)file.changed;
    return (struct fuse_attr){.ino = inode,
                              .size = file.size,
                              .blocks = (file.size + 511) / 512,
                              .atime = changed,
                              .mtime = changed,
                              .ctime = changed,
                              .mode = file.directory ? S_IFDIR | 0700 : S_IFREG | 0600,
                              .nlink = 1};
}

static void initialize(const rf_fuse *fuse, const struct request *request)
{
    const struct fuse_init_out out = {.major = FUSE_KERNEL_VERSION,
                                      .minor = PROTOCOL_MINOR,
                                      .flags = FUSE_MAX_PAGES,
                                      .max_write = RF_FUSE_READ,
                                      .max_pages = RF_FUSE_READ / PAGE};
    reply(fuse, request, 0, &out, sizeof(out));
}

/* Inode 0 is a negative entry. */
static void reply_entry(const rf_fuse *fuse, const struct request *request, uint64_t inode)
{
    struct fuse_entry_out out = {.nodeid = inode, .entry_valid = VALID_SECONDS, .attr_valid = VALID_SECONDS};
    if (inode)
        out.attr = attributes(fuse, inode);
    reply(fuse, request, 0, &out, sizeof(out));
}

static void look_up(const rf_fuse *fuse, const struct request *request)
{
    reply_entry(fuse, request, fuse->ops->lookup(fuse->data, request->header.nodeid, request->name));
}

static void create_file(const rf_fuse *fuse, const struct request *request)
{
    const uint64_t inode = fuse->ops->create(fuse->data, request->header.nodeid, request->create.name);
    if (inode)
        reply_entry(fuse, request, inode);
    else
        reply(fuse, request, EINVAL, NULL, 0);
}

static void write_file(const rf_fuse *fuse, const struct request *request)
{
    const struct fuse_write_in *in = &request->write.in;
    const struct fuse_write_out out = {.size = in->size};
    const bool written =
        fuse->ops->write(fuse->data, request->header.nodeid, in->offset, in->size, request->write.bytes);
    reply(fuse, request, written ? 0 : EIO, &out, written ? sizeof(out) : 0);
}

static void get_attributes(const rf_fuse *fuse, const struct request *request)
{
    const struct fuse_attr_out out = {.attr_valid = VALID_SECONDS, .attr = attributes(fuse, request->header.nodeid)};
    reply(fuse, request, 0, &out, sizeof(out));
}

/* Direct I/O saves a copy, and keeps guest disks out of the node's page cache. */
static void open_file(const rf_fuse *fuse, const struct request *request)
{
    const struct fuse_open_out out = {.open_flags = request->header.opcode == FUSE_OPEN ? FOPEN_DIRECT_IO : 0};
    reply(fuse, request, 0, &out, sizeof(out));
}

static void read_file(const rf_fuse *fuse, const struct request *request)
{
    const uint64_t inode = request->header.nodeid, offset = request->read.offset;
    const uint64_t end = fuse->ops->stat(fuse->data, inode).size, rest = offset < end ? end - offset : 0;
    const size_t size = rest < request->read.size ? rest : request->read.size;
    const void *bytes = size ? fuse->ops->read(fuse->data, inode, offset, size, request->buffer) : "";
    reply(fuse, request, bytes ? 0 : EIO, bytes, bytes ? size : 0);
}

static void read_directory(const rf_fuse *fuse, const struct request *request)
{
    char entries[PAGE] = "", name[RF_FUSE_NAME];
    const size_t limit = request->read.size < PAGE ? request->read.size : PAGE;
    uint64_t cursor = request->read.offset, inode;
    size_t used = 0;
    while (used + FUSE_NAME_OFFSET + RF_FUSE_NAME <= limit &&
           (inode = fuse->ops->next(fuse->data, request->header.nodeid, &cursor, name))) {
        const struct fuse_dirent entry = {
            .ino = inode, .off = cursor, .namelen = (uint32_t)strlen(name), .type = DT_UNKNOWN};
        memcpy(entries + used, &entry, FUSE_NAME_OFFSET);
        memcpy(entries + used + FUSE_NAME_OFFSET, name, entry.namelen);
        used += FUSE_DIRENT_SIZE(&entry);
    }
    reply(fuse, request, 0, entries, used);
}

static void acknowledge(const rf_fuse *fuse, const struct request *request)
{
    reply(fuse, request, 0, NULL, 0);
}

enum access { ANY, READING, WRITING };

/* A NULL handler: the kernel expects no reply. */
static const struct {
    uint32_t opcode;
    enum access access;
    void (*handle)(const rf_fuse *fuse, const struct request *request);
} handlers[] = {
    {FUSE_INIT, ANY, initialize},
    {FUSE_LOOKUP, ANY, look_up},
    {FUSE_GETATTR, ANY, get_attributes},
    {FUSE_OPEN, ANY, open_file},
    {FUSE_OPENDIR, ANY, open_file},
    {FUSE_READ, READING, read_file},
    {FUSE_READDIR, READING, read_directory},
    {FUSE_MKNOD, WRITING, create_file},
    {FUSE_WRITE, WRITING, write_file},
    {FUSE_SETATTR, WRITING, get_attributes},
    {FUSE_RELEASE, ANY, acknowledge},
    {FUSE_RELEASEDIR, ANY, acknowledge},
    {FUSE_FORGET, ANY, NULL},
    {FUSE_BATCH_FORGET, ANY, NULL},
    {FUSE_INTERRUPT, ANY, NULL},
};

static void *serve(void *data)
{
    const rf_fuse *fuse = data;
    const enum access excluded = fuse->ops->write ? READING : WRITING;
    rf_autofree char *buffer = rf_alloc(RF_FUSE_READ);
    rf_autofree struct request *request = rf_alloc(sizeof(*request));
    request->buffer = buffer;
    for (;;) {
        if (read(fuse->device, request, offsetof(struct request, buffer)) < 0) {
            if (errno == EINTR || errno == ENOENT)
                continue;
            return NULL; /* unmounted */
        }
        size_t i = 0;
        while (i < RF_COUNT(handlers) && handlers[i].opcode != request->header.opcode)
            i++;
        if (i == RF_COUNT(handlers) || handlers[i].access == excluded)
            reply(fuse, request, ENOSYS, NULL, 0);
        else if (handlers[i].handle)
            handlers[i].handle(fuse, request);
    }
}

rf_fuse *rf_fuse_mount(const char *path, const struct rf_fuse_ops *ops, void *data, rf_error **err)
{
    if (rf_make_dirs(path, 0700, err) < 0)
        return NULL;
    rf_autofd int device = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    rf_autofree char *options = rf_format("fd=%d,rootmode=%o,user_id=0,group_id=0", device, S_IFDIR);
    const unsigned long flags = MS_NOSUID | MS_NODEV | (ops->write ? 0 : MS_RDONLY);
    if (device < 0 || mount("richtfest", path, "fuse", flags, options) < 0) {
        rf_fail_errno(err, RF_FAILED, errno, "cannot mount a FUSE file system on %s", path);
        return NULL;
    }
    rf_fuse *fuse = rf_alloc(sizeof(*fuse));
    *fuse = (rf_fuse){.ops = ops, .data = data, .path = rf_strdup(path), .device = device};
    device = -1;
    while (fuse->count < (ops->concurrent ? THREADS : 1))
        if (pthread_create(&fuse->threads[fuse->count++], NULL, serve, fuse) != 0)
            abort(); /* out of memory, as in base/core/memory.h */
    return fuse;
}

void rf_fuse_free(rf_fuse *fuse)
{
    if (!fuse)
        return;
    umount2(fuse->path, MNT_FORCE | MNT_DETACH); /* aborts the connection, which ends the thread's read */
    while (fuse->count--)
        pthread_join(fuse->threads[fuse->count], NULL);
    close(fuse->device);
    free(fuse->path);
    free(fuse);
}
