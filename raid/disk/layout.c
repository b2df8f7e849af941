/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/disk/layout.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "raid/disk/bootable.h"
#include "raid/disk/consent.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

const char *const rf_layout_subvolumes[] = {"roots", "state", NULL};

static const struct {
    const char *name, *type_uuid;
} parts[RF_PARTS] = {
    [RF_PART_BIOS] = {"rf-bios", RF_TYPE_BIOS},
    [RF_PART_ESP] = {"rf-esp", RF_TYPE_ESP},
    [RF_PART_SYSTEM] = {"rf-system", RF_TYPE_RAID},
    [RF_PART_DATA] = {"rf-data", RF_TYPE_RAID},
};

struct sizes {
    uint64_t system, data;
};

static uint64_t whole_mib(uint64_t bytes)
{
    return bytes / RF_LAYOUT_ALIGN * RF_LAYOUT_ALIGN;
}

static void part_uuid(const char *node_id, unsigned member, enum rf_part part, char ret_uuid[RF_UUID_TEXT])
{
    rf_autofree char *what = rf_format("disk/%u/%s", member, parts[part].name);
    rf_uuid(node_id, what, ret_uuid);
}

static uint64_t system_size(uint64_t disk)
{
    uint64_t half = disk / 2 / RF_GIB * RF_GIB;
    if (half >= RF_LAYOUT_SYSTEM)
        return RF_LAYOUT_SYSTEM;
    return half > RF_LAYOUT_SYSTEM_MIN ? half : RF_LAYOUT_SYSTEM_MIN;
}

/* The size of this node's partition on the disk; 0 if it has none. */
static uint64_t size_present(const char *node_id, const struct rf_disk *disk, enum rf_part part)
{
    const unsigned member = rf_disk_member(node_id, disk);
    char uuid[RF_UUID_TEXT];
    part_uuid(node_id, member, part, uuid);
    for (size_t i = 0; member && i < disk->partitions_count; i++)
        if (disk->partitions[i].uuid && strcasecmp(disk->partitions[i].uuid, uuid) == 0)
            return disk->partitions[i].size;
    return 0;
}

/* What members of an earlier run already have; 0 where none has it. Data partitions differ while they are being grown
 * one by one; the array still fits into the smallest. */
static struct sizes sizes_present(const char *node_id, const struct rf_match *match)
{
    struct sizes sizes = {0, 0};
    for (size_t i = 0; i < match->chosen_count; i++) {
        const uint64_t system = size_present(node_id, match->chosen[i], RF_PART_SYSTEM);
        const uint64_t data = size_present(node_id, match->chosen[i], RF_PART_DATA);
        if (system)
            sizes.system = system;
        if (data && (!sizes.data || data < sizes.data))
            sizes.data = data;
    }
    return sizes;
}

static const struct rf_disk *smallest_of(const struct rf_match *match)
{
    const struct rf_disk *smallest = match->chosen[0];
    for (size_t i = 1; i < match->chosen_count; i++)
        if (match->chosen[i]->size < smallest->size)
            smallest = match->chosen[i];
    return smallest;
}

/* Of each disk whether it could hold the node's partitions. The caller frees it. */
static char *table_of_sizes(const char *node_id, const struct rf_match *match, uint64_t least)
{
    static char small[] = "too small";
    rf_autofree struct rf_match_row *rows = rf_alloc((match->count + 1) * sizeof(*rows));
    for (size_t i = 0; i < match->count; i++) {
        rows[i] = match->rows[i]; /* whose reasons stay its own */
        if (!rows[i].reason && whole_mib(rows[i].disk->size) < least)
            rows[i].reason = small;
    }
    return rf_match_table(node_id, match->machine, rows, match->count);
}

