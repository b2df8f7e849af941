/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/clone.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/run/argv.h"
#include "postinstall/admission/require.h"
#include "postinstall/libvirt/added_devices.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"
#include "postinstall/operations/guest_export.h"
#include "postinstall/operations/guest_import.h"

static char *directory_of(const rf_node_model *model)
{
    return rf_format("%s" RF_CLONE_DIR, model->root);
}

static int require_foreign(const struct rf_node_guest *source, rf_error **err)
{
    if (rf_guest_foreign(source) && !source->recipe->fetch.installer)
        return 0;
    return rf_fail(err, RF_FAILED,
                   "%s has its address, accounts and certificates on its disk, so a second one would "
                   "conflict with it; use --trial for an isolated copy",
                   source->asked->name);
}

static int require_system(const struct rf_node_guest *source, rf_error **err)
{
    return rf_guest_settled(source) ? 0 : rf_fail(err, RF_FAILED, "%s has no system to copy yet", source->asked->name);
}

int rf_clone_check_new(const struct rf_node_guest *source, const char *name, rf_error **err)
{
    if (!rf_guest_is_local(source))
        return rf_fail(err, RF_FAILED, "%s is on node %s; run the command there", source->asked->name, source->host);
    if (require_foreign(source, err) < 0 || require_system(source, err) < 0 ||
        rf_require(source->node, source->asked->name, RF_DO_CLONE, err) < 0)
        return -1;
    if (rf_node_has_images(source->node, name) || rf_cluster_entry(source->node->cluster, name).recorded)
        return rf_fail(err, RF_FAILED, "a former guest %s still has its disks; choose another name, or delete it first",
                       name);
    return 0;
}

int rf_clone_check(const struct rf_node_guest *source, const struct rf_node_guest *copy, rf_error **err)
{
    const char *from = source->asked->name, *to = copy->asked->name;
    if (require_foreign(source, err) < 0)
        return -1;
    if (rf_require(copy->node, to, RF_DO_CLONE_INTO, err) < 0)
        return -1;
    if (rf_guest_settled(copy) || !rf_disks_blank(copy))
        return rf_fail(err, RF_FAILED, "%s already has a disk; choose a new guest, or delete it first", to);
    if (!rf_guest_foreign(copy) || copy->recipe->uefi != source->recipe->uefi ||
        rf_guest_disk_count(copy) != rf_guest_disk_count(source))
        return rf_fail(err, RF_FAILED, "give %s the recipe `custom`, and the firmware and data disks of %s", to, from);
    return 0;
}

int rf_clone_reserve(const rf_node_model *model, struct rf_lock *ret_lock, rf_error **err)
{
    rf_autofree char *directory = directory_of(model);
    const int taken =
        rf_record_try_lock(rf_record(model->root, RF_LOCK_CLONE, NULL), "richtfest guest clone", ret_lock, err);
    if (taken <= 0)
        return taken < 0 ? -1 : rf_fail(err, RF_FAILED, "another clone is being made; wait until it has finished");
    return rf_remove_tree(directory, err) < 0 ? -1 : rf_make_dirs(directory, 0711, err);
}

int rf_clone_begin(const struct rf_node_guest *source, struct rf_lock *ret_lock, rf_error **err)
{
    return require_system(source, err) < 0 ? -1 : rf_clone_reserve(source->node, ret_lock, err);
}

int rf_clone_export(rf_runner *runner, const struct rf_node_guest *source, char **ret_omitted, rf_error **err)
{
    rf_autofree char *directory = directory_of(source->node);
    if (rf_require(source->node, source->asked->name, RF_DO_CLONE, err) < 0)
        return -1;
    *ret_omitted = rf_added_devices_list(source);
    return rf_guest_export(runner, source->node, source->asked->name, directory, false, err) < 0 ? -1 : 0;
}

int rf_clone_import(rf_runner *runner, const struct rf_node_guest *source, const struct rf_node_guest *copy,
                    rf_error **err)
{
    rf_autofree char *directory = directory_of(source->node);
    rf_autojson json_t *paths = json_array();
    rf_autoargv struct rf_argv files = {0};
    if (rf_clone_check(source, copy, err) < 0)
        return -1;
    for (size_t i = 0; i < rf_guest_disk_count(copy); i++) {
        rf_autofree char *path = rf_guest_export_path(directory, source->asked->name, i);
        json_array_append_new(paths, json_string(path));
        rf_argv_add(&files, json_string_value(json_array_get(paths, i)));
    }
    rf_argv_add(&files, NULL);
    return rf_guest_import(runner, copy, files.words, NULL, err);
}

int rf_clone_end(const rf_node_model *model, rf_error **err)
{
    rf_autofree char *directory = directory_of(model);
    return rf_remove_tree(directory, err);
}
