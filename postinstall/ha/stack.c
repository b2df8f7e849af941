/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/stack.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/ssh.h"
#include "postinstall/cluster/update.h"
#include "postinstall/ha/cib.h"
#include "postinstall/ha/corosync.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/ha/qdevice.h"
#include "postinstall/ha/timing.h"
#include "postinstall/ha/watchdog.h"
#include "postinstall/network/mesh.h"

#include <string.h>
#include <time.h>

#define COROSYNC_UNIT "corosync.service"
#define DROP_IN(unit) RF_UNIT_DIR unit ".d/richtfest.conf"
#define LOADED RF_HA_RUN "/corosync.conf" /* what the running Corosync has read */
#define UNCLEAN RF_STATE_DIR "/ha-running"
#define SYSTEMD_WATCHDOG "/run/systemd/system.conf.d/richtfest-without-watchdog.conf"
#define CIB_DIR "/var/lib/pacemaker/cib"
#define GATE RF_GENERATED "[Unit]\nConditionPathExists=" RF_STACK_STARTED "\n"

enum {
    KEY_PARTS = 4,
    FENCING_SECONDS = 60, /* from a failure until the others consider the node fenced */
    STOP_SECONDS = 5 * RF_HA_SHUTDOWN_SECONDS,
};

bool rf_ha_requested(const rf_profile *profile)
{
    for (size_t i = 0; i < profile->guests_count; i++)
        if (profile->guests[i].ha)
            return true;
    return false;
}

bool rf_stack_wanted(const rf_profile *profile, const rf_cluster *cluster)
{
    struct rf_replica replica;
    size_t cursor = 0;
    return rf_replica_next(cluster, &cursor, &replica) ||
           (rf_ha_requested(profile) && rf_corosync_votes(cluster) >= RF_HA_VOTES);
}

/* At shutdown Pacemaker stops first, while guests, libvirt, the mesh and the witness's vote are still there. */
static const char pacemaker_drop_in[] =
    GATE "Wants=virt-guest-shutdown.target\n"
         "After=virt-guest-shutdown.target libvirtd.service libvirt-guests.service\n"
         "After=virtlogd.service systemd-machined.service\n"
         "After=" RF_QDEVICE_UNIT " " RF_CLUSTER_SSH_UNIT "\n"
         "RequiresMountsFor=" RF_POOL_DIR " " RF_STATE_DIR "\n"
         "\n[Service]\n"
         "Environment=PCMK_logfile=none\n"
         "ExecStopPost=-rm -f " UNCLEAN "\n";

/* The script may wait for the peer for ever, which must not hold up Pacemaker's start. */
static const char qdevice_drop_in[] = GATE "\n[Service]\n"
                                           "Type=exec\n"
                                           "Environment=TZ=UTC\n"
                                           "ExecStart=\n"
                                           "ExecStart=/usr/lib/richtfest/qdevice\n";

/* Flushing would hang on a frozen DRBD device. Without -n, SBD looks for the hostname in Pacemaker, takes its absence
 * for a node that is still starting, and never resets it. */
struct rf_service rf_stack_files(const char *node, const char *watchdog, const struct rf_timers *timers)
{
    struct rf_service service = {0};
    rf_service_add(&service, "/etc/default/sbd",
                   rf_format(RF_GENERATED "SBD_OPTS=\"-n %s\"\n"
                                          "SBD_WATCHDOG_DEV=%s\n"
                                          "SBD_WATCHDOG_TIMEOUT=%u\n"
                                          "SBD_TIMEOUT_ACTION=noflush,reboot\n"
                                          "SBD_PACEMAKER=yes\n"
                                          "SBD_STARTMODE=always\n"
                                          "SBD_DELAY_START=no\n"
                                          "SBD_SYNC_RESOURCE_STARTUP=yes\n"
                                          "SBD_MOVE_TO_ROOT_CGROUP=auto\n",
                             node, watchdog, timers->watchdog_seconds));
    rf_service_add(&service, DROP_IN(COROSYNC_UNIT), rf_strdup(GATE "After=" RF_MESH_UNIT "\n"));
    rf_service_add(&service, DROP_IN(RF_QDEVICE_UNIT), rf_strdup(qdevice_drop_in));
    rf_service_add(&service, DROP_IN("sbd.service"), rf_strdup(GATE));
    rf_service_add(&service, DROP_IN(RF_PACEMAKER_UNIT), rf_strdup(pacemaker_drop_in));
    return service;
}