static void report_small(const char *node_id, const struct rf_match *match, uint64_t least, bool fresh,
                         rf_problems *problems)
{
    const struct rf_disk *smallest = smallest_of(match);
    rf_autofree char *have = rf_size_text_binary_versus(smallest->size, least),
                     *want = rf_size_text_binary_versus(least, smallest->size);
    rf_autofree char *label = rf_disk_label_in(match->machine, smallest);
    rf_autofree char *table = fresh ? rf_strdup("") : table_of_sizes(node_id, match, least);
    rf_problem(problems, "storage.disks", "disk %s (%s) has %s; %s are needed %s%s", smallest->name, label, have, want,
               !fresh                 ? "to match this node's other disks; use a disk at least that large"
               : strchr(node_id, '/') ? "for a pool"
                                      : "for system and data",
               table);
}

static bool choose_sizes(const rf_profile *profile, const struct rf_match *match, struct sizes *ret_sizes,
                         rf_problems *problems)
{
    const struct rf_disk *smallest = smallest_of(match);
    struct sizes sizes = sizes_present(profile->node.id, match);
    uint64_t fixed = RF_LAYOUT_ALIGN + RF_LAYOUT_BIOS + RF_LAYOUT_ESP;
    uint64_t room = whole_mib(smallest->size);
    bool fresh = sizes.system == 0 || sizes.data == 0;
    if (fresh)
        sizes.system = system_size(smallest->size);
    uint64_t least = fixed + sizes.system + (fresh ? RF_LAYOUT_DATA_MIN : sizes.data);
    uint64_t tail =
        fresh ? RF_LAYOUT_TAIL : RF_LAYOUT_ALIGN; /* a replacement may use the tail: that is what it is for */
    if (room < least + tail) {
        report_small(profile->node.id, match, least + tail, fresh, problems);
        return false;
    }
    if (fresh)
        sizes.data = room - tail - fixed - sizes.system;
    *ret_sizes = sizes;
    return true;
}

/* 512n, 512e and 4Kn all divide 1 MiB; what does not (520 and 528 bytes, as storage arrays format their disks) can't be used. A
 * physical sector is a hint only, so one that makes no sense is taken for the logical one. */
static bool check_sectors(const struct rf_match *match, rf_problems *problems)
{
    bool good = true;
    for (size_t i = 0; i < match->chosen_count; i++) {
        const struct rf_disk *disk = match->chosen[i];
        if (disk->logical_sector && RF_LAYOUT_ALIGN % disk->logical_sector == 0)
            continue;
        rf_autofree char *label = rf_disk_label_in(match->machine, disk);
        rf_problem(problems, "storage.disks",
                   "disk %s (%s) has an unsupported sector size of %u bytes; format it with 512- or 4096-byte sectors "
                   "(`sg_format`, `nvme format`), or select other disks",
                   disk->name, label, disk->logical_sector);
        good = false;
    }
    return good;
}

static unsigned physical_sector(const struct rf_disk *disk)
{
    unsigned physical = disk->physical_sector;
    return physical >= disk->logical_sector && RF_LAYOUT_ALIGN % physical == 0 ? physical : disk->logical_sector;
}

static uint64_t unused_of(const struct rf_layout_disk *disk)
{
    const struct rf_layout_part *last = &disk->parts[RF_PARTS - 1];
    uint64_t used = last->start + last->size + RF_LAYOUT_TAIL;
    return disk->size > used ? disk->size - used : 0;
}

static void fill_parts(struct rf_layout_disk *disk, const struct sizes *sizes)
{
    const uint64_t size[RF_PARTS] = {RF_LAYOUT_BIOS, RF_LAYOUT_ESP, sizes->system, sizes->data};
    uint64_t start = RF_LAYOUT_ALIGN;
    for (enum rf_part i = disk->first_part; i < RF_PARTS; i++) {
        struct rf_layout_part *part = &disk->parts[i];
        part->name = parts[i].name;
        part->type_uuid = parts[i].type_uuid;
        part->number = i + 1;
        part->start = start;
        part->size = size[i];
        part_uuid(disk->node_id, disk->member, i, part->uuid);
        part->device = rf_format("/dev/disk/by-partuuid/%s", part->uuid);
        start += size[i];
    }
}

