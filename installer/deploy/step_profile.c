/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Before a root is booted: the recipes that somebody put into the running one come along, and its program must take the node's profile. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/boot/root_profile.h"
#include "installer/deploy/deploy.h"

/* Under its own name where it was complete before. */
static char *new_root(const rf_deploy *deploy)
{
    rf_autofree char *fresh = rf_deploy_root(deploy, "");
    return rf_exists(fresh) ? RF_STEAL(fresh) : rf_format("%s/system/%s", deploy->target, deploy->beside->name);
}

/* The one that the next boot reads: a person may have applied another one while the root was unpacked. NULL where none is kept yet. */
static rf_profile *kept_profile(const rf_deploy *deploy)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autofree char *path = rf_deploy_state(deploy, "/profile.yaml");
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(path, RF_PROFILE_MAX, &text, &size, NULL) < 0)
        return NULL;
    return rf_profile_glean(RF_STATE_PROFILE, text, size, &ignored);
}

static int profile_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_deploy *deploy = arg;
    rf_autofree char *running = rf_format("%s/system/roots/%u", deploy->target, deploy->beside->running);
    rf_autofree char *root = new_root(deploy);
    rf_autoprofile rf_profile *kept = kept_profile(deploy);
    if (rf_root_fit(env->runner, running, root, kept ? kept : deploy->profile, err) < 0)
        return rf_wrap(err, "boot environment %u will not be booted", deploy->beside->number);
    return 0;
}

/* No probe: profile and recipes may have changed since. */
const struct rf_step_ops rf_step_profile = {.name = "profile", .apply = profile_apply};