const struct rf_timers *rf_stack_timers(void)
{
    const struct rf_timers *lan = &rf_timers[RF_TIMING_LAN];
    return rf_config_file_is("", RF_STACK_STARTED, lan->name) ? lan : &rf_timers[RF_TIMING_STANDARD];
}

static int write_key(const rf_cluster *cluster, rf_error **err)
{
    rf_autosecret char *key = rf_strdup("");
    for (unsigned part = 1; part <= KEY_PARTS; part++) {
        rf_autofree char *purpose = rf_format("corosync %u", part);
        rf_autosecret char *secret = rf_cluster_secret(cluster, purpose, err), *start = RF_STEAL(key);
        if (!secret)
            return -1;
        key = rf_format("%s%s", start, secret);
    }
    return rf_config_file_set("", RF_COROSYNC_KEY, key, 0400, err);
}

/* A node that returned while the others were still waiting for its watchdog would be told that it has been fenced, and
 * reset again. */
static void outlast_fencing(struct rf_step_env *env)
{
    struct timespec uptime;
    if (!rf_exists(UNCLEAN) || clock_gettime(CLOCK_BOOTTIME, &uptime) < 0 || uptime.tv_sec >= FENCING_SECONDS)
        return;
    const unsigned seconds = FENCING_SECONDS - (unsigned)uptime.tv_sec;
    rf_step_note(env, "this node did not shut down cleanly; it rejoins the cluster in %u s", seconds);
    sleep(seconds);
}

/* A watchdog has one owner. systemd releases it when it reloads, and takes it again at the next boot. */
static int configure(const struct rf_ha *ha, const struct rf_timers *timers, const char *corosync, rf_error **err)
{
    rf_runner *runner = ha->env->runner;
    rf_autofree char *watchdog = rf_watchdog_require(runner, ha->model->profile, timers, err);
    if (!watchdog || write_key(ha->cluster, err) < 0 ||
        rf_config_file_set("", RF_COROSYNC_FILE, corosync, 0644, err) < 0)
        return -1;
    outlast_fencing(ha->env);
    rf_autoservice struct rf_service files = rf_stack_files(ha->cluster->self->id, watchdog, timers);
    for (size_t i = 0; i < files.count; i++)
        if (rf_config_file_set("", files.files[i].path, files.files[i].text, 0644, err) < 0)
            return -1;
    if (rf_config_file_set("", SYSTEMD_WATCHDOG, RF_GENERATED "[Manager]\nRuntimeWatchdogSec=0\n", 0644, err) < 0 ||
        rf_run_service(runner,
                       RF_ARGV("systemctl", "unmask", "--quiet", "--no-reload", COROSYNC_UNIT, RF_QDEVICE_UNIT,
                               "sbd.service", RF_PACEMAKER_UNIT),
                       err) < 0 ||
        rf_run_service(runner, RF_ARGV("systemctl", "daemon-reload"), err) < 0 ||
        rf_config_file_set("", LOADED, corosync, 0600, err) < 0 ||
        rf_config_file_set("", RF_STACK_STARTED, timers->name, 0600, err) < 0)
        return -1;
    return rf_run_service(runner, RF_ARGV("systemctl", "start", COROSYNC_UNIT), err);
}

static int load(rf_runner *runner, const char *corosync, rf_error **err)
{
    if (rf_config_file_set("", RF_COROSYNC_FILE, corosync, 0644, err) < 0 ||
        rf_run_argv(runner, RF_ARGV("corosync-cfgtool", "-R"), err) < 0)
        return -1;
    return rf_config_file_set("", LOADED, corosync, 0600, err);
}

static bool second_link_needed(const struct rf_ha *ha)
{
    rf_autofree char *links = rf_corosync_links(ha->env->runner);
    for (size_t i = 0; i < ha->cluster->members_count; i++) {
        const unsigned index = ha->cluster->members[i].index;
        if (rf_corosync_link(links, index, 1).connected && !rf_corosync_link(links, index, 0).connected)
            return true;
    }
    return false;
}

/* A change that would cost the quorum, and so reset the nodes, waits until enough of them are online. */
static int reload(const struct rf_ha *ha, const char *corosync, const char *at_start, rf_error **err)
{
    rf_runner *runner = ha->env->runner;
    rf_autofree char *loaded = NULL;
    if (rf_read_file(LOADED, RF_PROFILE_MAX, &loaded, NULL, err) < 0)
        return -1;
    if (rf_same(loaded, corosync))
        return 0;
    if (rf_same(loaded, at_start))
        return load(runner, corosync, err);
    rf_autofree char *between = rf_corosync_config_between(loaded, corosync);
    if (rf_corosync_votes(ha->cluster) < RF_HA_VOTES || !rf_corosync_may_reload(ha->cluster, runner) ||
        (between && second_link_needed(ha)))
        return 0;
    return between && load(runner, between, err) < 0 ? -1 : load(runner, corosync, err);
}

