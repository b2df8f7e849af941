/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/damage.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/bitmap.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/image_identity.h"
#include "postinstall/model/location.h"
#include "postinstall/model/newest.h"
#include "postinstall/model/opened.h"

#include <sys/xattr.h>

#define MARK "user.richtfest.damaged"
#define REMEDY RF_DOCS "/reference/operations.md#damaged-disks"

enum { CHECK_SECONDS = 3600, ONLY_LEAKS = 3 /* exit status of `qemu-img check`, normal after a crash */ };

/* Each but INTACT comes with an error. A check that was killed or could not run has found nothing. */
enum finding { UNKNOWN = -1, INTACT, DAMAGED };

static enum finding damaged(rf_error **err, const char *why)
{
    rf_fail(err, RF_FAILED, "%s", why);
    return DAMAGED;
}

static int run_qemu_img(rf_runner *runner, const char *const *argv, struct rf_result *ret_result, rf_error **err)
{
    if (rf_run_status(runner, &(struct rf_command){.argv = argv, .seconds = CHECK_SECONDS}, ret_result, err) < 0)
        return -1;
    return ret_result->status > ONLY_LEAKS
               ? rf_fail(err, RF_FAILED, "'qemu-img %s' ended with status %d", argv[1], ret_result->status)
               : 0;
}

static enum finding check_header(rf_runner *runner, const char *path, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    if (run_qemu_img(runner, RF_ARGV("qemu-img", "info", "-U", "--output=json", "-f", "qcow2", path), &result, err) < 0)
        return UNKNOWN;
    if (result.status)
        return damaged(err, "'qemu-img info' cannot open it");
    rf_autojson json_t *info = json_loads(result.out, 0, NULL);
    const json_t *details = json_object_get(json_object_get(info, "format-specific"), "data");
    return rf_json_true(details, "corrupt") ? damaged(err, "QEMU has marked it corrupt") : INTACT;
}

/* The tables of an image `in_use` change while they are read. */
static enum finding examine(rf_runner *runner, const char *path, bool in_use, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const enum finding header = check_header(runner, path, err);
    if (header != INTACT || in_use)
        return header;
    if (run_qemu_img(runner, RF_ARGV("qemu-img", "check", "-q", "-U", "-f", "qcow2", path), &result, err) < 0)
        return UNKNOWN;
    return result.status && result.status != ONLY_LEAKS ? damaged(err, "'qemu-img check' finds errors") : INTACT;
}

int rf_image_require_intact(rf_runner *runner, const char *path, rf_error **err)
{
    return examine(runner, path, false, err) == INTACT ? 0 : -1;
}

/* Volumes and some NFS servers have no extended attributes. Like one, this file stays with a renamed image. */
static char *mark_file(const char *image)
{
    rf_autofree char *file = rf_format("/.damaged-%s", rf_image_identity_of(image).text);
    return rf_path_in_directory_of(file, image);
}

static bool is_marked(const char *image)
{
    rf_autofree char *file = mark_file(image);
    return getxattr(image, MARK, NULL, 0) >= 0 || rf_exists(file);
}

bool rf_image_damaged(rf_runner *runner, const char *path, bool in_use)
{
    return (in_use && is_marked(path)) || examine(runner, path, in_use, NULL) == DAMAGED;
}

/* The failure stands without a mark. */
static void set_mark(const char *image, bool marked)
{
    rf_autofree char *file = mark_file(image);
    if (!marked) {
        removexattr(image, MARK);
        unlink(file);
    } else if (setxattr(image, MARK, "", 0, 0) < 0) {
        rf_write_file(file, "", 0, 0600, NULL);
    }
}

char *rf_damage_marked(const rf_node_model *model, const char *name)
{
    if (rf_location_may_hang(model->root, name))
        return NULL;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    for (size_t i = 0; i < disks.count; i++)
        if (is_marked(disks.items[i].image))
            return rf_format("the disk %s is damaged, so %s is not backed up or copied; see " REMEDY,
                             disks.items[i].image, name);
    rf_autoerror rf_error *why = NULL;
    if (rf_disk_deletion_noted(model, name) && rf_overlay_refuse_deleted(model, name, NULL) == 0 &&
        rf_disk_deletion_refuse(model, name, &why) < 0)
        return rf_error_text(why);
    return NULL;
}

int rf_damage_refuse_marked(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autofree char *damage = rf_damage_marked(model, name);
    return damage ? rf_fail(err, RF_FAILED, "%s", damage) : 0;
}

/* Neither the damage nor its repair is in the bitmaps, so increments would keep the blocks from before both. The new
 * epoch makes the standby keep its copy, which may have what the disks have lost. */
static int start_over(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err)
{
    rf_autoopened rf_opened *opened = rf_guest_open(model, name);
    const struct rf_node_guest *guest = opened->guest;
    if (!rf_disk_loss_noted(model, name) || !rf_node_has_images(model, name))
        return 0;
    for (size_t i = 0; i < opened->disks.count; i++)
        if (rf_bitmaps_remove_all(runner, model->libvirt, name, opened->disks.items[i].image, err) < 0)
            return -1;
    if (rf_lineage_advance(guest, rf_fork_in_place(rf_lineage_of(guest).fork, 0, time(NULL)), err) < 0)
        return -1;
    return rf_disk_loss_forget(model, name, err);
}

int rf_damage_find(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    const bool running = rf_domain_process(name);
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    if ((running || rf_disk_deletion_noted(model, name)) && rf_damage_refuse_marked(model, name, err) < 0)
        return -1;
    if (rf_overlay_refuse_deleted(model, name, NULL) < 0) /* QEMU can still read what the path no longer names */
        return 0;
    if (guest && !rf_pool_unmounted(model->root))
        rf_disk_loss_detect(guest);
    rf_disk_replacement_detect(model, name, true);
    for (size_t i = 0; i < disks.count; i++) {
        const char *path = disks.items[i].image;
        const enum finding found =
            disks.items[i].device || !rf_exists(path) ? INTACT : examine(runner, path, running, err);
        if (found == UNKNOWN)
            return rf_wrap(err, "cannot check the disk %s", path);
        if (found == DAMAGED) {
            rf_disk_loss_note(model, name); /* unlike the mark, it outlasts the image's replacement */
            set_mark(path, true);
            return rf_wrap(err, "the disk %s is damaged (see " REMEDY ")", path);
        }
        set_mark(path, false);
    }
    return 1;
}

int rf_damage_check(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err)
{
    const int checked = rf_damage_find(model, runner, name, err);
    return checked > 0 ? start_over(model, runner, name, err) : checked;
}

int rf_damage_check_if_suspect(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err)
{
    rf_disk_replacement_detect(model, name, false);
    return rf_disk_loss_noted(model, name) ? rf_damage_check(model, runner, name, err) : 0;
}

bool rf_images_complete(const rf_node_model *model, rf_runner *runner, const char *name)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    if (!rf_node_has_images(model, name) || rf_damage_refuse_marked(model, name, NULL) < 0 ||
        rf_overlay_refuse_deleted(model, name, NULL) < 0)
        return false;
    rf_disk_replacement_detect(model, name, false);
    for (size_t i = 0; i < disks.count && !rf_disk_loss_noted(model, name); i++) {
        const enum finding found = examine(runner, disks.items[i].image, rf_domain_process(name), NULL);
        if (found == UNKNOWN)
            return false;
        if (found == DAMAGED)
            rf_disk_loss_note(model, name);
    }
    return !rf_disk_loss_noted(model, name);
}
