/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/guest_import.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/partial.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/guest/disk.h"
#include "postinstall/guest/exported_firmware.h"
#include "postinstall/guest/kept.h"
#include "postinstall/import/appliance.h"
#include "postinstall/import/convert.h"
#include "postinstall/import/disk_parts.h"
#include "postinstall/import/vzdump_unpack.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/libvirt/uefi.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/guest_address.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/location.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/model/record.h"
#include "postinstall/model/restored.h"
#include "postinstall/operations/adopt.h"
#include "postinstall/operations/export_set.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/supersede.h"
#include "postinstall/recovery/local.h"
#include "postinstall/secrets/secret.h"
#include "postinstall/storage/image.h"

#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

/* Converted images that are not the guest's disks yet. */
struct staged {
    char *paths[RF_GUEST_DISKS_MAX];
};

static void staged_clear(struct staged *staged)
{
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++)
        rf_guard_image(&staged->paths[i]);
}

static char *unpacked_path(const rf_node_model *model, const char *name, size_t index)
{
    rf_autofree char *image = rf_node_new_image_path(model, name, index);
    if (rf_image_on_volume(image)) /* that pool holds no files */
        return rf_node_path(model, RF_POOL_DIR "%s.unpacked", strrchr(image, '/'));
    return rf_format("%s.unpacked", image);
}

int rf_guest_import_clean(const rf_node_model *model, const char *name, rf_error **err)
{
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *image = rf_node_new_image_path(model, name, i), *unpacked = unpacked_path(model, name, i);
        if (rf_image_remove(image, err) < 0 || rf_remove_file(unpacked, err) < 0)
            return -1;
    }
    return 0;
}

/* The guest's passwords are not generated again. Only those that probes need are, and the guest is reconfigured. */
static int mark_provisioned(const struct rf_node_guest *guest, const char *source, struct rf_lineage lineage,
                            rf_error **err)
{
    rf_autofree char *state = rf_guest_directory(guest->node->root, guest->asked->name);
    rf_autofree char *text = rf_format("{\"uuid\": \"%s\", \"recipe\": \"%s\"}\n", guest->uuid, guest->recipe->name);
    const struct rf_lineage former = rf_lineage_of(guest);
    if (rf_remove_tree(state, err) < 0 || rf_guest_address_keep(guest, err) < 0 ||
        rf_guest_renew_born(guest, err) < 0 || rf_secret_mark_known(guest, err) < 0 ||
        rf_lineage_begin(guest, lineage, &former, err) < 0 || (source && rf_restored_mark(guest, NULL, err) < 0))
        return -1;
    return rf_record_write(rf_guest_record(guest, RF_REC_SETTLED), text, err);
}

/* The first of the guest's image files that exists, or NULL. */
static char *existing_image(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++)
        if (rf_exists(disks.items[i].image))
            return rf_strdup(disks.items[i].image);
    return NULL;
}

static char *existing_disk(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    return rf_guest_placement(guest) == RF_GUEST_HA ? rf_strdup(disks.items[0].path) : existing_image(guest);
}

static int check_guest(const struct rf_node_guest *guest, bool replace, rf_error **err)
{
    if (rf_guest_may_get_disk(guest, err) < 0)
        return -1;
    rf_autofree char *disk = existing_disk(guest);
    if (disk && !replace)
        return rf_fail(err, RF_FAILED,
                       "%s already has a disk (%s); use --replace-its-disk to replace it and keep the old disk next to "
                       "the new one",
                       guest->asked->name, disk);
    return disk ? rf_guest_may_replace_disk(guest, err) : 0;
}

/* A shell's pattern puts "crm.disk2.qcow2" before "crm.qcow2". */
static int check_order(const char *const *files, rf_error **err)
{
    rf_autofree char *prefix = rf_path_beside(files[0], "disk");
    for (size_t i = 1; files[i]; i++) {
        char *end = NULL;
        const bool own = rf_starts_with(files[i], prefix);
        const size_t number = own ? strtoul(files[i] + strlen(prefix), &end, 10) : 0;
        if (number && strcmp(end, ".qcow2") == 0 && number != i + 1)
            return rf_fail(err, RF_FAILED, "%s is named as disk %zu; give the disks in their order, or rename it",
                           files[i], i + 1);
    }
    for (size_t boot = 1; files[boot]; boot++) {
        rf_autofree char *data = rf_path_beside(files[boot], "disk");
        if (rf_starts_with(files[0], data) && strstr(files[0] + strlen(data), ".qcow2") &&
            atoi(files[0] + strlen(data)) > 1)
            return rf_fail(err, RF_FAILED, "%s is a data disk; name the boot disk %s first", files[0], files[boot]);
    }
    return 0;
}

