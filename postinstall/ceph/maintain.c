/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ceph/maintain.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/run/argv.h"
#include "postinstall/ceph/osd.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/sync.h"

#include <string.h>

enum { DRAIN_SECONDS = 120, POLL_SECONDS = 5 };

bool rf_ceph_started(void)
{
    return rf_exists(RF_CEPH_RUN);
}

/* Returns 1 if the cluster runs Ceph, and this node can use its tools. */
static int open_created(const rf_profile *profile, struct rf_ceph *ceph, rf_error **err)
{
    if (!rf_profile_own_ceph(profile) || !rf_exists(RF_CLUSTER_BUNDLE))
        return 0;
    if (rf_ceph_open(profile, ceph, err) < 0)
        return -1;
    if (rf_ceph_settings(ceph) && !rf_ceph_started())
        return rf_fail(err, RF_BAD_MACHINE, "Ceph has not been started on this node; run 'richtfest apply --node'");
    return rf_ceph_settings(ceph) != NULL;
}

static int refuse(const char *what, const rf_error *cause, rf_error **err)
{
    rf_autofree char *why = rf_error_text(cause);
    return rf_fail(err, RF_BAD_MACHINE, "%s%s%s; see 'sudo ceph status'", what, why ? ": " : "", why ?: "");
}

/* The states of the placement groups lag some seconds behind the OSDs', and only a manager updates them. */
static const char *unclean(const json_t *status)
{
    const json_t *states = json_object_get(json_object_get(status, "pgmap"), "pgs_by_state");
    if (json_array_size(json_object_get(status, "quorum")) < RF_CEPH_COPIES)
        return "a monitor of Ceph is down";
    if (json_object_get(json_object_get(json_object_get(status, "health"), "checks"), "OSD_DOWN"))
        return "an OSD of Ceph is down";
    if (json_object_get(json_object_get(json_object_get(status, "health"), "checks"), "PG_DAMAGED"))
        return "Ceph has damaged copies, which 'sudo ceph pg repair' rebuilds";
    if (!rf_json_true(json_object_get(status, "mgrmap"), "available"))
        return "Ceph has no manager";
    for (size_t i = 0; i < json_array_size(states); i++)
        if (!rf_starts_with(rf_json_field(json_array_get(states, i), "state_name"), "active+clean"))
            return "Ceph is degraded, or is still moving data";
    return NULL;
}

static int require_clean(rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    rf_autojson json_t *status = rf_ceph_ask(RF_ARGV("status"), &error);
    const char *why = status ? unclean(status) : "Ceph does not answer";
    return why ? refuse(why, error, err) : 0;
}

int rf_ceph_require_clean(const rf_profile *profile, rf_error **err)
{
    rf_autoceph struct rf_ceph ceph = {0};
    const int created = open_created(profile, &ceph, err);
    return created <= 0 ? created : require_clean(err);
}

/* Runs `ceph osd VERB` with the host's OSDs, if it has any. */
static int for_host(const json_t *osds, const char *host, const char *verb, rf_error **err)
{
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_list(&argv, RF_ARGV("osd", verb));
    for (size_t i = 0; i < json_array_size(osds); i++)
        if (rf_json_is(json_array_get(osds, i), "host", host))
            rf_argv_add(&argv, rf_json_field(json_array_get(osds, i), "id"));
    rf_argv_add(&argv, NULL);
    return argv.words[2] ? rf_ceph_tell(argv.words, NULL, err) : 0;
}

int rf_ceph_may_leave(const rf_profile *profile, rf_error **err)
{
    rf_autoceph struct rf_ceph ceph = {0};
    rf_autoerror rf_error *error = NULL;
    const int created = open_created(profile, &ceph, err);
    if (created <= 0 || require_clean(err) < 0)
        return created ? -1 : 0;
    rf_autojson json_t *settings = rf_ceph_ask(RF_ARGV("osd", "pool", "get", ceph.pool->name, "all"), NULL);
    if (settings && rf_ceph_too_few_copies(settings))
        return refuse(rf_ceph_too_few_copies(settings), NULL, err);
    rf_autojson json_t *osds = rf_ceph_osds(&error);
    return !osds || for_host(osds, ceph.host, "ok-to-stop", &error) < 0 ? refuse("Ceph needs this node", error, err)
                                                                        : 0;
}

int rf_ceph_hold(const rf_profile *profile, bool hold, rf_error **err)
{
    rf_autoceph struct rf_ceph ceph = {0};
    const int created = open_created(profile, &ceph, err);
    return created <= 0
               ? created
               : rf_ceph_tell(RF_ARGV("osd", hold ? "set-group" : "unset-group", "noout", ceph.host), NULL, err);
}

