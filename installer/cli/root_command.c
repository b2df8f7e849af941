/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/root_command.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/engine/engine.h"
#include "installer/run/cmdline.h"
#include "installer/run/inputs.h"
#include "raid/disk/present.h"
#include "raid/volume/mounts.h"

#include <string.h>

enum { CMDLINE_MAX = 1 << 16 };

static int read_profile(struct rf_root_command *self, const char *path, rf_error **err)
{
    if (rf_profile_load(path, &self->profile, &self->problems, err) < 0)
        return -1;
    return self->profile ? 0 : rf_fail_problems(err, RF_BAD_PROFILE, &self->problems);
}

/* Where it was booted from is what counts, whatever a profile says by now. */
static int read_cmdline(struct rf_root_command *self, rf_error **err)
{
    if (rf_read_file("/proc/cmdline", CMDLINE_MAX, &self->cmdline, NULL, err) < 0)
        return -1;
    rf_autofree char *root = rf_cmdline_value(self->cmdline, "root");
    if (!root || strncmp(root, "UUID=", 5) != 0)
        return rf_fail(err, RF_BAD_MACHINE, "this system was not booted from a node's boot environment");
    self->system_uuid = rf_strdup(root + 5);
    return 0;
}

static void make_ready(struct rf_root_command *self)
{
    self->runner = self->runner ? self->runner : rf_runner_real();
    self->events = rf_events_new(self->profile->node.id);
    rf_events_add(self->events, rf_sink_console(STDERR_FILENO));
    self->env = (struct rf_step_env){.runner = self->runner, .events = self->events};
}

int rf_root_command_open(struct rf_root_command *ret, const char *what, rf_error **err)
{
    rf_autofree char *mounts = NULL;
    if (rf_node_profile(&ret->profile, &ret->problems, err) < 0 || read_cmdline(ret, err) < 0)
        return -1;
    if (what && rf_root_lock(what, &ret->lock, err) < 0)
        return -1;
    make_ready(ret);
    if (rf_read_file(RF_BOOT_MOUNTS, RF_BOOT_MOUNTS_MAX, &mounts, NULL, err) < 0 ||
        rf_roots_enter(ret->runner, err) < 0)
        return -1;
    return rf_roots_read(RF_ROOTS_TOP, rf_boot_running(mounts), &ret->roots, err);
}

/* The next boot would be of that one: what is deployed is tried against it. A trial that goes on is given up. */
static void stand_in(rf_roots *roots)
{
    const unsigned number = *roots->choice.trial ? roots->choice.before : roots->choice.root;
    if (*roots->choice.trial)
        roots->choice = (struct rf_boot_choice){.root = number, .before = rf_roots_good(roots, number)};
    roots->running = number;
}

int rf_root_command_open_live(struct rf_root_command *ret, const char *path, const char *what, rf_error **err)
{
    if (rf_exists(RF_STATE_PROFILE))
        return rf_fail(err, RF_BAD_MACHINE, "this node has its own profile; omit --profile");
    if (read_profile(ret, path, err) < 0 || rf_root_lock(what, &ret->lock, err) < 0)
        return -1;
    make_ready(ret);
    if (rf_root_command_disks(ret, err) < 0 || rf_mounts_private(err) < 0 ||
        rf_target_open(&ret->env, ret->layout, RF_ROOTS_TARGET, err) < 0 ||
        rf_roots_read(RF_ROOTS_TOP, 0, &ret->roots, err) < 0)
        return -1;
    stand_in(ret->roots);
    ret->system_uuid = rf_strdup(rf_layout_filesystem(ret->layout, "system")->uuid);
    return 0;
}

int rf_root_command_disks(struct rf_root_command *self, rf_error **err)
{
    rf_autoproblems rf_problems problems = {0};
    if (rf_read_machine(NULL, &self->machine, err) < 0)
        return -1;
    self->layout = rf_layout_present(self->profile, self->machine, &problems);
    if (problems.count)
        return rf_fail_problems(err, RF_BAD_MACHINE, &problems);
    if (!self->layout)
        return rf_fail(err, RF_BAD_MACHINE, "no disk of node %s was found in this machine", self->profile->node.id);
    return 0;
}

void rf_root_command_close(struct rf_root_command *self)
{
    rf_roots_free(self->roots);
    rf_layout_free(self->layout);
    rf_machine_free(self->machine);
    rf_events_free(self->events);
    rf_runner_free(self->runner);
    rf_profile_free(self->profile);
    rf_problems_clear(&self->problems);
    free(self->cmdline);
    free(self->system_uuid);
    rf_lock_release(&self->lock);
    *self = (struct rf_root_command){0};
}