static int check_fit(const struct rf_node_guest *guest, const struct rf_appliance *appliance, rf_error **err)
{
    const char *name = guest->asked->name, *firmware = guest->recipe->uefi ? "uefi" : "bios";
    rf_autofree char *data_disks = rf_appliance_data_disks(appliance);
    if (appliance->pve.keys && !appliance->backup)
        return rf_fail(err, RF_FAILED,
                       "a VM's configuration holds no disks; name its backup, or an image of each disk");
    if (appliance->count != rf_guest_disk_count(guest))
        return rf_fail(err, RF_FAILED,
                       "the import has %zu disk%s, but %s has %zu in the profile; name one file for each disk, or set "
                       "`%s` and apply the profile",
                       appliance->count, appliance->count == 1 ? "" : "s", name, rf_guest_disk_count(guest),
                       data_disks);
    if (appliance->ovf.firmware && strcmp(appliance->ovf.firmware, firmware) != 0)
        return rf_fail(err, RF_FAILED,
                       "the VM would not boot with the %s firmware of %s; set `firmware: %s` in its settings and apply "
                       "the profile",
                       firmware, name, appliance->ovf.firmware);
    return 0;
}

/* The unpacked size is not known in advance, so it gets all that the pool can spare. */
static int unpack(rf_runner *runner, const struct rf_node_guest *guest, struct rf_disk_source *disk, const char *to,
                  bool boot, rf_error **err)
{
    rf_autopoolshare struct rf_pool_share share = {0};
    struct rf_step_env env = {0};
    if (rf_pool_reserve(&env, guest->node, to, 64 * RF_TIB, &share, err) < 0 ||
        rf_disk_parts_unpack(disk, to, share.bytes, err) < 0 || rf_disk_source_identify(disk, boot, err) < 0)
        return -1;
    return rf_disk_source_check(runner, disk, err);
}

static int unpack_all(rf_runner *runner, const struct rf_node_guest *guest, struct rf_appliance *appliance,
                      struct staged *unpacked, rf_error **err)
{
    for (size_t i = 0; i < appliance->count; i++) {
        struct rf_disk_source *disk = &appliance->disks[i];
        unpacked->paths[i] = unpacked_path(guest->node, guest->asked->name, i);
        if (rf_remove_file(unpacked->paths[i], err) < 0 ||
            (disk->parts && !disk->path && unpack(runner, guest, disk, unpacked->paths[i], i == 0, err) < 0))
            return rf_wrap(err, "cannot import %s", disk->name);
    }
    return 0;
}

/* Asks for the space of all disks before it writes the first. */
static int convert_all(rf_runner *runner, const struct rf_node_guest *guest, const struct rf_appliance *appliance,
                       struct staged *staged, rf_error **err)
{
    rf_autopoolshare struct rf_pool_share share = {0};
    struct rf_step_env env = {0};
    uint64_t bytes[RF_GUEST_DISKS_MAX] = {0};
    for (size_t i = 0; i < appliance->count; i++) {
        staged->paths[i] = rf_node_new_image_path(guest->node, guest->asked->name, i);
        if (rf_image_remove(staged->paths[i], err) < 0 ||
            (appliance->disks[i].path && rf_disk_source_measure(runner, &appliance->disks[i], &bytes[i], err) < 0))
            return rf_wrap(err, "cannot import %s", appliance->disks[i].name);
    }
    if (rf_pool_need_disks(&env, guest->node, staged->paths, bytes, appliance->count, &share, err) < 0)
        return -1;
    if (appliance->backup)
        return rf_vzdump_unpack(runner, guest->node, appliance, staged->paths, err);
    for (size_t i = 0; i < appliance->count; i++)
        if (appliance->disks[i].path
                ? rf_disk_source_convert(runner, &appliance->disks[i], staged->paths[i], err) < 0
                : rf_disk_create_empty(runner, staged->paths[i], rf_guest_disk_bytes(guest, i), err) < 0)
            return rf_wrap(err, "cannot import %s", appliance->disks[i].name);
    return 0;
}

