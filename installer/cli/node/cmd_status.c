/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest status: the node, its disks and arrays, each guest's health. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "installer/boot/root_change.h"
#include "installer/cli/subcommand.h"
#include "installer/cli/watch.h"
#include "installer/deploy/join.h"
#include "installer/engine/encryption.h"
#include "installer/engine/on_node.h"
#include "installer/run/addresses.h"
#include "installer/run/inputs.h"
#include "installer/status/cluster_status.h"
#include "installer/status/disks.h"
#include "installer/status/fallen.h"
#include "installer/status/last_run.h"
#include "installer/status/md_news.h"
#include "installer/status/network_status.h"
#include "installer/status/undelivered.h"
#include "installer/status/upkeep_status.h"
#include "postinstall/backup/schedule.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/network/cluster_status.h"
#include "postinstall/network/uplink.h"
#include "postinstall/status.h"
#include "raid/disk/arrays.h"

#include <errno.h>
#include <string.h>

enum { WATCH_MS = 5000, TICK_MS = 1000 };

static double uptime(void)
{
    rf_autofree char *text = rf_read_line("/proc/uptime");
    return text ? strtod(text, NULL) : 0;
}

static json_t *node_json(const rf_profile *profile)
{
    rf_autofree char *addresses = rf_addresses_text();
    rf_autojson json_t *facts = rf_uplink_facts("");
    rf_autofree char *uplink = rf_uplink_text(facts);
    return json_pack("{s:s,s:s,s:s,s:f,s:s,s:s*}", "id", profile->node.id, "hostname", profile->node.hostname,
                     "version", RF_VERSION, "uptime", uptime(), "addresses", addresses, "uplink", uplink);
}

/* NULL where they can't be looked at: the rest of the status does not depend on it. */
static json_t *roots_json(void)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofree char *mounts = NULL;
    rf_autoroots rf_roots *roots = NULL;
    if (rf_read_file(RF_BOOT_MOUNTS, RF_BOOT_MOUNTS_MAX, &mounts, NULL, NULL) < 0 || rf_roots_enter(runner, NULL) < 0 ||
        rf_roots_read(RF_ROOTS_TOP, rf_boot_running(mounts), &roots, NULL) < 0)
        return NULL;
    return rf_roots_json(roots);
}

static void append_unwell(char **text, const char *kind, const char *name)
{
    rf_append(text, "%s%s%s", **text ? ", " : "", kind, name);
}

static bool is_stale(const json_t *guest)
{
    return json_is_true(json_object_get(guest, "stale"));
}

/* Whether a guest's recorded results are too old to call it healthy. */
static bool any_stale(const json_t *status)
{
    const json_t *guests = json_object_get(json_object_get(status, "guests"), "guests");
    for (size_t i = 0; i < json_array_size(guests); i++)
        if (is_stale(json_array_get(guests, i)))
            return true;
    return false;
}

