/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/damage.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/disks.h"

#include <sys/xattr.h>

#define MARK "user.richtfest.damaged"
#define REMEDY "docs/reference/operations.md#damaged-disks"

enum { CHECK_SECONDS = 3600, ONLY_LEAKS = 3 /* exit status of `qemu-img check`, normal after a crash */ };

static int check_header(rf_runner *runner, const char *path, rf_error **err)
{
    rf_autofree char *text = NULL;
    if (rf_run_output(runner, RF_ARGV("qemu-img", "info", "-U", "--output=json", "-f", "qcow2", path), &text, err) < 0)
        return -1;
    rf_autojson json_t *info = json_loads(text, 0, NULL);
    const json_t *details = json_object_get(json_object_get(info, "format-specific"), "data");
    return json_is_true(json_object_get(details, "corrupt")) ? rf_fail(err, RF_FAILED, "QEMU has marked it corrupt")
                                                             : 0;
}

static int check_tables(rf_runner *runner, const char *path, rf_error **err)
{
    const struct rf_command command = {.argv = RF_ARGV("qemu-img", "check", "-q", "-U", "-f", "qcow2", path),
                                       .seconds = CHECK_SECONDS};
    rf_autoresult struct rf_result result = {0};
    if (rf_run_status(runner, &command, &result, err) < 0)
        return -1;
    return result.status && result.status != ONLY_LEAKS ? rf_fail(err, RF_FAILED, "'qemu-img check' finds errors") : 0;
}

int rf_image_require_intact(rf_runner *runner, const char *path, rf_error **err)
{
    return check_header(runner, path, err) < 0 ? -1 : check_tables(runner, path, err);
}

char *rf_damage_marked(const rf_node_model *model, const char *name)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    for (size_t i = 0; i < disks.count; i++)
        if (getxattr(disks.items[i].image, MARK, NULL, 0) >= 0)
            return rf_format("the disk %s is damaged, so %s is not backed up or copied; see " REMEDY,
                             disks.items[i].image, name);
    return NULL;
}

static int refuse_marked(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autofree char *damage = rf_damage_marked(model, name);
    return damage ? rf_fail(err, RF_FAILED, "%s", damage) : 0;
}

int rf_damage_check(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    if (rf_domain_process(name))
        return refuse_marked(model, name, err);
    for (size_t i = 0; i < disks.count; i++) {
        const char *path = disks.items[i].image;
        if (!disks.items[i].device && rf_exists(path) && rf_image_require_intact(runner, path, err) < 0) {
            setxattr(path, MARK, "", 0, 0); /* the failure stands without it */
            return rf_wrap(err, "the disk %s is damaged (see " REMEDY ")", path);
        }
        removexattr(path, MARK);
    }
    return 0;
}

int rf_images_require_intact(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    if (rf_node_require_images(model, name, err) < 0 || refuse_marked(model, name, err) < 0)
        return -1;
    for (size_t i = 0; i < disks.count; i++) {
        const char *path = disks.items[i].image;
        if ((rf_domain_process(name) ? check_header : rf_image_require_intact)(runner, path, err) < 0)
            return rf_wrap(err, "the disk %s of %s is damaged", path, name);
    }
    return 0;
}
