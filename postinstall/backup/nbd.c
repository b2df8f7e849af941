/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/nbd.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/argv.h"
#include "postinstall/backup/manifest.h"

#include <dlfcn.h>
#include <libnbd.h>
#include <string.h>

#define MAP_BYTES (UINT64_C(1) << 31) /* per request; the protocol's limit is just below 4 GiB */

#define FUNCTIONS(X)                                                                                                   \
    X(create)                                                                                                          \
    X(close)                                                                                                           \
    X(get_error)                                                                                                       \
    X(set_export_name)                                                                                                 \
    X(set_pread_initialize)                                                                                            \
    X(add_meta_context)                                                                                                \
    X(can_meta_context)                                                                                                \
    X(connect_unix)                                                                                                    \
    X(get_size)                                                                                                        \
    X(pread)                                                                                                           \
    X(pwrite)                                                                                                          \
    X(zero)                                                                                                            \
    X(flush)                                                                                                           \
    X(shutdown)                                                                                                        \
    X(block_status)

/* Loaded on demand: the same program runs on workstations and in rescue systems, which lack the library. */
struct rf_nbd {
#define MEMBER(name) typeof(nbd_##name) *name;
    FUNCTIONS(MEMBER)
    struct nbd_handle *handle;
    uint64_t size;
    char *dirty_context;
    rf_nbd_check *check;
    const void *check_data;
};

static int load(rf_nbd *nbd, rf_error **err)
{
    void *library = dlopen("libnbd.so.0", RTLD_NOW);
    bool complete = library != NULL;
#define LOOK_UP(name) complete = complete && (nbd->name = dlsym(library, "nbd_" #name));
    FUNCTIONS(LOOK_UP)
    return complete ? 0 : rf_fail(err, RF_FAILED, "cannot load libnbd (%s); install the package libnbd0", dlerror());
}

static int fail(const rf_nbd *nbd, const char *what, rf_error **err)
{
    return rf_fail(err, RF_FAILED, "cannot %s the disk: %s", what, nbd->get_error());
}

static int negotiate(rf_nbd *nbd, const char *socket, const char *export, rf_error **err)
{
    const char *dirty = nbd->dirty_context;
    int64_t size = -1;
    nbd->handle = nbd->create();
    if (!nbd->handle || nbd->set_export_name(nbd->handle, export) < 0 ||
        nbd->set_pread_initialize(nbd->handle, false) < 0 ||
        nbd->add_meta_context(nbd->handle, LIBNBD_CONTEXT_BASE_ALLOCATION) < 0 ||
        (dirty && nbd->add_meta_context(nbd->handle, dirty) < 0) || nbd->connect_unix(nbd->handle, socket) < 0 ||
        (size = nbd->get_size(nbd->handle)) < 0)
        return fail(nbd, "connect to", err);
    nbd->size = (uint64_t)size;
    if (dirty && nbd->can_meta_context(nbd->handle, dirty) != 1)
        return rf_fail(err, RF_FAILED, "QEMU does not offer %s", dirty);
    return 0;
}

rf_nbd *rf_nbd_connect(const char *socket, const char *export, const char *bitmap, rf_error **err)
{
    rf_autonbd rf_nbd *nbd = rf_alloc(sizeof(*nbd));
    nbd->dirty_context = bitmap ? rf_format("qemu:dirty-bitmap:%s", bitmap) : NULL;
    return load(nbd, err) < 0 || negotiate(nbd, socket, export, err) < 0 ? NULL : RF_STEAL(nbd);
}

void rf_nbd_free(rf_nbd *nbd)
{
    if (!nbd)
        return;
    if (nbd->handle) {
        nbd->shutdown(nbd->handle, 0);
        nbd->close(nbd->handle);
    }
    free(nbd->dirty_context);
    free(nbd);
}

void rf_nbd_check_with(rf_nbd *nbd, rf_nbd_check *check, const void *data)
{
    nbd->check = check;
    nbd->check_data = data;
}

static int check_answer(const rf_nbd *nbd, rf_error **err)
{
    return nbd->check ? nbd->check(nbd->check_data, err) : 0;
}

uint64_t rf_nbd_size(const rf_nbd *nbd)
{
    return nbd->size;
}

int rf_nbd_read(rf_nbd *nbd, void *bytes, size_t size, uint64_t offset, rf_error **err)
{
    return nbd->pread(nbd->handle, bytes, size, offset, 0) < 0 ? fail(nbd, "read", err) : check_answer(nbd, err);
}

int rf_nbd_write(rf_nbd *nbd, const void *bytes, size_t size, uint64_t offset, rf_error **err)
{
    return nbd->pwrite(nbd->handle, bytes, size, offset, 0) < 0 ? fail(nbd, "write", err) : 0;
}

