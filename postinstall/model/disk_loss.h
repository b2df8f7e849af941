/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The record that a disk of a guest was found damaged, missing or replaced. Whatever file has its name later may lack
 * writes that the guest's copy has; postinstall/guest/damage.h acts on that.
 */
#pragma once

#include "postinstall/model/image_identity.h"
#include "postinstall/model/node.h"

/* Writes the record if possible. */
void rf_disk_loss_note(const rf_node_model *model, const char *name);
bool rf_disk_loss_noted(const rf_node_model *model, const char *name);
int rf_disk_loss_forget(const rf_node_model *model, const char *name, rf_error **err);

/* A second record, that the guest has run on deleted or renamed `files`, which has an entry for every possible disk.
 * New disks, the return of those files, or `guest abandon` end it. */
void rf_disk_deletion_note(const rf_node_model *model, const char *name, const struct rf_image_identity *files);
bool rf_disk_deletion_noted(const rf_node_model *model, const char *name);
/* Fails with the remedy if there is that record. */
int rf_disk_deletion_refuse(const rf_node_model *model, const char *name, rf_error **err);
int rf_disk_deletion_forget(const rf_node_model *model, const char *name, rf_error **err);

/* Writes the first if another file has the name of one of the guest's images. With `renew`, the present files become
 * the known ones, so the guest must not be running on others. */
void rf_disk_replacement_detect(const rf_node_model *model, const char *name, bool renew);

/* Writes the first if an image that the guest has had is missing, replaced or no qcow2 file. Call it where that is
 * reported, and only if the pool is mounted. */
void rf_disk_loss_detect(const struct rf_node_guest *guest);

/* The path of an image that the guest has had on this node and that is missing, or NULL. The caller frees it. */
char *rf_disk_missing(const struct rf_node_guest *guest);

/* The number of disks that the guest was last defined with, and recording the profile's. Unlike the definition, it
 * outlasts a rollback or a detached disk, so a lost data disk is not taken for a new one. */
size_t rf_disk_count_recorded(const struct rf_node_guest *guest);
int rf_disk_count_record(const struct rf_node_guest *guest, rf_error **err);

/* The end of a message about such a disk: "" unless the guest is replicated. */
const char *rf_disk_loss_advice(const struct rf_node_guest *guest);