bool rf_disk_committed(const char *node_id, const struct rf_disk *disk)
{
    bool ours = rf_disk_member(node_id, disk) > 0;
    for (size_t i = 0; ours && i < disk->partitions_count; i++) {
        const struct rf_partition *part = &disk->partitions[i];
        if (part->number == RF_PART_BIOS + 1 || part->number == RF_PART_DATA + 1)
            if (part->attributes & rf_commit_attribute(part->number - 1))
                return true;
    }
    return false;
}

static void fill_disk(rf_layout *layout, struct rf_layout_disk *disk, const struct rf_disk *from, unsigned member,
                      const struct sizes *sizes)
{
    disk->node_id = layout->node_id;
    disk->member = member;
    disk->name = rf_strdup(from->name);
    disk->serial = rf_strdup(from->serial);
    disk->wwn = rf_strdup(from->wwn);
    disk->by_path = rf_strdup(from->by_path);
    disk->model = rf_strdup(from->model);
    disk->size = from->size;
    disk->logical_sector = from->logical_sector;
    disk->physical_sector = physical_sector(from);
    disk->committed = rf_disk_committed(layout->node_id, from);
    rf_autofree char *what = rf_format("disk/%u", member);
    rf_uuid(layout->node_id, what, disk->table_uuid);
    const uint64_t own = size_present(layout->node_id, from, RF_PART_DATA);
    disk->first_part = layout->pool_array ? RF_PART_DATA : RF_PART_BIOS;
    fill_parts(disk, &(struct sizes){sizes->system, own ? own : sizes->data});
    if (layout->pool_array)
        disk->parts[RF_PART_DATA].name = layout->pool_array;
    disk->unused = unused_of(disk);
}

/* The smallest disk decides, as in a new installation. */
static uint64_t data_target(const struct rf_match *match, const struct sizes *sizes, uint64_t start)
{
    const uint64_t end = whole_mib(smallest_of(match)->size) - RF_LAYOUT_TAIL;
    return end >= start + sizes->data + RF_LAYOUT_WORTH_SAYING ? end - start : sizes->data;
}

static int by_member(const void *left, const void *right)
{
    const struct rf_layout_disk *a = left, *b = right;
    return a->member < b->member ? -1 : a->member > b->member;
}

static void fill_disks(rf_layout *layout, const struct rf_match *match, const struct sizes *sizes)
{
    bool taken[2 * RF_MEMBERS_MAX + 2] = {false};
    for (size_t i = 0; i < match->chosen_count; i++)
        taken[rf_disk_member(layout->node_id, match->chosen[i])] = true;
    unsigned next = 1;
    for (size_t i = 0; i < match->chosen_count; i++) {
        unsigned member = rf_disk_member(layout->node_id, match->chosen[i]);
        while (!member && taken[next])
            next++;
        struct rf_layout_disk *disk = rf_array_add(&layout->disks, &layout->disks_count, sizeof(*disk));
        fill_disk(layout, disk, match->chosen[i], member ? member : next++, sizes);
        disk->data_target = data_target(match, sizes, disk->parts[RF_PART_DATA].start);
        disk->qualifier = rf_disk_qualifier(match->machine, match->chosen[i]);
        disk->has_lookalike = rf_disk_has_lookalike(match->machine, match->chosen[i]);
    }
    qsort(layout->disks, layout->disks_count, sizeof(*layout->disks), by_member);
}