int rf_nbd_zero(rf_nbd *nbd, uint64_t size, uint64_t offset, rf_error **err)
{
    return nbd->zero(nbd->handle, size, offset, 0) < 0 ? fail(nbd, "write", err) : 0;
}

int rf_nbd_flush(rf_nbd *nbd, rf_error **err)
{
    return nbd->flush(nbd->handle, 0) < 0 ? fail(nbd, "flush", err) : 0;
}

struct listing {
    struct rf_extents *extents;
    enum rf_extent_kind kind;
    uint64_t reached, end;
};

static void add_extent(struct rf_extents *extents, uint64_t offset, uint64_t end)
{
    struct rf_extent *last = extents->count ? &extents->items[extents->count - 1] : NULL;
    extents->bytes += end - offset;
    if (last && last->end == offset)
        last->end = end;
    else
        *(struct rf_extent *)rf_array_add(&extents->items, &extents->count, sizeof(*last)) =
            (struct rf_extent){offset, end};
}

/* A reply may describe less than was asked for, and its last extent may reach further. */
static int take_extents(void *user, const char *context, uint64_t offset, uint32_t *entries, size_t count, int *error)
{
    struct listing *listing = user;
    const bool allocation = strcmp(context, LIBNBD_CONTEXT_BASE_ALLOCATION) == 0;
    (void)error;
    if (allocation != (listing->kind == RF_EXTENT_DATA))
        return 0;
    for (size_t i = 0; i + 1 < count && offset < listing->end; i += 2) {
        const uint64_t end = offset + entries[i] < listing->end ? offset + entries[i] : listing->end;
        if (allocation ? !(entries[i + 1] & LIBNBD_STATE_ZERO) : entries[i + 1] & 1)
            add_extent(listing->extents, offset, end);
        listing->reached = offset = end;
    }
    return 0;
}

int rf_nbd_extents(rf_nbd *nbd, enum rf_extent_kind kind, struct rf_extent range, struct rf_extents *ret_extents,
                   rf_error **err)
{
    struct listing listing = {ret_extents, kind, range.offset, range.end};
    const nbd_extent_callback taker = {.callback = take_extents, .user_data = &listing};
    while (listing.reached < range.end) {
        const uint64_t offset = listing.reached, rest = range.end - offset;
        if (nbd->block_status(nbd->handle, rest < MAP_BYTES ? rest : MAP_BYTES, offset, taker, 0) < 0)
            return fail(nbd, "map", err);
        if (listing.reached <= offset)
            return rf_fail(err, RF_FAILED, "cannot map the disk: QEMU's answer is incomplete");
    }
    return check_answer(nbd, err);
}

void rf_extents_clear(struct rf_extents *extents)
{
    free(extents->items);
    *extents = (struct rf_extents){0};
}

static int flag_segments(rf_nbd *nbd, enum rf_extent_kind kind, bool *flags, rf_error **err)
{
    rf_autoextents struct rf_extents extents = {0};
    if (rf_nbd_extents(nbd, kind, (struct rf_extent){0, nbd->size}, &extents, err) < 0)
        return -1;
    for (size_t i = 0; i < extents.count; i++)
        for (uint64_t at = extents.items[i].offset / RF_SEGMENT_BYTES; at * RF_SEGMENT_BYTES < extents.items[i].end;
             at++)
            flags[at] = true;
    return 0;
}

int rf_nbd_map(rf_nbd *nbd, bool *data, bool *dirty, rf_error **err)
{
    if (flag_segments(nbd, RF_EXTENT_DATA, data, err) < 0)
        return -1;
    return nbd->dirty_context ? flag_segments(nbd, RF_EXTENT_DIRTY, dirty, err) : 0;
}

int rf_nbd_serve(const char *socket, const char *const *arguments, const char *temporary, struct rf_child *ret_server,
                 rf_error **err)
{
    rf_autotemporary char *ready = rf_format("%s.pid", socket); /* written once the image is open */
    rf_autofree char *directory = temporary ? rf_format("TMPDIR=%s", temporary) : NULL;
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_list(&argv, RF_ARGV("qemu-nbd", "--socket", socket, "--pid-file", ready));
    rf_argv_list(&argv, arguments);
    rf_argv_add(&argv, NULL);
    /* qemu-nbd allocates a buffer per request. By default glibc unmaps it, and page faults triple its CPU time. */
    const char *keep = "GLIBC_TUNABLES=glibc.malloc.mmap_threshold=0x2000000:glibc.malloc.trim_threshold=0x4000000";
    const struct rf_child_command command = {.argv = argv.words, .env = (const char *const[]){keep, directory, NULL}};
    if (rf_remove_file(ready, err) < 0 || rf_child_start(&command, ret_server, err) < 0)
        return -1;
    return rf_child_await(ret_server, ready, err) < 0 ? rf_wrap(err, "qemu-nbd failed") : 0;
}