static int require_other_monitors(const char *host, rf_error **err)
{
    rf_autojson json_t *status = rf_ceph_ask(RF_ARGV("quorum_status"), err);
    const json_t *names = json_object_get(status, "quorum_names");
    size_t others = 0;
    for (size_t i = 0; i < json_array_size(names); i++)
        others += strcmp(json_string_value(json_array_get(names, i)), host) != 0;
    if (status && others < RF_CEPH_COPIES - 1)
        return refuse("Ceph's monitors would lose their quorum", NULL, err);
    return status ? 0 : -1;
}

int rf_ceph_drain(const rf_profile *profile, const char *member, rf_error **err)
{
    rf_autoceph struct rf_ceph ceph = {0};
    const int created = open_created(profile, &ceph, err);
    if (created <= 0 || !rf_cluster_member(ceph.cluster, member))
        return created < 0 ? -1 : 0;
    rf_autofree char *host = rf_format(RF_CEPH_HOST "%s", member);
    rf_autojson json_t *osds = rf_ceph_osds(err);
    if (osds && rf_ceph_hosts(osds, host) < RF_CEPH_COPIES)
        return rf_fail(err, RF_BAD_MACHINE,
                       "Ceph needs working disks on %d other members; add one first, or replace %s with 'richtfest "
                       "cluster ticket %s --replace'",
                       RF_CEPH_COPIES, member, member);
    if (!osds || require_other_monitors(host, err) < 0 || for_host(osds, host, "out", err) < 0)
        return -1;
    for (const double deadline = rf_now() + DRAIN_SECONDS; rf_now() < deadline;)
        if (!sleep(POLL_SECONDS) && for_host(osds, host, "safe-to-destroy", NULL) == 0)
            return require_other_monitors(host, err);
    return rf_fail(
        err, RF_BAD_MACHINE,
        "Ceph is moving the data off %s; repeat this command when 'sudo ceph status' shows only active+clean", member);
}

/* An outdated bundle would lack a member that has just joined, so the others are asked. */
static bool has_left(const struct rf_ceph *ceph, const char *host)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autojson json_t *answers = NULL;
    const size_t prefix = strlen(RF_CEPH_HOST);
    if (strncmp(host, RF_CEPH_HOST, prefix) != 0 || rf_cluster_member(ceph->cluster, host + prefix) ||
        rf_cluster_sync(ceph->cluster, runner, &answers, NULL) < 0 ||
        rf_cluster_majority(ceph->cluster, answers, NULL, NULL) < 0)
        return false;
    rf_autocluster rf_cluster *fresh = rf_cluster_load("", NULL);
    return fresh && !rf_cluster_member(fresh, host + prefix);
}

static int remove_monitors(const struct rf_ceph *ceph, rf_error **err)
{
    rf_autojson json_t *map = rf_ceph_ask(RF_ARGV("mon", "dump"), err);
    for (size_t i = 0; i < json_array_size(json_object_get(map, "mons")); i++) {
        const char *host = rf_json_field(json_array_get(json_object_get(map, "mons"), i), "name");
        if (has_left(ceph, host) && rf_ceph_tell(RF_ARGV("mon", "rm", host), NULL, err) < 0)
            return -1;
    }
    return map ? 0 : -1;
}

/* Without --force, Ceph refuses the purge while it may need the OSD; a later run repeats it. */
static int remove_osd(const json_t *osd, bool own, rf_error **err)
{
    const char *id = rf_json_field(osd, "id");
    if ((own && rf_ceph_stop_osd(id, err) < 0) ||
        (rf_json_true(osd, "in") && rf_ceph_tell(RF_ARGV("osd", "out", id), NULL, err) < 0))
        return -1;
    if (rf_ceph_tell(RF_ARGV("osd", "purge", id), NULL, NULL) == 0 && !own)
        rf_ceph_tell(RF_ARGV("osd", "crush", "rm", rf_json_field(osd, "host")), NULL, NULL); /* only if it is empty */
    return 0;
}

/* A disk counts as replaced when the node has all of the profile's disks without it. */
int rf_ceph_remove_former(const rf_profile *profile, rf_error **err)
{
    rf_autoceph struct rf_ceph ceph = {0};
    const int created = open_created(profile, &ceph, err);
    if (created <= 0 || remove_monitors(&ceph, err) < 0)
        return created ? -1 : 0;
    rf_autojson json_t *osds = rf_ceph_osds(err), *local = rf_ceph_local_osds(&ceph);
    for (size_t i = 0; i < json_array_size(osds); i++) {
        const json_t *osd = json_array_get(osds, i);
        const bool replaced = rf_json_is(osd, "host", ceph.host) && json_object_size(local) >= ceph.pool->count &&
                              !json_object_get(local, rf_json_field(osd, "uuid"));
        if (!rf_json_true(osd, "up") && (replaced || has_left(&ceph, rf_json_field(osd, "host"))) &&
            remove_osd(osd, replaced, err) < 0)
            return -1;
    }
    return osds ? 0 : -1;
}
