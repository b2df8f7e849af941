/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A run of the installer on a played machine. */
#pragma once

#include "installer/deploy/deploy.h"
#include "raid/plan.h"
#include "tests/unit/installer/played_tools.h"

/* What it works with. */
struct played_run {
    rf_machine *machine;
    rf_layout *layout;
    rf_deploy *deploy;
    rf_plan *plan;
};

/* As installer/engine/site.c puts it together, without lanes: what was done when a run is killed must not depend on who was quicker. */
static inline void played_plan(const rf_profile *profile, struct played_run *run)
{
    static const struct rf_site_options options = {.medium = "/medium", .target = "/target"};
    rf_autoproblems rf_problems problems = {0};
    NEED(rf_machine_probe("", &run->machine, NULL) == 0);
    NEED(rf_raid_plan(profile, run->machine, &run->layout, &problems, NULL) == 0);
    if (!run->layout) {
        rf_autofree char *text = rf_problems_text(&problems);
        fprintf(stderr, "%s", text);
        _exit(PLAYED_BROKEN);
    }
    run->deploy = rf_deploy_new(profile, run->machine, run->layout, &options);
    run->plan = rf_plan_new();
    rf_deploy_check_steps(run->deploy, run->plan);
    rf_raid_steps(run->layout, run->machine, run->plan);
    rf_deploy_steps(run->deploy, run->plan);
    for (size_t i = 0; i < run->plan->count; i++)
        run->plan->steps[i].lane = 0;
}

static inline void played_run_clear(struct played_run *run)
{
    rf_plan_free(run->plan);
    rf_deploy_free(run->deploy);
    rf_layout_free(run->layout);
    rf_machine_free(run->machine);
}
#define autoplayedrun RF_CLEANUP(played_run_clear)

/* The shipped profile, for so many disks, whatever else the machine should have. */
static inline rf_profile *played_profile(enum rf_level level, size_t disks)
{
    rf_profile *profile = NULL;
    rf_autoproblems rf_problems problems = {0};
    NEED(rf_profile_load("profiles/musterkunde.yaml", &profile, &problems, NULL) == 0);
    memset(&profile->requires, 0, sizeof(profile->requires));
    profile->storage.level = level;
    profile->storage.count = (unsigned)disks;
    return profile;
}

/* What of this host such a machine lacks; NULL: nothing. */
static inline const char *played_lacks(void)
{
    static const char *const tools[] = {"mkfs.vfat", "fatlabel", "mkfs.xfs", "xfs_admin"};
    for (size_t i = 0; i < RF_COUNT(tools); i++) {
        rf_autofree char *path = rf_format("/usr/sbin/%s", tools[i]);
        if (!rf_exists(path))
            return tools[i];
    }
    return geteuid() == 0 ? NULL : "root";
}
