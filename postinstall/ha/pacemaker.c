/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/pacemaker.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/ha/context.h"

#include <string.h>

enum { STOP_SECONDS = 3 * RF_HA_SHUTDOWN_SECONDS };

static int submit(rf_runner *runner, const char *const *argv, const xmlDoc *document, rf_error **err)
{
    rf_autofree char *text = rf_xml_text(document);
    const struct rf_command command = {.argv = argv, .input = text, .input_size = strlen(text)};
    rf_autoresult struct rf_result result = {0};
    return rf_run(runner, &command, &result, err);
}

int rf_pacemaker_merge(rf_runner *runner, const xmlDoc *fragment, rf_error **err)
{
    return submit(runner, RF_ARGV("cibadmin", "--modify", "--scope", "configuration", "--xml-pipe"), fragment, err);
}

int rf_pacemaker_add_constraint(rf_runner *runner, const xmlDoc *constraint, rf_error **err)
{
    return submit(runner, RF_ARGV("cibadmin", "--create", "--scope", "constraints", "--xml-pipe"), constraint, err);
}

int rf_pacemaker_remove_constraint(rf_runner *runner, const char *id, rf_error **err)
{
    rf_autofree char *path = rf_format("//constraints/*[@id='%s']", id);
    return rf_run_argv(runner, RF_ARGV("cibadmin", "--delete", "--xpath", path), err);
}

static int wait_stopped(rf_runner *runner, const char *id, rf_error **err)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    const double deadline = rf_now() + STOP_SECONDS;
    do {
        if (rf_pacemaker_read(runner, &pacemaker, err) < 0)
            return -1;
        if (!rf_pacemaker_active(&pacemaker, id))
            return 0;
    } while (rf_ha_pause(deadline));
    return rf_fail(err, RF_FAILED, "Pacemaker has not stopped %s; see `crm_mon -1`", id);
}

int rf_pacemaker_stop(rf_runner *runner, const char *id, rf_error **err)
{
    rf_autofree char *pair = rf_format("%s-meta-target-role", id), *set = rf_format("%s-meta", id);
    if (rf_run_argv(runner,
                    RF_ARGV("crm_resource", "--resource", id, "--meta", "--set-name", set, "--nvpair", pair,
                            "--set-parameter", "target-role", "--parameter-value", "Stopped"),
                    err) < 0)
        return -1;
    return wait_stopped(runner, id, err);
}

int rf_pacemaker_delete(rf_runner *runner, const char *volume, rf_error **err)
{
    rf_autofree char *path = rf_format("(//resources|//constraints)/*[contains(@id,'%s')]", volume);
    return rf_run_argv(runner, RF_ARGV("cibadmin", "--delete-all", "--force", "--xpath", path), err);
}

int rf_pacemaker_remove(rf_runner *runner, const char *volume, rf_error **err)
{
    rf_autofree char *disk = rf_format(RF_CIB_DISK, volume);
    return rf_pacemaker_stop(runner, disk, err) < 0 ? -1 : rf_pacemaker_delete(runner, volume, err);
}