static int follow_witness(const struct rf_ha *ha, rf_error **err)
{
    rf_autofree char *loaded = NULL;
    return rf_read_file(LOADED, RF_PROFILE_MAX, &loaded, NULL, err) < 0 ? -1 : rf_qdevice_follow(ha, loaded, err);
}

/* A queued start would cancel the stop that an administrator or a shutdown is waiting for. */
static bool pacemaker_idle(rf_runner *runner)
{
    rf_autofree char *state = NULL;
    rf_run_output(runner, RF_ARGV("systemctl", "show", "-P", "ActiveState", RF_PACEMAKER_UNIT), &state, NULL);
    return rf_same(state, "inactive\n") || rf_same(state, "failed\n");
}

int rf_stack_start(const struct rf_ha *ha, rf_error **err)
{
    rf_runner *runner = ha->env->runner;
    const bool running = rf_stack_started() && rf_unit_active(runner, COROSYNC_UNIT);
    const struct rf_timers *timers = running ? rf_stack_timers() : rf_timing_at_start(ha->model->profile, ha->cluster);
    rf_autofree char *corosync = rf_corosync_config(ha->model->profile, ha->cluster, timers),
                     *at_start = rf_corosync_config_at_start(corosync);
    if ((!running && configure(ha, timers, at_start, err) < 0) || reload(ha, corosync, at_start, err) < 0 ||
        follow_witness(ha, err) < 0)
        return -1;
    if (!pacemaker_idle(runner))
        return 0;
    if (rf_config_file_set("", UNCLEAN, "", 0600, err) < 0)
        return -1;
    return rf_run_service(runner, RF_ARGV("systemctl", "start", RF_PACEMAKER_UNIT), err);
}

static bool pacemaker_runs_elsewhere(rf_runner *runner)
{
    rf_autofree char *groups = NULL;
    return rf_run_output(runner, RF_ARGV("corosync-cpgtool", "-n"), &groups, NULL) == 0 && strstr(groups, "crmd");
}

static int stop_pacemaker(rf_runner *runner, rf_error **err)
{
    const struct rf_command stop = {.argv = RF_ARGV("systemctl", "stop", RF_PACEMAKER_UNIT), .seconds = STOP_SECONDS};
    rf_autoresult struct rf_result result = {0};
    return rf_run(runner, &stop, &result, err);
}

int rf_stack_pause(rf_runner *runner, struct rf_lock *ret_lock, rf_error **err)
{
    rf_autolock struct rf_lock converge = {0};
    if (rf_ha_lock("node", "pause", ret_lock, err) < 0 || rf_ha_lock("node", "converge", &converge, err) < 0)
        return -1;
    if (!rf_stack_started())
        return 0;
    if (stop_pacemaker(runner, err) < 0 ||
        rf_run_service(runner, RF_ARGV("systemctl", "stop", RF_QDEVICE_UNIT, COROSYNC_UNIT), err) < 0)
        return -1;
    return rf_remove_file(RF_STACK_STARTED, err);
}

bool rf_stack_paused(void)
{
    rf_autolock struct rf_lock lock = {0};
    return rf_ha_try_lock("node", "pause", &lock, NULL) == 0;
}

int rf_stack_stop(rf_runner *runner, bool together, rf_error **err)
{
    if (!rf_exists(RF_COROSYNC_KEY) && !rf_stack_started())
        return 0;
    if (stop_pacemaker(runner, err) < 0)
        return -1;
    if (together && pacemaker_runs_elsewhere(runner))
        return 0;
    if (rf_run_service(runner, RF_ARGV("systemctl", "stop", RF_QDEVICE_UNIT, COROSYNC_UNIT), err) < 0 ||
        rf_remove_file(SYSTEMD_WATCHDOG, err) < 0 ||
        rf_run_service(runner, RF_ARGV("systemctl", "daemon-reload"), err) < 0 ||
        rf_run_argv(runner, RF_ARGV("find", CIB_DIR, "-type", "f", "-delete"), err) < 0 ||
        rf_remove_file(RF_STACK_STARTED, err) < 0)
        return -1;
    return rf_remove_file(RF_COROSYNC_KEY, err);
}