static void fill_array(const rf_layout *layout, struct rf_layout_array *array, const char *name, enum rf_part part)
{
    array->name = name;
    array->device = rf_format(RF_ARRAY_DIR "%s", name);
    array->size = layout->disks[0].parts[part].size;
    array->disks = layout->disks;
    array->disks_count = layout->disks_count;
    rf_autofree char *what = rf_format("array/%s", name);
    rf_uuid(layout->node_id, what, array->uuid);
    for (size_t i = 0; i < layout->disks_count; i++) {
        array->committed[i] = layout->disks[i].committed;
        *(char **)rf_array_add(&array->members, &array->members_count, sizeof(*array->members)) =
            rf_strdup(layout->disks[i].parts[part].device);
    }
}

static bool any_committed(const rf_layout *layout)
{
    for (size_t i = 0; i < layout->disks_count; i++)
        if (layout->disks[i].committed)
            return true;
    return false;
}

/* The mapping is named after the node's volume group, so that disks of two nodes never collide in one machine. */
static void fill_encryption(rf_layout *layout, const rf_profile *profile)
{
    char group[RF_UUID_TEXT];
    rf_uuid(layout->node_id, "volume-group/data", group);
    struct rf_layout_encryption *encryption = &layout->encryption;
    encryption->unlock = profile->storage.encryption.unlock;
    encryption->array = rf_strdup(layout->data.device);
    encryption->name = rf_format("rf_%.8s_data", group);
    encryption->device = rf_format("/dev/mapper/%s", encryption->name);
    rf_uuid(layout->node_id, "encryption/data", encryption->uuid);
    encryption->tang_url = rf_strdup(profile->storage.encryption.tang.url);
    encryption->tang_thumbprint = rf_strdup(profile->storage.encryption.tang.thumbprint);
    encryption->recipients = rf_profile_recipients(profile, NULL);
    encryption->committed = any_committed(layout);
}

static struct rf_layout_volume volume_of(const rf_layout *layout, const char *name, uint64_t size)
{
    char uuid[RF_UUID_TEXT];
    rf_uuid(layout->node_id, "volume-group/data", uuid);
    const bool encrypted = layout->encryption.unlock != RF_UNLOCK_NONE;
    return (struct rf_layout_volume){.group = rf_format("rf_%.8s", uuid),
                                     .name = name,
                                     .physical = rf_strdup(encrypted ? layout->encryption.device : layout->data.device),
                                     .device = rf_format("/dev/rf_%.8s/%s", uuid, name),
                                     .size = size,
                                     .committed = any_committed(layout)};
}

/* Any level has room for more than one member holds. */
static uint64_t private_size(const rf_layout *layout)
{
    uint64_t part = whole_mib(layout->data.size / RF_LAYOUT_PRIVATE_PART);
    return part < RF_LAYOUT_PRIVATE ? part : RF_LAYOUT_PRIVATE;
}

/* Takes the id over. */
static struct rf_layout_filesystem *add_filesystem(rf_layout *layout, char *id, const char *type, const char *device,
                                                   bool committed)
{
    struct rf_layout_filesystem *filesystem =
        rf_array_add(&layout->filesystems, &layout->filesystems_count, sizeof(*filesystem));
    filesystem->id = id;
    filesystem->type = type;
    filesystem->device = rf_strdup(device);
    filesystem->committed = committed;
    filesystem->label = rf_format("rf-%s", id);
    rf_autofree char *what = rf_format("filesystem/%s", id);
    rf_uuid(layout->node_id, what, filesystem->uuid);
    return filesystem;
}

static void to_upper(char *text)
{
    for (; *text; text++)
        *text = (char)toupper((unsigned char)*text);
}

/* A FAT volume has a serial number of 32 bits, which libblkid shows as "1A2B-3C4D", and a label in capitals. */
static void add_esp(rf_layout *layout, const struct rf_layout_disk *disk)
{
    struct rf_layout_filesystem *esp = add_filesystem(layout, rf_format("esp-%u", disk->member), "vfat",
                                                      disk->parts[RF_PART_ESP].device, disk->committed);
    char serial[10];
    snprintf(serial, sizeof(serial), "%.4s-%.4s", esp->uuid, esp->uuid + 4);
    snprintf(esp->uuid, sizeof(esp->uuid), "%s", serial);
    esp->disk = disk;
    to_upper(esp->uuid);
    to_upper(esp->label);
}