static int check_no_image(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *appeared = existing_image(guest);
    return appeared ? rf_fail(err, RF_FAILED, "%s was created during the import; nothing was changed", appeared) : 0;
}

/* The mark comes first, so that no run seeds an imported disk. The boot disk comes last, so that none starts the guest
 * without its data disks. */
static int place_all(const struct rf_node_guest *guest, const struct staged *staged, size_t count, const char *source,
                     struct rf_fork fork, rf_error **err)
{
    if (check_no_image(guest, err) < 0 ||
        mark_provisioned(guest, source, rf_lineage_of_export(guest, source), err) < 0 ||
        rf_lineage_advance(guest, fork, err) < 0)
        return -1;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    while (count--) {
        if (rf_disk_place(staged->paths[count], disks.items[count].image, err) < 0)
            return -1;
    }
    rf_pool_refresh(guest->node);
    return rf_partial_abandon(guest->node, guest->asked->name, err);
}

/* An export may be from before a failover, and must not bring that epoch back. */
static struct rf_fork fork_for(rf_runner *runner, const struct rf_node_guest *guest, struct rf_lineage exported,
                               const json_t *former)
{
    const struct rf_fork own = rf_lineage_of(guest).fork, begun = rf_fork_of(former);
    const bool other = *exported.id && strcmp(exported.id, rf_lineage_of(guest).id) != 0;
    const struct rf_fork known = other ? exported.fork : own;
    struct rf_fork latest = rf_fork_later(begun, known) ? begun : known;
    if (!*exported.id)
        return latest;
    if (rf_guest_has_disks_of(runner, guest, exported.id))
        return rf_guest_fork_for_copy(guest, latest, exported.exported);
    latest.epoch = MAX(MAX(latest.epoch, own.epoch), exported.fork.epoch);
    return rf_guest_next_fork(runner, guest, exported.id, latest, 0);
}

/* The first import of a guest works while libvirt is down. */
static bool is_defined(const struct rf_node_guest *guest)
{
    rf_autofree char *stored = rf_node_path(guest->node, "/etc/libvirt/qemu/%s.xml", guest->asked->name);
    struct rf_domain_status status;
    if (rf_domain_status(guest->node->libvirt, guest->asked->name, &status, NULL) < 0)
        return rf_exists(stored);
    return status.defined;
}

static int make_way(rf_runner *runner, const struct rf_node_guest *guest, const json_t *firmware, char **ret_kept,
                    rf_error **err)
{
    rf_autofree char *former = existing_disk(guest), *none = NULL;
    /* Without disks, a definition may still have saved memory, snapshots, and the paths of a forgotten pool. */
    const bool clears = former ? ret_kept != NULL : is_defined(guest);
    if ((clears && rf_guest_put_disk_away(guest, NULL, ret_kept ?: &none, err) < 0) || check_no_image(guest, err) < 0 ||
        rf_exported_firmware_install(runner, guest, firmware, err) < 0)
        return -1;
    return rf_guest_foreign(guest) ? rf_uefi_make_for_import(runner, guest, err) : 0;
}

/* An unrecorded image that is in the way gets another name, so it cannot be read under this one. */
static int assign_pools(const struct rf_node_guest *guest, const struct rf_appliance *appliance, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; i < appliance->count; i++) {
        const char *source = appliance->disks[i].path, *name = guest->asked->name;
        rf_autofree char *image = rf_pool_image(guest->node->root, rf_profile_disk_pool(guest->asked, i), name, i);
        if (source && rf_same_file(source, image) && !rf_same_file(source, disks.items[i].image))
            return rf_fail(err, RF_FAILED, "%s has the name that the new disk needs; rename it first", source);
    }
    return rf_kept_make_way(guest, err);
}

