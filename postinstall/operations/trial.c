/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/trial.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/firmware.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/transient.h"
#include "postinstall/model/capacity.h"
#include "postinstall/model/directories.h"
#include "postinstall/operations/guest_export.h"
#include "postinstall/restore/isolated_domain.h"

#include <string.h>

/* Not the controller's own name, because each trial has a copy of it. */
#define CONTROLLER "%s.dc"

int rf_trial_check(const struct rf_node_guest *guest, rf_error **err)
{
    const struct rf_node_guest *controller = rf_own_controller(guest);
    const uint64_t needed =
        guest->memory + RF_GUEST_OVERHEAD + (controller ? controller->memory + RF_GUEST_OVERHEAD : 0);
    rf_autofree char *name = rf_format("%s" RF_TRIAL_SUFFIX, guest->asked->name);
    uint64_t left;
    if (rf_test_network_exists(name))
        return rf_fail(err, RF_FAILED, "%s exists; discard it with 'richtfest guest delete %s --with-its-disk'", name,
                       name);
    if (controller && !rf_guest_is_local(controller))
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

static int copy_variables(const struct rf_node_guest *guest, const char *directory, xmlNode *os, rf_error **err)
{
    rf_autofree char *stated = (char *)xmlNodeGetContent(rf_xml_child(os, "nvram"));
    const char *name = guest->asked->name, *suffix = stated ? "qcow2" : "fd";
    rf_autofirmware struct rf_firmware own = rf_firmware_named(guest->node->root, name, guest->uuid, suffix);
    rf_autofirmware struct rf_firmware copy = {rf_format("%s/%s_VARS.%s", directory, name, suffix), NULL};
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

int rf_trial_start(rf_runner *runner, const struct rf_node_guest *guest, const char *directory, rf_error **err)
{
    rf_autofree char *name = rf_format("%s" RF_TRIAL_SUFFIX, guest->asked->name), *second = rf_format(CONTROLLER, name);
    RF_CLEANUP(rf_test_network_close) struct rf_test_network network = {0};
    if (rf_trial_check(guest, err) < 0)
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