static void fill_filesystems(rf_layout *layout)
{
    for (size_t i = 0; i < layout->disks_count; i++)
        add_esp(layout, &layout->disks[i]);
    bool committed = any_committed(layout);
    add_filesystem(layout, rf_strdup("system"), "btrfs", layout->system.device, committed);
    add_filesystem(layout, rf_strdup("images"), "xfs", layout->images.device, committed);
    /* A finished node has it since its installation, or never gets it: earlier versions made none. */
    if (layout->encryption.unlock != RF_UNLOCK_NONE && !committed)
        add_filesystem(layout, rf_strdup("private"), "xfs", layout->private.device, false);
}

rf_layout *rf_layout_new(const rf_profile *profile, const struct rf_match *match, rf_problems *problems)
{
    struct sizes sizes;
    if (match->chosen_count == 0 || match->chosen_count > RF_MEMBERS_MAX || !check_sectors(match, problems) ||
        !choose_sizes(profile, match, &sizes, problems))
        return NULL;
    rf_layout *layout = rf_alloc(sizeof(*layout));
    layout->node_id = rf_strdup(profile->node.id);
    fill_disks(layout, match, &sizes);
    layout->system.level = profile->storage.count > 1 ? RF_LEVEL_RAID1 : RF_LEVEL_SINGLE;
    layout->data.level = profile->storage.level;
    layout->data.copies = profile->storage.layout;
    layout->system.raid_disks = layout->data.raid_disks = profile->storage.count;
    fill_array(layout, &layout->system, "system", RF_PART_SYSTEM);
    fill_array(layout, &layout->data, "data", RF_PART_DATA);
    fill_encryption(layout, profile);
    layout->images = volume_of(layout, "images", 0);
    layout->images.percent = profile->storage.images ? profile->storage.images : RF_LAYOUT_IMAGES_PERCENT;
    layout->private = volume_of(layout, "private", private_size(layout));
    fill_filesystems(layout);
    return layout;
}

static bool choose_pool_size(const char *id, bool equal, const struct rf_match *match, struct sizes *ret_sizes,
                             rf_problems *problems)
{
    const uint64_t present = equal ? sizes_present(id, match).data : 0, room = whole_mib(smallest_of(match)->size);
    const uint64_t least = RF_LAYOUT_ALIGN + (present ? present + RF_LAYOUT_ALIGN : RF_GIB / 2 + RF_LAYOUT_TAIL);
    if (room < least) {
        report_small(id, match, least, !present, problems);
        return false;
    }
    *ret_sizes = (struct sizes){0, present ?: room - RF_LAYOUT_ALIGN - RF_LAYOUT_TAIL};
    return true;
}

/* ZFS and Ceph provide the redundancy themselves, so each disk is encrypted separately. */
static void separate_disk(const rf_layout *layout, struct rf_layout_disk *disk)
{
    struct rf_layout_encryption *own = disk->encryption = rf_alloc(sizeof(*own));
    rf_autofree char *what = rf_format("encryption/%u", disk->member);
    disk->parts[RF_PART_DATA].type_uuid = RF_TYPE_DATA;
    own->unlock = layout->encryption.unlock;
    own->array = rf_format(RF_POOL_DISKS "/%s.%u", layout->pool_array, disk->member);
    own->name = rf_format("%s%u", layout->encryption.name, disk->member);
    own->device = rf_format("/dev/mapper/%s", own->name);
    rf_uuid(layout->node_id, what, own->uuid);
    own->parent = rf_strdup(layout->encryption.parent);
    own->recipients = rf_strdup(layout->encryption.recipients);
    own->committed = disk->committed;
}

