/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/qdevice.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/ha/corosync.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/network/service.h"

#include <string.h>

#define ALONE RF_HA_RUN "/alone"

enum { SILENCE_SECONDS = 9 }; /* two heartbeats */

/* What follows the label and its tabs; "" if there is no such line. */
static const char *field(const char *text, const char *label)
{
    const char *line = text ? strstr(text, label) : NULL;
    return line ? line + strlen(label) + strspn(line + strlen(label), "\t") : "";
}

static bool starts_with(const char *text, const char *prefix)
{
    return strstr(text, prefix) == text;
}

/* The daemon prints its local time, which its unit sets to UTC. */
static bool recent(const char *stamp, time_t now)
{
    struct tm parts = {0};
    return strptime(stamp, "%Y-%m-%dT%H:%M:%S", &parts) && now - timegm(&parts) <= SILENCE_SECONDS;
}

/* With lms the daemon ignores missed heartbeats, so its state remains "Connected" long after the path has failed. */
struct rf_qdevice rf_qdevice_parse(const char *text, time_t now)
{
    struct rf_qdevice device = {.running = *field(text, "\nState:"),
                                .lms = starts_with(field(text, "\nAlgorithm:"), "LMS")};
    device.connected =
        starts_with(field(text, "\nState:"), "Connected") &&
        (recent(field(text, "\nEcho reply received:"), now) || recent(field(text, "\nConnected since:"), now));
    device.tie_breaker = (unsigned)strtoul(field(text, "\nTie-breaker:\t\tNode with node ID"), NULL, 10);
    return device;
}

struct rf_qdevice rf_qdevice_query(rf_runner *runner)
{
    rf_autofree char *text = NULL;
    const time_t now = time(NULL);
    rf_run_output(runner, RF_ARGV("corosync-qdevice-tool", "-s", "-v"), &text, NULL);
    return rf_qdevice_parse(text, now);
}

static bool runs_with(const struct rf_qdevice *device, const char *config)
{
    return device->running && device->lms == (strstr(config, "algorithm: lms") != NULL) &&
           device->tie_breaker == strtoul(field(config, "tie_breaker:"), NULL, 10);
}

bool rf_qdevice_current(const rf_profile *profile, const rf_cluster *cluster, rf_runner *runner)
{
    const struct rf_qdevice device = rf_qdevice_query(runner);
    rf_autofree char *config = rf_corosync_config(profile, cluster, &rf_timers[RF_TIMING_STANDARD]);
    return runs_with(&device, config);
}

/* Pacemaker knows earlier than Corosync that a node is shutting down. */
static bool nobody_absent(const struct rf_ha *ha)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    if (rf_pacemaker_read(ha->env->runner, &pacemaker, NULL) < 0)
        return rf_corosync_may_reload(ha->cluster, ha->env->runner);
    for (size_t i = 0; i < ha->cluster->members_count; i++)
        if (!rf_pacemaker_online(&pacemaker, ha->cluster->members[i].id))
            return false;
    return true;
}

/* The witness refuses a node whose algorithm or tie-breaker differs from those of a connected one. So the node that
 * restarts first has no third vote until the last has done so, and all must be online. A node that has lost its quorum
 * without being reset goes back to waiting for its peer. */
static bool restart_due(const struct rf_ha *ha, const char *loaded, const struct rf_quorum *quorum)
{
    const struct rf_qdevice device = rf_qdevice_query(ha->env->runner);
    if (!device.running)
        return false;
    if (quorum->present < quorum->required)
        return device.lms && !rf_exists(ALONE);
    return !runs_with(&device, loaded) && nobody_absent(ha);
}

static int control(rf_runner *runner, const char *verb, rf_error **err)
{
    return rf_run_service(runner, RF_ARGV("systemctl", verb, "--no-block", RF_QDEVICE_UNIT), err);
}

int rf_qdevice_follow(const struct rf_ha *ha, const char *loaded, rf_error **err)
{
    rf_runner *runner = ha->env->runner;
    const bool wanted = strstr(loaded, "model: net");
    const struct rf_quorum quorum = rf_quorum_query(runner);
    if (quorum.present && quorum.present >= quorum.required && rf_remove_file(ALONE, err) < 0)
        return -1;
    if (wanted != rf_unit_active(runner, RF_QDEVICE_UNIT))
        return control(runner, wanted ? "start" : "stop", err);
    return wanted && restart_due(ha, loaded, &quorum) ? control(runner, "restart", err) : 0;
}

bool rf_qdevice_waiting(const rf_cluster *cluster, rf_runner *runner)
{
    if (!rf_corosync_last_man_standing(cluster) || rf_exists(ALONE))
        return false;
    const struct rf_quorum quorum = rf_quorum_query(runner);
    return quorum.present < quorum.required;
}

int rf_qdevice_go_alone(rf_error **err)
{
    return rf_make_dirs(RF_HA_RUN, 0700, err) < 0 ? -1 : rf_config_file_set("", ALONE, "", 0600, err);
}
