/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/deploy/deploy.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/http/fetch.h"
#include "image/medium/medium.h"
#include "installer/boot/roots.h"
#include "raid/disk/bootable.h"
#include "raid/volume/encryption.h"
#include "raid/volume/mounts.h"

#include <pthread.h>
#include <string.h>

rf_deploy *rf_deploy_new(const rf_profile *profile, const rf_machine *machine, const rf_layout *layout,
                         const struct rf_site_options *options)
{
    rf_deploy *deploy = rf_alloc(sizeof(*deploy));
    *deploy = (rf_deploy){.profile = profile,
                          .machine = machine,
                          .layout = layout,
                          .medium = rf_strdup(options->medium),
                          .target = rf_strdup(options->target),
                          .check = options->check,
                          .source_id = rf_strdup(options->source_id),
                          .kernel_arguments = rf_strdup(options->kernel_arguments),
                          .ca = rf_strdup(options->ca)};
    deploy->identity = rf_alloc(sizeof(*deploy->identity));
    deploy->host_keys = rf_alloc(sizeof(*deploy->host_keys));
    deploy->core = rf_bios_core_new(RF_RUN_DIR);
    deploy->root = rf_alloc(RF_ROOT_NAME);
    strcpy(deploy->root, RF_ROOT_FIRST);
    deploy->ids = (struct rf_system_ids){.root = deploy->root,
                                         .system_uuid = rf_layout_filesystem(layout, "system")->uuid,
                                         .system_md = layout->system.uuid,
                                         .data_md = layout->data.uuid,
                                         .images_uuid = rf_layout_filesystem(layout, "images")->uuid,
                                         .arguments = deploy->kernel_arguments};
    /* what is, too: without its file richtfest-unlock.service does not begin, and a profile that has lost the line would lock the data */
    if (layout->encryption.unlock != RF_UNLOCK_NONE || rf_encryption_found(layout, machine)) {
        deploy->ids.encrypted_uuid = layout->encryption.uuid;
        deploy->ids.encrypted_name = layout->encryption.name;
    }
    deploy->disks = rf_alloc(layout->disks_count * sizeof(*deploy->disks));
    for (size_t i = 0; i < layout->disks_count; i++)
        deploy->disks[i] = (struct rf_deploy_disk){deploy, &layout->disks[i]};
    return deploy;
}

void rf_deploy_need_images(rf_deploy *deploy, const rf_node_model *node)
{
    deploy->images = rf_alloc((node->guests_count + 1) * sizeof(*deploy->images));
    size_t count = 0;
    for (size_t i = 0; i < node->guests_count; i++) {
        const char *image = node->guests[i].recipe->image;
        if (image && !rf_medium_named(deploy->images, image))
            deploy->images[count++] = rf_strdup(image);
    }
}

void rf_deploy_free(rf_deploy *deploy)
{
    if (!deploy)
        return;
    for (char **image = deploy->images; image && *image; image++)
        free(*image);
    free(deploy->images);
    json_decref(*deploy->identity);
    free(deploy->identity);
    json_decref(*deploy->host_keys);
    free(deploy->host_keys);
    rf_bios_core_free(deploy->core);
    free(deploy->root);
    free(deploy->beside);
    free(deploy->medium);
    free(deploy->target);
    free(deploy->source_id);
    free(deploy->kernel_arguments);
    free(deploy->ca);
    free(deploy->disks);
    free(deploy);
}

/* One disk that boots proves that everything before the commit point was finished. */
static bool installed(const rf_deploy *deploy)
{
    for (size_t i = 0; i < deploy->layout->disks_count; i++)
        if (deploy->layout->disks[i].committed)
            return true;
    return false;
}

void rf_deploy_check_steps(const rf_deploy *deploy, rf_plan *plan)
{
    rf_plan_add(plan, &rf_step_medium, deploy, RF_PHASE_INSTALL, "medium", "Verify the installation medium's checksums")
        ->done = installed(deploy);
    if (installed(deploy) || !deploy->profile->node.restore.url) /* a node that is there keeps its own */
        return;
    rf_autofree char *url = rf_url_public(deploy->profile->node.restore.url);
    rf_plan_add(plan, &rf_step_restore, deploy, RF_PHASE_INSTALL, "restore", "Fetch the node's identity backup from %s",
                url);
}

static void add_boot(const rf_deploy *deploy, size_t index, rf_plan *plan)
{
    const struct rf_layout_disk *disk = &deploy->layout->disks[index];
    rf_autofree char *id = rf_format("boot/%u", disk->member);
    struct rf_step *step = rf_plan_add(plan, &rf_step_bootable, &deploy->disks[index], RF_PHASE_INSTALL, id,
                                       "Make disk %u bootable by BIOS and UEFI (serial %s)", disk->member,
                                       disk->serial ? disk->serial : "none");
    step->lane = disk->member;
    step->done = disk->committed;
}

