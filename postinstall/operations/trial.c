/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/trial.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/records.h"
#include "postinstall/backup/series.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/firmware.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/transient.h"
#include "postinstall/model/capacity.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/newest.h"
#include "postinstall/operations/guest_export.h"
#include "postinstall/replication/stages.h"
#include "postinstall/restore/download.h"
#include "postinstall/restore/isolated_domain.h"

#include <string.h>

/* Not the controller's own name, because each trial has a copy of it. */
#define CONTROLLER "%s.dc"
enum { SAME_RUN_SECONDS = 3600 };

int rf_trial_check(const struct rf_node_guest *guest, bool from_backup, rf_error **err)
{
    const struct rf_node_guest *controller = rf_own_controller(guest);
    const uint64_t needed =
        guest->memory + RF_GUEST_OVERHEAD + (controller ? controller->memory + RF_GUEST_OVERHEAD : 0);
    rf_autofree char *name = rf_format("%s" RF_TRIAL_SUFFIX, guest->asked->name);
    uint64_t left;
    if (rf_test_network_exists(name))
        return rf_fail(err, RF_FAILED, "%s exists; discard it with 'richtfest guest delete %s --with-its-disk'", name,
                       name);
    if (controller && !from_backup && !rf_guest_is_local(controller))
        return rf_fail(err, RF_FAILED, "the domain controller %s is on node %s; move both guests to one node first",
                       controller->asked->name, controller->host);
    if (rf_domain_memory_left(guest->node, &left, err) < 0)
        return -1;
    rf_autofree char *needs = rf_size_text_binary_versus(needed, left), *has = rf_size_text_binary_versus(left, needed);
    if (left < needed)
        return rf_fail(err, RF_FAILED, "the trial needs %s of memory, but the running guests leave %s", needs, has);
    return 0;
}

/* The domain starts with the guest's disks, in order. An ISO is left out. */
static void attach_disks(const struct rf_node_guest *guest, const char *directory, xmlNode *devices)
{
    xmlNode *disk = rf_xml_child(devices, "disk");
    for (size_t i = 0; disk; i++, disk = disk->next) {
        if (!xmlStrEqual(disk->name, (const xmlChar *)"disk"))
            continue;
        rf_autofree char *path = rf_guest_export_path(directory, guest->asked->name, i);
        rf_xml_remove(disk, RF_ARGV("source"));
        xmlSetProp(disk, (const xmlChar *)"type", (const xmlChar *)"file");
        if (i < rf_guest_disk_count(guest))
            rf_xml_add(disk, "source", "file", path, NULL);
    }
}

/* Where rf_trial_download puts the backup's UEFI variables. Empty unless they are there. */
static struct rf_firmware restored_firmware(const char *directory, const char *name)
{
    rf_autofree char *files = rf_format("%s/%s", directory, name);
    struct rf_firmware firmware = rf_records_stored_firmware(files);
    if (!rf_exists(firmware.nvram))
        free(RF_STEAL(firmware.nvram));
    return firmware;
}

static int copy_variables(const struct rf_node_guest *guest, const char *directory, xmlNode *os, rf_error **err)
{
    rf_autofree char *stated = (char *)xmlNodeGetContent(rf_xml_child(os, "nvram"));
    const char *name = guest->asked->name, *suffix = stated ? "qcow2" : "fd";
    rf_autofirmware struct rf_firmware own = rf_firmware_named(guest->node->root, name, guest->uuid, suffix);
    rf_autofirmware struct rf_firmware copy = {rf_format("%s/%s_VARS.%s", directory, name, suffix), NULL};
    rf_autofirmware struct rf_firmware restored = restored_firmware(directory, name);
    if (restored.nvram) {
        rf_isolated_variables(os, restored.nvram);
        return 0;
    }
    rf_autojson json_t *state =
        guest->recipe->uefi ? rf_firmware_capture(guest->node->libvirt, name, &own, err) : json_object();
    if (!state || rf_firmware_write(state, &copy, err) < 0)
        return -1;
    rf_isolated_variables(os, copy.nvram);
    return 0;
}

static int boot(const struct rf_node_guest *guest, const char *name, const char *directory,
                struct rf_test_network *network, rf_error **err)
{
    rf_libvirt *libvirt = guest->node->libvirt;
    char uuid[RF_UUID_TEXT];
    rf_uuid(guest->node->profile->node.id, name, uuid);
    rf_autoxml xmlDoc *domain = rf_isolated_domain(guest, name, uuid, network);
    attach_disks(guest, directory, rf_xml_child(rf_xml_root(domain), "devices"));
    if (copy_variables(guest, directory, rf_xml_child(rf_xml_root(domain), "os"), err) < 0 ||
        rf_transient_create_lasting(libvirt, domain, err) < 0 || rf_test_network_adopt(network, err) < 0)
        return -1;
    return rf_domain_resume(libvirt, name, err);
}

