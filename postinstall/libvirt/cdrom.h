/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The CD drives of a guest that is installed from an ISO. */
#pragma once

#include "base/run/step.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/node.h"

enum rf_cdrom { RF_CDROM_ISO, RF_CDROM_ANSWERS, RF_CDROM_DRIVERS };

/* With `drivers: plain`, a further disk would take the SATA port of the drivers' drive. */
enum { RF_CDROM_DRIVERS_DISKS_MAX = 3 };

/* Adds the drives to a domain's devices: with `media`, those for which the node has an ISO, and else the first. */
void rf_cdroms_add(xmlNode *devices, const struct rf_node_guest *guest, bool media);

/* Whether the domain's definition has all those drives. */
bool rf_cdroms_defined(const char *definition, const struct rf_node_guest *guest);

/* Puts `iso` into the drive, or ejects the medium for NULL, both now and for later starts. Succeeds if the domain or
 * the drive is not defined. */
int rf_cdrom_change(rf_libvirt *libvirt, const char *name, enum rf_cdrom drive, const char *iso, rf_error **err);

/* An answer file erases the disks, so its CD is in no definition: it is inserted at a start with blank disks only.
 * Returns 1 if the guest has such a CD and is blank. Otherwise deletes the CD, leaves only its other files in the
 * drive, and returns 0. */
int rf_answers_pending(const struct rf_node_guest *guest, rf_error **err);

/* Inserts it into the domain, which has just been created paused. */
int rf_answers_insert(const struct rf_node_guest *guest, rf_error **err);

/* Fails if the running guest lacks its pending answer CD, as after a start with virsh or Cockpit. */
int rf_answers_require_inserted(const struct rf_node_guest *guest, rf_error **err);

/* Ejects and deletes it and those other files, if there are any. */
int rf_answers_remove(const struct rf_node_guest *guest, rf_error **err);

/* Lets the paused domain run, and presses a key when its UEFI firmware boots the CD. Returns as virDomainResume. */
int rf_answers_boot(const struct rf_node_guest *guest, virDomainPtr domain);

/* Adds the drive of a guest that installs itself from an ISO. A NULL `iso` leaves it empty. */
void rf_installer_drive_add(xmlNode *devices, const char *iso);

/* Ejects `iso` if the running domain has it inserted, so that no reboot can start the installer again. */
int rf_installer_drive_eject(virDomainPtr domain, const char *iso, rf_error **err);

/* Removes the answer CDs of guests whose installation has begun, or that have left the profile. */
void rf_answers_expire(const rf_node_model *model);