void rf_deploy_steps(const rf_deploy *deploy, rf_plan *plan)
{
    enum { ALONE, LANE_SYSTEM, LANE_IMAGES }; /* the two volumes are filled in parallel */
    static const struct {
        const struct rf_step_ops *ops;
        const char *id, *title;
        unsigned lane;
    } rows[] = {
        {&rf_step_root, "root/unpack", "Unpack the root file system into subvolume " RF_ROOT_FIRST, LANE_SYSTEM},
        {&rf_step_configure, "root/configure", "Write the node's configuration", LANE_SYSTEM},
        {&rf_step_state, "state", "Store profile, machine record, machine-id and SSH host keys in subvolume state",
         LANE_SYSTEM},
        {&rf_step_payload, "payload", "Copy the guest images from the installation medium", LANE_IMAGES},
        {&rf_step_entry, "entry", "Set the default boot environment", ALONE},
        {&rf_step_flush, "flush", "Flush all writes to disk", ALONE},
    };
    bool done = installed(deploy);
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        struct rf_step *step =
            rf_plan_add(plan, rows[i].ops, deploy, RF_PHASE_INSTALL, rows[i].id, "%s", rows[i].title);
        step->done = done;
        step->lane = rows[i].lane;
        step->barrier = i == 0;
    }
    for (size_t i = 0; i < deploy->layout->disks_count; i++)
        add_boot(deploy, i, plan);
    rf_plan_add(plan, &rf_step_mark, deploy, RF_PHASE_INSTALL, "mark",
                "Mark the node as installed, so that an attached ISO boots it")
        ->done = done;
}

static char *below(const rf_deploy *deploy, const char *where, const char *path)
{
    return rf_format("%s/%s%s", deploy->target, where, path);
}

char *rf_deploy_root(const rf_deploy *deploy, const char *path)
{
    return rf_format("%s/system/%s%s", deploy->target, deploy->root, path);
}

char *rf_deploy_state(const rf_deploy *deploy, const char *path)
{
    return below(deploy, "system/state", path);
}

char *rf_deploy_images(const rf_deploy *deploy, const char *path)
{
    return below(deploy, "images", path);
}

char *rf_deploy_top(const rf_deploy *deploy, const char *path)
{
    return below(deploy, "system", path);
}

/* A kept root that is not there would be written anew by the steps: then nothing is adopted. */
static void adopt_root(const rf_deploy *deploy)
{
    rf_autofree char *top = rf_deploy_top(deploy, "");
    rf_autoroots rf_roots *roots = NULL;
    if (rf_roots_read(top, 0, &roots, NULL) == 0 && rf_roots_find(roots, roots->choice.root))
        snprintf(deploy->root, RF_ROOT_NAME, RF_ROOTS_DIR "/%u", roots->choice.root);
}

int rf_deploy_mount(struct rf_step_env *env, const rf_deploy *deploy, rf_error **err)
{
    static pthread_mutex_t mounting = PTHREAD_MUTEX_INITIALIZER;
    if (deploy->beside)
        return 0;
    pthread_mutex_lock(&mounting);
    const int outcome = rf_target_open(env, deploy->layout, deploy->target, err);
    pthread_mutex_unlock(&mounting);
    return outcome;
}

int rf_deploy_open(struct rf_step_env *env, const rf_deploy *deploy, rf_error **err)
{
    if (rf_deploy_mount(env, deploy, err) < 0)
        return -1;
    if (!deploy->beside)
        adopt_root(deploy);
    return 0;
}

bool rf_deploy_makes_private(const rf_deploy *deploy)
{
    return !deploy->beside && rf_layout_filesystem(deploy->layout, "private");
}

void rf_deploy_make_beside(rf_deploy *deploy, unsigned number, unsigned running)
{
    deploy->beside = rf_alloc(sizeof(*deploy->beside));
    *deploy->beside = (struct rf_deploy_beside){.number = number, .running = running};
    snprintf(deploy->beside->name, RF_ROOT_NAME, RF_ROOTS_DIR "/%u", number);
    snprintf(deploy->root, RF_ROOT_NAME, RF_ROOTS_DIR "/%u" RF_ROOT_NEW, number);
    deploy->ids.root = deploy->beside->name;
}

void rf_deploy_beside_steps(const rf_deploy *deploy, bool written, rf_plan *plan)
{
    static const struct {
        const struct rf_step_ops *ops;
        const char *id, *title;
        bool always; /* also for one that was written before */
    } rows[] = {
        {&rf_step_medium, "medium", "Verify the installation medium's checksums", false},
        {&rf_step_clear_roots, "root/clear", "Clean up interrupted deployments and check free space", false},
        {&rf_step_root, "root/unpack", "Unpack the new boot environment", false},
        {&rf_step_configure, "root/configure", "Write the node's configuration", false},
        {&rf_step_state, "state", "Copy the node's identity from subvolume state to the new boot environment", false},
        {&rf_step_carry, "root/carry", "Copy local changes from the running boot environment", false},
        {&rf_step_profile, "root/profile", "Validate the node's profile with the new boot environment and its recipes",
         true},
        {&rf_step_payload, "payload", "Copy the guest images from the installation medium", false},
        {&rf_step_flush, "flush", "Flush all writes to disk", false},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (!written || rows[i].always)
            rf_plan_add(plan, rows[i].ops, deploy, RF_PHASE_NODE, rows[i].id, "%s", rows[i].title);
    rf_plan_add(plan, &rf_step_switch, deploy, RF_PHASE_NODE, "root/switch",
                "Select boot environment %u for the next boot, with fallback to %u", deploy->beside->number,
                deploy->beside->running);
}