static int download(struct rf_backup *backup, const struct rf_node_guest *guest, const char *snapshot,
                    const char *directory, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autostage char *stage = rf_backup_stage(guest->node, "_trial", err);
    const struct rf_download request = {snapshot, stage, RF_RESTORE_COMPLETE, .directory = directory};
    const int disks = stage ? rf_backup_download(backup, guest, &request, err) : -1;
    for (size_t i = (size_t)disks; disks > 0 && i < rf_guest_disk_count(guest); i++) { /* newer than the backup */
        rf_autofree char *path = rf_guest_export_path(directory, name, i);
        if (rf_disk_create_empty(backup->env->runner, path, rf_guest_disk_bytes(guest, i), err) < 0)
            return -1;
    }
    rf_autofree char *files = rf_format("%s/files", stage ?: ""), *own = rf_format("%s/%s", directory, name);
    rf_autofirmware struct rf_firmware from = rf_records_stored_firmware(files);
    rf_autofree char *to = rf_format("%s%s", own, strrchr(from.nvram, '/'));
    return disks < 0 || rf_make_dirs(own, 0711, err) < 0 ? -1 : rf_records_copy(from.nvram, to, err);
}

/* The controller must know the machine password that the guest had then. */
struct trial_download {
    const struct rf_node_guest *guest;
    const char *at, *directory;
};

/* The controller must know the machine password that the guest had then. */
static int download_all(void *data, struct rf_step_env *env, rf_error **err)
{
    const struct trial_download *job = data;
    rf_autobackup struct rf_backup backup = {.env = env, .model = job->guest->node};
    const struct rf_node_guest *controller = rf_own_controller(job->guest);
    if (rf_backup_open(&backup, RF_BACKUP_READ, err) < 0)
        return -1;
    const json_t *chosen = rf_backup_choose(&backup, job->guest->asked->name, job->at, err);
    if (!chosen || download(&backup, job->guest, rf_json_string(chosen, "id"), job->directory, err) < 0)
        return -1;
    if (!controller)
        return 0;
    rf_autofree char *then = rf_series_cutoff_text(rf_version_of(chosen).time + SAME_RUN_SECONDS);
    const json_t *second = rf_backup_choose(&backup, controller->asked->name, then, err);
    return second ? download(&backup, controller, rf_json_string(second, "id"), job->directory, err) : -1;
}

int rf_trial_download(struct rf_step_env *env, const struct rf_node_guest *guest, const char *at, const char *directory,
                      rf_error **err)
{
    static const struct rf_stage stages[] = {{"trial/download", "Download GUEST for a trial", download_all}, {0}};
    return rf_stages_run(stages, &(struct trial_download){guest, at, directory}, guest->asked->name, env, NULL, err);
}

int rf_trial_start(rf_runner *runner, const struct rf_node_guest *guest, const char *directory, rf_error **err)
{
    rf_autofree char *name = rf_format("%s" RF_TRIAL_SUFFIX, guest->asked->name), *second = rf_format(CONTROLLER, name);
    RF_CLEANUP(rf_test_network_close) struct rf_test_network network = {0};
    if (rf_trial_check(guest, true, err) < 0) /* the disks are copied already */
        return -1;
    if (rf_test_network_create(guest->node, runner, name, &network, err) == 0 &&
        (!rf_own_controller(guest) || boot(guest->directory, second, directory, &network, err) == 0) &&
        boot(guest, name, directory, &network, err) == 0)
        return 0;
    rf_trial_delete(runner, guest->node, name, NULL);
    return -1;
}

/* After a failed revert, libvirt keeps a transient domain that is off, and refuses its name. */
static int discard(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    if (rf_domain_kill(libvirt, name, err) < 0)
        return -1;
    if (rf_domain_listed(libvirt, name))
        return rf_fail(err, RF_FAILED, "libvirt still lists %s; run 'systemctl restart libvirtd', and try again", name);
    return 0;
}

int rf_trial_delete(rf_runner *runner, const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autofree char *second = rf_format(CONTROLLER, name);
    if (strchr(name, '/') || !rf_test_network_exists(name))
        return rf_fail(err, RF_FAILED, "there is no trial '%s'", name);
    if (discard(model->libvirt, name, err) < 0 || discard(model->libvirt, second, err) < 0)
        return -1;
    return rf_test_network_delete(runner, name, err);
}
