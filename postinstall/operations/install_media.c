/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/install_media.h"

#include "base/core/file.h"
#include "postinstall/admission/require.h"
#include "postinstall/guest/image_header.h"
#include "postinstall/libvirt/cdrom.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/operations/answer_cd.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/guest_import.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

static int check_drive(const struct rf_node_guest *guest, rf_error **err)
{
    if (!guest->recipe->fetch.manual)
        return rf_fail(err, RF_FAILED, "%s has no CD drive for your own ISOs; guests of the recipe `custom` have one",
                       guest->asked->name);
    if (rf_guest_placement(guest) == RF_GUEST_HA)
        return rf_fail(err, RF_FAILED,
                       "%s is highly available, and its other node would lack the ISO; copy the files "
                       "over the network, or apply `ha: false` first",
                       guest->asked->name);
    return rf_guest_may_get_disk(guest, err);
}

static int copy_iso(const struct rf_node_guest *guest, const char *iso, const char *copy, rf_error **err)
{
    rf_autopoolshare struct rf_pool_share share = {0};
    struct rf_step_env env = {0};
    struct stat status;
    if (stat(iso, &status) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", iso);
    if (rf_pool_need(&env, guest->node, copy, (uint64_t)status.st_size, &share, err) < 0)
        return -1;
    return rf_copy_file(iso, copy, 0600, NULL, NULL, err);
}

static int check_extras(const struct rf_node_guest *guest, const struct rf_install_media *media, rf_error **err)
{
    const char *name = guest->asked->name;
    struct rf_domain_status status = {0};
    if (!media->answers && !media->drivers)
        return 0;
    if (media->answers && rf_require(guest->node, name, RF_DO_ANSWER_FILE, err) < 0)
        return -1;
    if (media->answers && !rf_disks_blank(guest))
        return rf_fail(
            err, RF_FAILED,
            "%s has data on its disks, which an answer file would erase; to install it again, delete it first "
            "with 'richtfest guest delete %s --with-its-disk'",
            name, name);
    if (rf_domain_status(guest->node->libvirt, name, &status, NULL) == 0 && status.active)
        return rf_fail(err, RF_FAILED, "a further CD drive cannot be added while %s runs; shut it down first", name);
    if (media->drivers && guest->recipe->plain && rf_guest_disk_count(guest) > RF_CDROM_DRIVERS_DISKS_MAX)
        return rf_fail(err, RF_FAILED,
                       "the disks of %s leave no SATA port for --drivers; add them after the installation", name);
    if (media->answers && rf_answer_cd_check(guest, media->answers, err) < 0)
        return -1;
    return media->drivers ? rf_image_check_cdrom(media->drivers, err) : 0;
}

/* `iso` NULL ejects. The path stays the same, so libvirt would see no change without ejecting first. */
static int change(const struct rf_node_guest *guest, enum rf_cdrom drive, const char *iso, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autofree char *copy = (drive == RF_CDROM_ISO ? rf_node_installer_path : rf_node_drivers_path)(guest->node, name);
    if ((iso && copy_iso(guest, iso, copy, err) < 0) ||
        rf_cdrom_change(guest->node->libvirt, name, drive, NULL, err) < 0)
        return -1;
    return iso ? rf_cdrom_change(guest->node->libvirt, name, drive, copy, err) : rf_remove_file(copy, err);
}

static int remove_earlier_answers(const struct rf_node_guest *guest, rf_error **err)
{
    const bool pending = rf_answers_pending(guest, NULL) > 0;
    if (rf_answers_remove(guest, err) < 0)
        return -1;
    if (pending)
        fputs("richtfest: warning: removed the earlier answer CD; its password no longer applies\n", stderr);
    return 0;
}

/* Answers belong to the ISO that they came with. They are written last, so that a failure leaves none. */
int rf_guest_insert_media(rf_runner *runner, const struct rf_node_guest *guest, const struct rf_install_media *media,
                          char **ret_password, rf_error **err)
{
    if (check_drive(guest, err) < 0 || rf_image_check_cdrom(media->iso, err) < 0 ||
        check_extras(guest, media, err) < 0 || remove_earlier_answers(guest, err) < 0 ||
        change(guest, RF_CDROM_ISO, media->iso, err) < 0 ||
        (media->drivers && change(guest, RF_CDROM_DRIVERS, media->drivers, err) < 0) ||
        (!rf_guest_settled(guest) && rf_guest_create_boot_disk(runner, guest, err) < 0))
        return -1;
    return media->answers ? rf_answer_cd_write(guest, media->answers, ret_password, err) : 0;
}

int rf_guest_eject_media(const struct rf_node_guest *guest, rf_error **err)
{
    if (check_drive(guest, err) < 0 || rf_answers_remove(guest, err) < 0 ||
        change(guest, RF_CDROM_DRIVERS, NULL, err) < 0)
        return -1;
    return change(guest, RF_CDROM_ISO, NULL, err);
}
