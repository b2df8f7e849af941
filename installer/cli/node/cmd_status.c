/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest status: the node, its disks and arrays, each guest's health. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/boot/root_change.h"
#include "installer/cli/frame.h"
#include "installer/cli/watch.h"
#include "installer/deploy/join.h"
#include "installer/engine/encryption.h"
#include "installer/engine/health_problems.h"
#include "installer/engine/health_report.h"
#include "installer/status/cluster_status.h"
#include "installer/status/disks.h"
#include "installer/status/exposure.h"
#include "installer/status/go_live.h"
#include "installer/status/last_run.h"
#include "installer/status/md_news.h"
#include "installer/status/network_status.h"
#include "installer/status/pools.h"
#include "installer/status/undelivered.h"
#include "installer/status/upkeep_status.h"
#include "postinstall/backup/status.h"
#include "postinstall/monitor/notify.h"
#include "postinstall/node/status.h"
#include "postinstall/operations/activity.h"
#include "postinstall/replication/status.h"
#include "raid/disk/arrays.h"

#include <errno.h>

enum { WATCH_MS = 5000, TICK_MS = 1000 };

static void print_text(const json_t *status)
{
    const json_t *node = json_object_get(status, "node");
    rf_autofree char *up = rf_seconds_text(json_real_value(json_object_get(node, "uptime")));
    rf_autofree char *disks = rf_disks_text(json_object_get(status, "disks"));
    rf_autofree char *arrays = rf_arrays_text(json_object_get(status, "arrays"));
    rf_autofree char *news = rf_md_news_text(json_object_get(status, "md_news"), json_object_get(status, "arrays"));
    rf_autofree char *absent = rf_arrays_absent_text(json_object_get(status, "arrays"));
    const char *stopped = rf_json_string(status, "stopped"), *old_disk = rf_json_string(status, "old_disk");
    rf_autofree char *guests = rf_node_status_text(json_object_get(status, "guests"));
    rf_autofree char *roots = rf_roots_news(json_object_get(status, "roots"));
    rf_autofree char *report = rf_undelivered_text(json_object_get(status, "report"));
    rf_autofree char *joining = rf_join_text(json_object_get(status, "storage"));
    rf_autofree char *encryption = rf_encryption_text(json_object_get(status, "encryption"));
    rf_autofree char *pools = rf_pools_text(json_object_get(status, "pools"));
    rf_append(&encryption, "%s%s", *pools ? "\n" : "", pools);
    rf_autofree char *network = rf_network_status_text(json_object_get(status, "network"));
    rf_autofree char *membership = rf_membership_text(json_object_get(status, "cluster"));
    const char *uplink = rf_json_string(node, "uplink");
    rf_append(&network, "%s", membership);
    printf("Node %s (%s), Richtfest %s, up %s, %s\n%s%s%s%s%s%s%s\n%s%s\n%s%s%s%s%s\n%s%s", rf_json_string(node, "id"),
           rf_json_string(node, "hostname"), rf_json_string(node, "version"), up, rf_json_string(node, "addresses"),
           network, uplink ? uplink : "", uplink ? "\n" : "", old_disk ? old_disk : "", old_disk ? "\n" : "", roots,
           report, disks, joining, arrays, absent, news, stopped ? stopped : "", stopped ? "\n" : "", encryption,
           guests);
    rf_autofree char *exposure = rf_exposure_text(json_object_get(status, "network"));
    printf("%s%s", *exposure ? "\n" : "", exposure);
    rf_autofree char *upkeep = rf_upkeep_status_text(status);
    printf("\n%s", upkeep);
    rf_autofree char *backup = rf_backup_status_text(json_object_get(status, "backup"));
    printf("%s%s", *backup ? "\n" : "", backup);
    rf_autofree char *replication = rf_replication_status_text(json_object_get(status, "replication"));
    printf("%s%s", *replication ? "\n" : "", replication);
    rf_autofree char *activity = rf_activity_text(json_object_get(status, "operations"));
    printf("%s%s", *activity ? "\n" : "", activity);
    rf_autofree char *open = rf_go_live_text(json_object_get(status, "go_live"));
    printf("%s%s", *open ? "\n" : "", open);
    rf_autofree char *run = rf_last_run_text(json_object_get(status, "last_run"));
    rf_autofree char *verdict = rf_health_text(status);
    printf("%s%s%s", *run ? "\n" : "", run, verdict);
}

