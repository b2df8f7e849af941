/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/restoring.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/model/disks.h"
#include "postinstall/storage/image.h"

#include <endian.h>
#include <fcntl.h>
#include <string.h>

#define PREFIX RF_RESTORING_URL RF_RESTORING_SOCKETS "/"

enum { ID_DIGITS = 64, BLOCK = 4096 };

/* QEMU's docs/interop/qcow2.txt */
union header {
    struct {
        char magic[4];
        uint32_t version;
        uint64_t backing_offset;
    };
    alignas(BLOCK) char bytes[BLOCK];
};

char *rf_restoring_socket(const char *snapshot, size_t index)
{
    return rf_format(RF_RESTORING_SOCKETS "/%s.%zu", snapshot, index);
}

static bool read_header(const char *path, union header *header)
{
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    fcntl(fd, F_SETFL, O_DIRECT); /* QEMU writes past the page cache */
    return pread(fd, header, BLOCK, 0) == BLOCK && memcmp(header->magic, "QFI\xfb", sizeof(header->magic)) == 0;
}

char *rf_restoring_image(const char *path)
{
    union header header = {};
    const uint64_t offset = read_header(path, &header) ? be64toh(header.backing_offset) : 0;
    if (!offset || offset > BLOCK - strlen(PREFIX) - ID_DIGITS ||
        memcmp(header.bytes + offset, PREFIX, strlen(PREFIX)) != 0)
        return NULL;
    rf_autofree char *id = rf_format("%.*s", ID_DIGITS, header.bytes + offset + strlen(PREFIX));
    return strspn(id, "0123456789abcdef") == ID_DIGITS ? RF_STEAL(id) : NULL;
}

static char *unless_hanging(const char *image)
{
    return rf_pool_may_hang(image) ? NULL : rf_restoring_image(image);
}

char *rf_restoring_disk(const rf_node_model *model, const char *name, size_t index)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    return unless_hanging(disks.items[index].image);
}

char *rf_restoring_snapshot(const rf_node_model *model, const char *name)
{
    char *snapshot = NULL;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    for (size_t i = 0; !snapshot && i < RF_GUEST_DISKS_MAX; i++)
        snapshot = unless_hanging(disks.items[i].image);
    return snapshot;
}

bool rf_guest_restoring(const struct rf_node_guest *guest)
{
    rf_autofree char *snapshot = rf_restoring_snapshot(guest->node, guest->asked->name);
    return snapshot != NULL;
}