/* "a disk, guest crm": what of the status is not well, in the order in which it is shown; "" where all is. The caller frees it. */
static char *unwell(const json_t *status)
{
    const json_t *arrays = json_object_get(status, "arrays");
    const json_t *guests = json_object_get(json_object_get(status, "guests"), "guests");
    rf_autofree char *absent = rf_arrays_absent_text(arrays);
    char *text = rf_strdup("");
    if (json_is_false(json_object_get(json_object_get(status, "network"), "healthy")))
        append_unwell(&text, "the network", "");
    if (json_is_false(json_object_get(json_object_get(status, "cluster"), "healthy")))
        append_unwell(&text, "the cluster membership", "");
    if (rf_json_string(status, "old_disk") || !rf_disks_boot(json_object_get(status, "disks")) ||
        !rf_smart_well(json_object_get(status, "smart")))
        append_unwell(&text, "a disk", "");
    if (*absent || !rf_arrays_well(arrays))
        append_unwell(&text, "an array", "");
    if (!rf_encryption_well(json_object_get(status, "encryption")))
        append_unwell(&text, "the encryption", "");
    if (rf_pool_unmounted(""))
        append_unwell(&text, "the images volume", "");
    for (size_t i = 0; i < json_array_size(guests); i++)
        if (!json_is_true(json_object_get(json_array_get(guests, i), "healthy")) &&
            !is_stale(json_array_get(guests, i)))
            append_unwell(&text, "guest ", rf_json_string(json_array_get(guests, i), "name"));
    if (json_is_false(json_object_get(json_object_get(status, "backup"), "healthy")))
        append_unwell(&text, "the backups", "");
    if (!rf_last_run_well(json_object_get(status, "last_run")))
        append_unwell(&text, "the last run", "");
    return text;
}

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
    rf_autofree char *network = rf_network_status_text(json_object_get(status, "network"));
    rf_autofree char *membership = rf_membership_text(json_object_get(status, "cluster"));
    const char *uplink = rf_json_string(node, "uplink");
    rf_append(&network, "%s", membership);
    printf("Node %s (%s), Richtfest %s, up %s, %s\n%s%s%s%s%s%s%s\n%s%s\n%s%s%s%s%s\n%s%s", rf_json_string(node, "id"),
           rf_json_string(node, "hostname"), rf_json_string(node, "version"), up, rf_json_string(node, "addresses"),
           network, uplink ? uplink : "", uplink ? "\n" : "", old_disk ? old_disk : "", old_disk ? "\n" : "", roots,
           report, disks, joining, arrays, absent, news, stopped ? stopped : "", stopped ? "\n" : "", encryption,
           guests);
    rf_autofree char *upkeep = rf_upkeep_status_text(status);
    printf("\n%s", upkeep);
    rf_autofree char *backup = rf_backup_status_text(json_object_get(status, "backup"));
    printf("%s%s", *backup ? "\n" : "", backup);
    rf_autofree char *run = rf_last_run_text(json_object_get(status, "last_run"));
    rf_autofree char *what = unwell(status);
    const char *fine = any_stale(status) ? "UNKNOWN: some guests have no recent check; run `richtfest status`."
                       : json_object_get(status, "recorded") ? "All healthy at the guests' last check."
                                                             : "All healthy.";
    printf("%s%s\n%s%s%s\n", *run ? "\n" : "", run, *what ? "NOT healthy: " : fine, what, *what ? "; see above." : "");
}

/* NULL where nothing is encrypted. */
static json_t *encryption_json(const rf_profile *profile, const rf_machine *machine)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autolayout rf_layout *layout = NULL;
    rf_encryption_layout(profile, machine, &layout, NULL);
    return rf_encryption_json(runner, layout);
}

static json_t *network_json(const rf_profile *profile)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoproblems rf_problems ignored = {0};
    rf_autonodemodel rf_node_model *model = profile->cluster.id ? rf_on_node_model(profile, &ignored) : NULL;
    json_t *network = rf_network_status();
    if (model)
        rf_cluster_network_status(model, runner, network);
    return network;
}

static json_t *backup_json(const rf_profile *profile)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autonodemodel rf_node_model *model = profile->backup.repository ? rf_on_node_model(profile, &ignored) : NULL;
    return model ? rf_backup_status(model) : NULL;
}

static json_t *vpn_json(const rf_profile *profile)
{
    json_t *peers = json_array();
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++)
        json_array_append_new(peers, json_string(profile->access.vpn.peers[i].name));
    return json_pack("{s:o}", "peers", peers);
}