static json_t *ask(const rf_profile *profile, bool recorded, rf_error **err)
{
    json_t *status = rf_health_report(profile, recorded ? RF_REPORT_RECORDED : RF_REPORT_PROBED, err);
    rf_autojson json_t *alerts = rf_notify_load("");
    if (status)
        rf_health_judge(status, alerts);
    json_object_set_new(status, "go_live", rf_go_live_open(profile, status));
    return status;
}

static json_t *ask_cluster(rf_runner *runner, const rf_profile *profile, bool recorded, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    rf_autojson json_t *own = cluster ? ask(profile, recorded, err) : NULL;
    return own ? rf_cluster_status(profile, cluster, runner, own) : NULL;
}

static void print_cluster(const json_t *status)
{
    rf_autofree char *text = rf_cluster_status_text(status);
    fputs(text, stdout);
}

static json_t *ask_again(void *profile, rf_error **err)
{
    return ask(profile, false, err);
}

/* Probes of a cold guest take minutes: the last picture stays, with a line that says what is being done. */
static bool draw(void *data, const json_t *status, double asking)
{
    (void)data;
    printf("\033[H\033[2J"); /* ECMA-48: cursor home, erase the display */
    if (status)
        print_text(status);
    if (asking >= 0)
        printf("%sChecking%s (%.0f s elapsed).\n", status ? "\n" : "", status ? " again" : "", asking);
    return fflush(stdout) == 0;
}

/* Until the person ends it. */
static int watch(rf_profile *profile, rf_error **err)
{
    const struct rf_watch endless = {ask_again, draw, profile, TICK_MS, WATCH_MS};
    if (rf_watch(&endless, err) < 0)
        return -1;
    return rf_fail_errno(err, RF_FAILED, errno, "writing");
}

struct options {
    bool watch, cluster, recorded;
};

static int check(struct rf_call *call)
{
    const struct options *options = call->options;
    const char *other = call->json ? "json" : options->cluster ? "cluster" : options->recorded ? "recorded" : NULL;
    return other && options->watch ? rf_usage(call, "--%s and --watch are mutually exclusive", other) : 0;
}

static int run(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_profile *profile = call->node.profile;
    if (options->watch)
        return watch(profile, err);
    rf_autojson json_t *status = options->cluster ? ask_cluster(rf_call_runner(call), profile, options->recorded, err)
                                                  : ask(profile, options->recorded, err);
    if (rf_call_print(call, json_incref(status), options->cluster ? print_cluster : print_text) < 0)
        return -1;
    return rf_json_true(status, "healthy") ? RF_OK : RF_FAILED;
}

const struct rf_subcommand rf_cmd_status = {
    RF_COMMAND("status", "[--cluster] [--recorded] [--json] | --watch", run),
    .summary = "show the health of the node, its disks, arrays and guests",
    .help = "Runs all checks now. Requires root, because only root can read the profile.\n"
            "Login checks can take up to three minutes each in a slow guest.\n"
            "With --recorded, a guest that has had no check for ten minutes does not count as healthy.\n"
            "Exit status 0: the node is healthy, possibly with warnings.\n"
            "Exit status 2: this machine is not a node.\n"
            "Exit status 3: something is unhealthy.\n",
    RF_OPTIONS(RF_OPTION_JSON("print all details as JSON"),
               RF_FLAG(watch, "watch", "refresh every few seconds until interrupted"),
               RF_FLAG(cluster, "cluster", "show all nodes and guests of the cluster", .staff = true),
               RF_FLAG(recorded, "recorded", "use the guests' last probe results instead of running the probes",
                       .staff = true)),
    .check = check,
    .access = RF_ACCESS_LOOK,
    .effects = RF_READS_NODE,
    .staff = RF_STAFF_NODE,
};

const struct rf_subcommand rf_cmd_cluster_status = {
    RF_COMMAND("cluster status", "[--recorded] [--json]", run),
    .summary = "show all nodes and guests of the cluster, like `status --cluster`",
    RF_OPTIONS(RF_OPTION_JSON("print all details as JSON"),
               RF_FLAG(recorded, "recorded", "use the guests' last probe results")),
    RF_DEFAULTS(.cluster = true),
    .access = RF_ACCESS_LOOK,
    .effects = RF_READS_NODE,
};
