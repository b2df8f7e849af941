/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/records.h"

#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/off.h"
#include "postinstall/libvirt/uefi.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/guest_address.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/record.h"
#include "postinstall/secrets/handed_over.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

static const char *const variable_formats[] = {"qcow2", "fd"};

static bool is_saved(const char *file)
{
    return rf_guest_file_has(file, RF_RECORD_SAVED);
}

static bool is_visible(const char *file)
{
    return *file != '.';
}

static int copy_selected(const char *from, const char *to, bool (*wanted)(const char *file), rf_error **err)
{
    struct stat status;
    if (stat(from, &status) < 0)
        return errno == ENOENT ? 0 : rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", from);
    if (!S_ISDIR(status.st_mode))
        return S_ISREG(status.st_mode) ? rf_copy_file(from, to, 0600, NULL, NULL, err) : 0;
    rf_autodir DIR *entries = opendir(from);
    if (!entries)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", from);
    if (rf_make_dirs(to, 0700, err) < 0)
        return -1;
    for (const struct dirent *entry; (entry = readdir(entries));) {
        rf_autofree char *source = rf_format("%s/%s", from, entry->d_name);
        rf_autofree char *target = rf_format("%s/%s", to, entry->d_name);
        if (entry->d_type != DT_LNK && wanted(entry->d_name) && copy_selected(source, target, wanted, err) < 0)
            return -1;
    }
    return 0;
}

int rf_records_copy(const char *from, const char *to, rf_error **err)
{
    return copy_selected(from, to, is_visible, err);
}

static struct rf_firmware firmware_in(const char *files, const char *suffix)
{
    return (struct rf_firmware){rf_format("%s/nvram.%s", files, suffix), rf_format("%s/tpm", files)};
}

/* The suffix of the UEFI variables in `files`. */
static const char *stored_format(const char *files)
{
    rf_autofirmware struct rf_firmware raw = firmware_in(files, "fd");
    return rf_exists(raw.nvram) ? "fd" : "qcow2";
}

struct rf_firmware rf_records_stored_firmware(const char *files)
{
    return firmware_in(files, stored_format(files));
}

struct rf_firmware rf_records_firmware(const rf_node_model *model, const char *name, const char *uuid,
                                       const char *files)
{
    return rf_firmware_named(model->root, name, uuid, stored_format(files));
}

static int collect_handover(const struct rf_node_guest *guest, const char *files, rf_error **err)
{
    rf_autojson json_t *names = rf_handed_over(guest->node->root, guest->asked->name);
    rf_autofree char *directory = rf_format("%s/handover", files);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        rf_autofree char *from = rf_handed_over_path(guest->node->root, name);
        rf_autofree char *to = rf_format("%s/%s.age", directory, name);
        if (rf_make_dirs(directory, 0700, err) < 0 || rf_records_copy(from, to, err) < 0)
            return -1;
    }
    return 0;
}

static int collect_domain(const struct rf_node_guest *guest, const char *files, rf_error **err)
{
    const char *name = guest->asked->name, *suffix = rf_uefi_raw(guest) ? "fd" : "qcow2";
    rf_autojson json_t *definition = rf_definition_read(guest->node->libvirt, name, err);
    const char *xml = rf_json_string(definition, "domain");
    rf_autofirmware struct rf_firmware own = rf_firmware_named(guest->node->root, name, guest->uuid, suffix);
    rf_autofirmware struct rf_firmware copy = firmware_in(files, suffix);
    rf_autojson json_t *state = xml ? rf_firmware_capture(guest->node->libvirt, name, &own, err) : NULL;
    rf_autofree char *path = rf_format("%s/domain.xml", files);
    if (!state || rf_firmware_write(state, &copy, err) < 0)
        return -1;
    return rf_write_file(path, xml, strlen(xml), 0600, err);
}

int rf_records_collect(const struct rf_node_guest *guest, const char *files, rf_error **err)
{
    rf_autofree char *state = rf_guest_directory(guest->node->root, guest->asked->name),
                     *copy = rf_format("%s/state", files);
    if (copy_selected(state, copy, is_saved, err) < 0 || collect_handover(guest, files, err) < 0)
        return -1;
    return collect_domain(guest, files, err);
}

int rf_records_install_firmware(const rf_node_model *model, const char *name, const char *uuid, const char *files,
                                rf_error **err)
{
    for (size_t i = 0; i < RF_COUNT(variable_formats); i++) {
        rf_autofirmware struct rf_firmware former = rf_firmware_named(model->root, name, uuid, variable_formats[i]);
        if (rf_firmware_remove(&former, err) < 0)
            return -1;
    }
    rf_autofirmware struct rf_firmware copy = rf_records_stored_firmware(files);
    rf_autofirmware struct rf_firmware own = rf_records_firmware(model, name, uuid, files);
    rf_autorunner rf_runner *runner = rf_runner_real();
    return rf_firmware_copy(&copy, &own, err) < 0 ? -1 : rf_firmware_drop_snapshots(runner, &own, err);
}

static int clear_state(const char *state, rf_error **err)
{
    for (rf_autolisting entry = rf_list_directory(state); rf_listing_next(&entry);) {
        if (!rf_guest_file_has(entry.name, RF_RECORD_OUTLASTS_RESTORE) && rf_remove_tree(entry.path, err) < 0)
            return -1;
    }
    return 0;
}

int rf_records_install(const struct rf_node_guest *guest, const char *files, rf_error **err)
{
    const rf_node_model *model = guest->node;
    rf_autofree char *state = rf_guest_directory(guest->node->root, guest->asked->name),
                     *copy = rf_format("%s/state", files);
    rf_autofree char *handover = rf_node_path(model, RF_STATE_HANDOVER), *delivered = rf_format("%s/handover", files);
    if (clear_state(state, err) < 0 || copy_selected(copy, state, is_saved, err) < 0 ||
        rf_handed_over_remove(model->root, guest->asked->name, err) < 0 ||
        rf_records_copy(delivered, handover, err) < 0)
        return -1;
    return rf_records_install_firmware(model, guest->asked->name, guest->uuid, files, err);
}

int rf_restore_mark(const char *state, const struct rf_guest *guest, const char *address, const char *snapshot,
                    rf_error **err)
{
    rf_autojson json_t *settled = json_pack("{s:s}", "recipe", guest->recipe);
    if (rf_record_save(rf_record_in_state(state, RF_REC_SETTLED, guest->name), settled, err) < 0 ||
        (address && rf_record_write(rf_record_in_state(state, RF_REC_ADDRESS, guest->name), address, err) < 0))
        return -1;
    rf_autojson json_t *record =
        rf_operation_new(RF_OP_RESTORE, json_pack("{s:b,s:s}", "scheduled", true, "snapshot", snapshot));
    return rf_operation_store(state, guest->name, record, err);
}

json_t *rf_restore_marked(const char *root)
{
    rf_autojson json_t *names = rf_guest_directories(root);
    json_t *marked = json_object();
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        rf_autojson json_t *record = rf_operation_load(root, name);
        if (rf_operation_scheduled(record))
            json_object_set_new(marked, name, json_true());
    }
    return marked;
}