static json_t *ask(const rf_profile *profile, bool recorded, rf_error **err)
{
    rf_autojson json_t *guests =
        recorded ? rf_node_status_recorded(profile, NULL, err) : rf_node_status_json(profile, NULL, err);
    if (!guests)
        return NULL;
    rf_autojson json_t *arrays = rf_arrays_json("", profile->storage.missing);
    rf_automachine rf_machine *machine = rf_disks_of_node();
    rf_autofree char *stopped = rf_stopped_text("");
    rf_autojson json_t *disks = rf_disks_json(profile, machine, arrays);
    rf_autojson json_t *run = rf_last_run_json(RF_STATE_LAST_RUN);
    rf_autojson json_t *encryption = encryption_json(profile, machine);
    rf_autofree char *old_disk = rf_read_line(RF_OLD_DISK);
    json_t *status =
        json_pack("{s:o,s:o,s:O,s:o,s:O,s:o,s:s?,s:s?,s:O?,s:O,s:O?,s:o?}", "node", node_json(profile), "report",
                  rf_undelivered_json(RF_STATE_SPOOL), "disks", disks, "storage", rf_join_look(profile, machine),
                  "arrays", arrays, "md_news", rf_md_news_json(RF_STATE_MD_NEWS), "stopped", stopped, "old_disk",
                  old_disk, "encryption", encryption, "guests", guests, "last_run", run, "roots", roots_json());
    json_object_set_new(status, "network", network_json(profile));
    rf_upkeep_status_add(status, profile, recorded);
    json_object_set_new(status, "vpn", vpn_json(profile));
    json_object_set_new(status, "time", json_integer(time(NULL)));
    if (recorded)
        json_object_set_new(status, "recorded", json_true());
    json_t *backup = backup_json(profile);
    if (backup)
        json_object_set_new(status, "backup", backup);
    json_t *membership = rf_membership_json(profile);
    if (membership)
        json_object_set_new(status, "cluster", membership);
    rf_autofree char *what = unwell(status);
    json_object_set_new(status, "healthy", json_boolean(!*what && !any_stale(status)));
    if (*what)
        json_object_set_new(status, "unhealthy", json_string(what));
    return status;
}

static json_t *ask_cluster(const rf_profile *profile, bool recorded, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    rf_autojson json_t *own = cluster ? ask(profile, recorded, err) : NULL;
    return own ? rf_cluster_status(profile, cluster, runner, own) : NULL;
}

static int show(const rf_profile *profile, bool as_json, bool cluster, bool recorded, rf_error **err)
{
    rf_autojson json_t *status = cluster ? ask_cluster(profile, recorded, err) : ask(profile, recorded, err);
    if (!status)
        return -1;
    if (as_json) {
        rf_autofree char *text = rf_json_text(status);
        fputs(text, stdout);
    } else if (cluster) {
        rf_autofree char *text = rf_cluster_status_text(status);
        fputs(text, stdout);
    } else {
        print_text(status);
    }
    return json_is_true(json_object_get(status, "healthy")) ? RF_OK : RF_FAILED;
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
    bool json, watch, cluster, recorded;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, json, "json", "print all details as JSON"),
    RF_OPTION_FLAG(struct options, watch, "watch", "refresh every few seconds until interrupted"),
    RF_OPTION_FLAG(struct options, cluster, "cluster", "show all nodes and guests of the cluster"),
    RF_OPTION_FLAG(struct options, recorded, "recorded",
                   "use the guests' last probe results instead of running the probes"),
    {0}};

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    if (options.json && options.watch)
        return rf_say_usage(self, "--json and --watch are mutually exclusive");
    if (options.cluster && options.watch)
        return rf_say_usage(self, "--cluster and --watch are mutually exclusive");
    if (options.recorded && options.watch)
        return rf_say_usage(self, "--recorded and --watch are mutually exclusive");
    rf_autoonnode struct rf_on_node node = {0};
    rf_error *error = NULL;
    if (rf_on_node_look(&node, &error) < 0)
        return rf_say_error(error);
    int outcome = options.watch ? watch(node.profile, &error)
                                : show(node.profile, options.json, options.cluster, options.recorded, &error);
    return outcome < 0 ? rf_say_error(error) : outcome;
}

const struct rf_subcommand rf_cmd_status = {
    .name = "status",
    .usage = "[--cluster] [--recorded] [--json] | --watch",
    .summary = "show the health of the node, its disks, arrays and guests",
    .options = known,
    .help = "Runs all checks now. Requires root, because only root can read the profile.\n"
            "Login checks can take up to three minutes each in a slow guest.\n"
            "With --recorded, a guest that has had no check for ten minutes does not count as healthy.\n"
            "Exit status 0: everything is healthy.\n"
            "Exit status 2: this machine is not a node.\n"
            "Exit status 3: something is unhealthy.\n",
    .run = run,
};
