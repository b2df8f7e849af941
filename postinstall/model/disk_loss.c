/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/disk_loss.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "postinstall/model/cluster.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/image_identity.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"
#include "postinstall/storage/image.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

void rf_disk_loss_note(const rf_node_model *model, const char *name)
{
    if (!rf_disk_loss_noted(model, name))
        rf_record_write(rf_record(model->root, RF_REC_DISK_LOSS, name), "", NULL);
}

bool rf_disk_loss_noted(const rf_node_model *model, const char *name)
{
    return rf_record_exists(rf_record(model->root, RF_REC_DISK_LOSS, name));
}

int rf_disk_loss_forget(const rf_node_model *model, const char *name, rf_error **err)
{
    return rf_record_remove(rf_record(model->root, RF_REC_DISK_LOSS, name), err);
}

/* The record has one line for each disk: the identity of the file that the guest ran on, or nothing. */
void rf_disk_deletion_note(const rf_node_model *model, const char *name, const struct rf_image_identity *files)
{
    rf_autofree char *text = NULL, *known = rf_record_text(rf_record(model->root, RF_REC_DISK_DELETION, name));
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++)
        rf_append(&text, "%s\n", files[i].text);
    rf_disk_loss_note(model, name);
    if (!rf_same(known, text))
        rf_record_write(rf_record(model->root, RF_REC_DISK_DELETION, name), text, NULL);
}

static bool files_are_back(const rf_node_model *model, const char *name, char *lines)
{
    size_t back = 0;
    const char *line;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX && (line = strsep(&lines, "\n")); i++) {
        if (*line && strcmp(line, rf_image_identity_of(disks.items[i].image).text) != 0)
            return false;
        back += *line != '\0';
    }
    return back > 0;
}

bool rf_disk_deletion_noted(const rf_node_model *model, const char *name)
{
    rf_autofree char *text = rf_record_text(rf_record(model->root, RF_REC_DISK_DELETION, name));
    if (text && files_are_back(model, name, text))
        rf_record_remove(rf_record(model->root, RF_REC_DISK_DELETION, name), NULL);
    return rf_record_exists(rf_record(model->root, RF_REC_DISK_DELETION, name));
}

int rf_disk_deletion_refuse(const rf_node_model *model, const char *name, rf_error **err)
{
    if (!rf_disk_deletion_noted(model, name))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "%s ran on a deleted or renamed file, and its disks lack what it wrote there; put that file back, "
                   "restore the last backup, or accept the present disks with 'richtfest guest abandon %s'",
                   name, name);
}

int rf_disk_deletion_forget(const rf_node_model *model, const char *name, rf_error **err)
{
    return rf_record_remove(rf_record(model->root, RF_REC_DISK_DELETION, name), err);
}

size_t rf_disk_count_recorded(const struct rf_node_guest *guest)
{
    rf_autofree char *text = rf_record_text(rf_guest_record(guest, RF_REC_DISK_COUNT));
    return text ? strtoul(text, NULL, 10) : 1;
}

int rf_disk_count_record(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *text = rf_format("%zu\n", rf_guest_disk_count(guest));
    if (rf_disk_count_recorded(guest) == rf_guest_disk_count(guest))
        return 0;
    return rf_record_write(rf_guest_record(guest, RF_REC_DISK_COUNT), text, err);
}

static bool has_disks_here(const struct rf_node_guest *guest)
{
    return rf_guest_settled(guest) && rf_guest_placement(guest) == RF_GUEST_HERE &&
           rf_location_available(guest->node->root, guest->asked->name);
}

char *rf_disk_missing(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    if (!has_disks_here(guest))
        return NULL;
    for (size_t i = 0; i < rf_guest_disk_count(guest) && i < rf_disk_count_recorded(guest); i++)
        if (!disks.items[i].device && !rf_exists(disks.items[i].image))
            return rf_strdup(disks.items[i].image);
    return NULL;
}

void rf_disk_replacement_detect(const rf_node_model *model, const char *name, bool renew)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        const char *image = disks.items[i].image;
        if (rf_exists(image) && *rf_image_identity_displaced(image).text)
            rf_disk_loss_note(model, name);
        rf_image_identity_record(image, renew);
    }
}

void rf_disk_loss_detect(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    if (!has_disks_here(guest))
        return;
    for (size_t i = 0; i < rf_guest_disk_count(guest) && i < rf_disk_count_recorded(guest); i++)
        if (!disks.items[i].device && !rf_image_is_qcow2(disks.items[i].image))
            rf_disk_loss_note(guest->node, guest->asked->name);
    rf_disk_replacement_detect(guest->node, guest->asked->name, false);
}

const char *rf_disk_loss_advice(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++)
        if (rf_image_inactive(disks.items[i].image))
            return "; but its volume exists and is only inactive, so reboot the node first";
    return guest->asked->replicate.to || rf_cluster_entry(guest->node->cluster, guest->asked->name).standby
               ? "; its copy on the standby is probably the newest data, see " RF_DOCS
                 "/reference/operations.md#damaged-disks"
               : "";
}
