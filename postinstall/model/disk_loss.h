/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The record that a disk of a guest was found damaged or missing. Whatever file has its name later may lack writes that
 * the guest's copy has; postinstall/guest/damage.h acts on that.
 */
#pragma once

#include "postinstall/model/node.h"

#define RF_DISK_LOSS_FILE "was-damaged" /* in the guest's state */

/* Writes the record if possible. */
void rf_disk_loss_note(const rf_node_model *model, const char *name);
bool rf_disk_loss_noted(const rf_node_model *model, const char *name);
int rf_disk_loss_forget(const rf_node_model *model, const char *name, rf_error **err);

/* A second record, that the guest has run on a deleted file. Only new disks or `guest abandon` end it. */
void rf_disk_deletion_note(const rf_node_model *model, const char *name);
bool rf_disk_deletion_noted(const rf_node_model *model, const char *name);
int rf_disk_deletion_forget(const rf_node_model *model, const char *name, rf_error **err);

/* Writes the first if an image that the guest has had is missing or no qcow2 file. Call it where that is reported,
 * and only if the pool is mounted. */
void rf_disk_loss_detect(const struct rf_node_guest *guest);

/* The path of an image that the guest has had on this node and that is missing, or NULL. The caller frees it. */
char *rf_disk_missing(const struct rf_node_guest *guest);

/* The number of disks that the guest was last defined with, and recording the profile's. Unlike the definition, it
 * outlasts a rollback or a detached disk, so a lost data disk is not taken for a new one. */
size_t rf_disk_count_recorded(const struct rf_node_guest *guest);
int rf_disk_count_record(const struct rf_node_guest *guest, rf_error **err);

/* The end of a message about such a disk: "" unless the guest is replicated. */
const char *rf_disk_loss_advice(const struct rf_node_guest *guest);
