/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest image import: adds missing guest images to a node from an ISO. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/boot/medium_mount.h"
#include "installer/boot/medium_trust.h"
#include "installer/cli/frame.h"
#include "installer/deploy/image_import.h"
#include "raid/inventory/inventory.h"

struct options {
    bool unattended;
};

struct job {
    char *const *media; /* NULL-terminated */
    bool unattended;
    size_t *count;
};

static int import_all(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct job *job = arg;
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *profile = NULL;
    if (rf_node_profile(&profile, &ignored, err) < 0)
        return -1;
    for (char *const *medium = job->media; *medium; medium++) {
        rf_autofree char *mounted = NULL;
        if (rf_medium_mount(env->runner, *medium, &mounted, err) < 0)
            return -1;
        const struct rf_image_import import = {mounted, RF_BASE_IMAGES, job->unattended};
        if (rf_medium_admit(profile, mounted, false, err) < 0 || rf_image_import(env, &import, job->count, err) < 0)
            return rf_wrap(err, "%s", *medium);
    }
    return 0;
}

static int import(struct rf_session *session, char *medium, bool unattended, size_t *count, rf_error **err)
{
    static const struct rf_step_ops ops = {.name = "import", .apply = import_all};
    rf_autonames char **attached = NULL;
    char *const named[] = {medium, NULL};
    if (!rf_is_mounted(RF_POOL_DIR))
        return rf_fail(err, RF_FAILED, "the images volume is not mounted at " RF_POOL_DIR "; see `richtfest status`");
    if (!medium && rf_medium_attached(session->runner, &attached, err) < 0)
        return -1;
    const struct job job = {medium ? named : attached, unattended, count};
    if (!job.media[0] && !unattended)
        return rf_fail(err, RF_BAD_MACHINE,
                       "no Richtfest ISO is attached; attach it, or copy it to the node and run "
                       "`richtfest image import FILE`");
    struct rf_step_env env = {.runner = session->runner, .events = session->events};
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_plan_add(plan, &ops, &job, RF_PHASE_NODE, "import", "Import missing guest images");
    return rf_plan_apply(plan, &env, &(struct rf_apply_options){.phase = RF_PHASE_NODE}, NULL, err);
}

static int run(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    if (rf_mounts_private(err) < 0)
        return -1;
    size_t copied = 0;
    import(rf_call_session(call, NULL, "import"), call->words[0], options->unattended, &copied, err);
    rf_autofree char *done = rf_format("%zu image%s imported", copied, copied == 1 ? "" : "s");
    return rf_call_end(call, *err, done);
}

const struct rf_subcommand rf_cmd_image_import = {
    RF_OPERATION("image import", "[MEDIUM] [--unattended] [--json]", run),
    .summary = "copy missing guest images from an ISO to the node",
    .help =
        "MEDIUM is an ISO file, a drive or a mounted ISO; the default is the attached ISO. Existing images are kept.\n"
        "Exit status 2: no ISO, one of another release, or one that `updates.signers` refuses.\n"
        "Exit status 3: an image could not be copied.\n",
    RF_OPTIONS(
        RF_FLAG(unattended, "unattended", "use only the ISO that installed this node; succeed if it is not attached"),
        RF_OPTION_EVENTS),
    .words = {0, 1, "name at most one medium"},
    .access = RF_ACCESS_NODE,
    .effects = RF_USES_FILES | RF_CHANGES_NODE,
    .outlives_session = true,
};