/* Ceph weights its disks by size. */
static void use_whole_disk(struct rf_layout_disk *disk)
{
    if (!disk->committed)
        disk->parts[RF_PART_DATA].size = whole_mib(disk->size) - RF_LAYOUT_ALIGN - RF_LAYOUT_TAIL;
}

rf_layout *rf_layout_of_pool(const rf_profile *view, const char *node_id, const struct rf_pool *pool,
                             const struct rf_match *match, rf_problems *problems)
{
    struct sizes sizes;
    char group[RF_UUID_TEXT];
    if (match->chosen_count == 0 || match->chosen_count > RF_MEMBERS_MAX || !check_sectors(match, problems) ||
        !choose_pool_size(view->node.id, rf_pool_is_local(pool), match, &sizes, problems))
        return NULL;
    rf_layout *layout = rf_alloc(sizeof(*layout));
    layout->node_id = rf_strdup(view->node.id);
    layout->pool_array = rf_format(RF_POOL_ARRAY_PREFIX "%s", pool->name);
    fill_disks(layout, match, &sizes);
    layout->data.level = view->storage.level;
    layout->data.raid_disks = view->storage.count;
    fill_array(layout, &layout->data, layout->pool_array, RF_PART_DATA);
    fill_encryption(layout, view);
    rf_uuid(node_id, "volume-group/data", group);
    const bool encrypted = layout->encryption.unlock != RF_UNLOCK_NONE;
    layout->encryption.parent = encrypted ? rf_format("rf_%.8s_data", group) : NULL;
    add_filesystem(layout, rf_strdup("pool"), "xfs", encrypted ? layout->encryption.device : layout->data.device,
                   any_committed(layout));
    layout->images = (struct rf_layout_volume){.group = rf_format(RF_POOL_GROUP "%s", pool->name),
                                               .name = RF_POOL_THIN,
                                               .physical = rf_strdup(layout->filesystems[0].device),
                                               .percent = 97 /* the rest is for the metadata and its spare */};
    for (size_t i = 0; !rf_pool_is_array(pool) && i < layout->disks_count; i++) {
        separate_disk(layout, &layout->disks[i]);
        if (rf_pool_is_own_ceph(pool))
            use_whole_disk(&layout->disks[i]);
    }
    return layout;
}

static void array_clear(struct rf_layout_array *array)
{
    free(array->device);
    for (size_t i = 0; i < array->members_count; i++)
        free(array->members[i]);
    free(array->members);
}

static void volume_clear(struct rf_layout_volume *volume)
{
    free(volume->group);
    free(volume->physical);
    free(volume->device);
}

static void encryption_clear(struct rf_layout_encryption *encryption)
{
    free(encryption->array);
    free(encryption->name);
    free(encryption->device);
    free(encryption->tang_url);
    free(encryption->tang_thumbprint);
    free(encryption->parent);
    free(encryption->recipients);
}

static void disk_clear(struct rf_layout_disk *disk)
{
    free(disk->name);
    free(disk->serial);
    free(disk->wwn);
    free(disk->by_path);
    free(disk->model);
    for (enum rf_part i = 0; i < RF_PARTS; i++)
        free(disk->parts[i].device);
    if (disk->encryption)
        encryption_clear(disk->encryption);
    free(disk->encryption);
    rf_consent_free(disk->consent);
}

void rf_layout_free(rf_layout *layout)
{
    if (!layout)
        return;
    for (size_t i = 0; i < layout->disks_count; i++)
        disk_clear(&layout->disks[i]);
    free(layout->disks);
    array_clear(&layout->system);
    array_clear(&layout->data);
    encryption_clear(&layout->encryption);
    volume_clear(&layout->images);
    volume_clear(&layout->private);
    for (size_t i = 0; i < layout->filesystems_count; i++) {
        free(layout->filesystems[i].id);
        free(layout->filesystems[i].device);
        free(layout->filesystems[i].label);
    }
    free(layout->filesystems);
    free(layout->pool_array);
    free(layout->node_id);
    free(layout);
}