int rf_guest_import(rf_runner *runner, const struct rf_node_guest *guest, const char *const *files, char **ret_kept,
                    rf_error **err)
{
    rf_autoappliance struct rf_appliance appliance = {0};
    RF_CLEANUP(staged_clear) struct staged unpacked = {0}, staged = {0};
    if (check_guest(guest, ret_kept != NULL, err) < 0 || check_order(files, err) < 0 ||
        rf_export_set_refuse_mixed(files[0], err) < 0 || rf_appliance_open(&appliance, files, err) < 0 ||
        rf_appliance_check(runner, &appliance, err) < 0 || check_fit(guest, &appliance, err) < 0)
        return -1;
    rf_autojson json_t *firmware = rf_exported_firmware_read(guest, files[0], err);
    if (!firmware || assign_pools(guest, &appliance, err) < 0 ||
        unpack_all(runner, guest, &appliance, &unpacked, err) < 0 ||
        convert_all(runner, guest, &appliance, &staged, err) < 0)
        return -1;
    rf_autojson json_t *former = rf_operation_load(guest->node->root, guest->asked->name);
    const struct rf_fork fork = fork_for(runner, guest, rf_lineage_of_export(guest, files[0]), former);
    if (rf_operation_begin(guest->node, guest->asked->name, RF_OP_IMPORT, rf_fork_json(fork), err) < 0)
        return -1;
    if (make_way(runner, guest, firmware, ret_kept, err) == 0)
        return place_all(guest, &staged, appliance.count, files[0], fork, err);
    if (!ret_kept || !*ret_kept)
        rf_operation_save(guest->node, guest->asked->name, former, NULL);
    return -1;
}

/* They described a set that is the guest's disks now. */
static void remove_description(const char *boot)
{
    rf_autofree char *lineage = rf_path_beside(boot, RF_LINEAGE_FILE), *firmware = rf_path_beside(boot, "firmware");
    rf_remove_file(lineage, NULL);
    rf_remove_tree(firmware, NULL);
}

/* Surviving disks, and those kept in a full pool, have no record. They are the guest's own, so its backups and its
 * replication go on. */
static struct rf_lineage lineage_of_set(const struct rf_node_guest *guest, const char *boot)
{
    const struct rf_lineage recorded = rf_lineage_of_export(guest, boot);
    return *recorded.id ? recorded : rf_lineage_of(guest);
}

int rf_guest_adopt(rf_runner *runner, const struct rf_node_guest *guest, json_t *images, json_t *choice,
                   char **ret_kept, rf_error **err)
{
    const char *name = guest->asked->name, *boot = json_string_value(json_array_get(images, 0));
    rf_autojson json_t *former = rf_operation_load(guest->node->root, name);
    rf_autojson json_t *firmware = rf_exported_firmware_read(guest, boot, err);
    if (!firmware || rf_guest_may_replace_disk(guest, err) < 0 || rf_partial_remove(guest, err) < 0)
        return -1;
    const struct rf_lineage lineage = lineage_of_set(guest, boot);
    const struct rf_fork fork = fork_for(runner, guest, lineage, former);
    json_t *details = rf_fork_json(fork);
    json_object_set(details, "recover", choice);
    if (rf_operation_begin(guest->node, name, RF_OP_IMPORT, details, err) < 0 ||
        rf_guest_put_disk_away(guest, images, ret_kept, err) < 0 ||
        rf_exported_firmware_install(runner, guest, firmware, err) < 0 ||
        (rf_guest_foreign(guest) && rf_uefi_make_for_import(runner, guest, err) < 0) ||
        mark_provisioned(guest, boot, lineage, err) < 0 || rf_lineage_advance(guest, fork, err) < 0)
        return -1;
    for (size_t i = json_array_size(images); i-- > 0;)
        if (rf_disk_adopt_used(runner, guest, i, json_string_value(json_array_get(images, i)), err) < 0)
            return -1;
    rf_pool_refresh(guest->node);
    if (rf_partial_abandon(guest->node, name, err) < 0)
        return -1;
    remove_description(boot);
    return 0;
}

int rf_guest_create_boot_disk(rf_runner *runner, const struct rf_node_guest *guest, rf_error **err)
{
    if (rf_location_assign(guest, 0, true, err) < 0)
        return -1;
    RF_CLEANUP(staged_clear) struct staged staged = {{rf_node_new_image_path(guest->node, guest->asked->name, 0)}};
    if (rf_disk_create_empty(runner, staged.paths[0], guest->disk, err) < 0)
        return -1;
    return place_all(guest, &staged, 1, NULL, (struct rf_fork){0}, err);
}
