/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Step: the volume group on the data array and a volume in it. */
#include "base/core/units.h"
#include "base/run/argv.h"
#include "raid/disk/layout.h"
#include "raid/disk/lost.h"
#include "raid/disk/steps.h"
#include "raid/inventory/inventory.h"
#include "raid/volume/lvm.h"
#include "raid/volume/steps.h"

#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

static enum rf_probe probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const struct rf_layout_volume *volume = arg;
    struct stat status;
    return stat(volume->device, &status) == 0 && S_ISBLK(status.st_mode) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* `name` is the lost volume's, or NULL where the whole group is gone. LVM's own words say whether it only failed to look. */
static int refuse_lost(const struct rf_layout_volume *volume, const char *name, const struct rf_lvm_answer *answer,
                       rf_error **err)
{
    rf_autofree char *what =
        name ? rf_format("the volume %s of its volume group", name) : rf_strdup("its volume group");
    rf_append(&what, " %s", volume->group);
    if (*answer->words)
        rf_append(&what, " (LVM reports: %s)", answer->words);
    return rf_fail_lost(err, volume->physical, what);
}

/* A profile that has lost its `encryption` finds no group, which is neither lost nor still to be made. The plan can't tell where the array did not
 * run yet (raid/volume/encryption.c). */
static int refuse_encrypted(const struct rf_layout_volume *volume, rf_error **err)
{
    struct rf_signature *list = NULL;
    size_t count = 0;
    if (rf_signatures_of(volume->physical, &list, &count, err) < 0)
        return -1;
    const bool encrypted = rf_signature_find(list, count, "crypto_LUKS") != NULL;
    rf_signatures_free(list, count);
    if (!encrypted)
        return 0;
    return rf_fail(err, RF_BAD_MACHINE,
                   "%s is encrypted, but the profile does not specify encryption; it was not written. Set `encryption: "
                   "{unlock: …}` under `storage` and try again",
                   volume->physical);
}

/* LVM's word for the group of a physical volume that says it is in use and has no metadata that can be read (lvm.conf(5), unknown_device_name).
 * vgcreate flushes nothing between the two, so a power cut leaves that. */
#define NO_METADATA "[unknown]"

static int ensure_group(struct rf_step_env *env, const struct rf_layout_volume *volume, const char *config,
                        rf_error **err)
{
    rf_autoanswer struct rf_lvm_answer answer = {0};
    if (rf_lvm_report(env, RF_ARGV("pvs", "--config", config, "--noheadings", "--options", "vg_name", volume->physical),
                      &answer, err) < 0)
        return -1;
    if (strcmp(answer.text, volume->group) == 0)
        return 0;
    const bool half_made = strcmp(answer.text, NO_METADATA) == 0;
    if (*answer.text && !half_made)
        return rf_fail(err, RF_BAD_MACHINE, "%s belongs to the foreign volume group %s; it was not written",
                       volume->physical, answer.text);
    if (refuse_encrypted(volume, err) < 0)
        return -1;
    if (volume->committed)
        return refuse_lost(volume, NULL, &answer, err);
    if (half_made && rf_run_argv(env->runner, RF_ARGV("wipefs", "--all", "--quiet", volume->physical), err) < 0)
        return -1;
    /* makes the physical volume as well, also where a kill left one without a group */
    return rf_run_argv(env->runner, RF_ARGV("vgcreate", "--config", config, "--yes", volume->group, volume->physical),
                       err);
}

static int create(struct rf_step_env *env, const struct rf_layout_volume *volume, const char *config, rf_error **err)
{
    rf_autofree char *room =
        volume->size ? rf_format("%" PRIu64 "m", volume->size / RF_MIB) : rf_format("%u%%VG", volume->percent);
    /* --wipesignatures: the volume must not show what stood on these blocks before; --yes: LVM asks otherwise */
    return rf_run_argv(env->runner,
                       RF_ARGV("lvcreate", "--config", config, "--yes", "--wipesignatures", "y", "--zero", "y",
                               volume->size ? "--size" : "--extents", room, "--name", volume->name, volume->group),
                       err);
}

static int ensure_volume(struct rf_step_env *env, const struct rf_layout_volume *volume, const char *config,
                         rf_error **err)
{
    rf_autofree char *select = rf_format("vg_name=%s && lv_name=%s", volume->group, volume->name);
    rf_autoanswer struct rf_lvm_answer answer = {0};
    if (rf_lvm_report(env,
                      RF_ARGV("lvs", "--config", config, "--noheadings", "--options", "lv_name", "--select", select),
                      &answer, err) < 0)
        return -1;
    if (strcmp(answer.text, volume->name) == 0)
        return 0;
    return volume->committed ? refuse_lost(volume, volume->name, &answer, err) : create(env, volume, config, err);
}

static int activate(struct rf_step_env *env, const struct rf_layout_volume *volume, const char *config, rf_error **err)
{
    rf_autofree char *name = rf_format("%s/%s", volume->group, volume->name);
    if (rf_run_argv(env->runner, RF_ARGV("lvchange", "--config", config, "--yes", "--activate", "y", name), err) < 0)
        return -1;
    return rf_wait_devices(env, RF_ARGV(volume->device), err);
}

int rf_volume_activate(struct rf_step_env *env, const struct rf_layout_volume *volume, rf_error **err)
{
    rf_autofree char *config = rf_lvm_only(volume->physical);
    return refuse_encrypted(volume, err) < 0 ? -1 : activate(env, volume, config, err);
}

static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_layout_volume *volume = arg;
    rf_autofree char *config = rf_lvm_only(volume->physical);
    if (ensure_group(env, volume, config, err) < 0 || ensure_volume(env, volume, config, err) < 0)
        return -1;
    return activate(env, volume, config, err);
}

const struct rf_step_ops rf_step_volume = {.name = "volume", .probe = probe, .apply = apply};
