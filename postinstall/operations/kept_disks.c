/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/kept_disks.h"

#include "base/core/memory.h"
#include "postinstall/replication/inquiry.h"
#include "postinstall/replication/stale.h"

#include <string.h>

static const char *file_name(const char *path)
{
    return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

/* Disks that a restore or import has replaced were given up by that command, and raise no alert. */
static bool was_left_behind(const char *path, const char *name)
{
    static const char *const causes[] = {"failover", "copy", "move"};
    bool found = false;
    for (size_t i = 0; !found && i < RF_COUNT(causes); i++) {
        rf_autofree char *prefix = rf_format("%s.before-%s-", name, causes[i]);
        found = rf_starts_with(file_name(path), prefix);
    }
    return found;
}

/* "crm.before-copy-TIME.qcow2" and "crm.before-copy-TIME.disk2.qcow2" are one set. */
static bool is_imported(const char *path, const char *file)
{
    const char *imported = file ? file_name(file) : "", *suffix = strstr(imported, ".qcow2");
    return suffix && strstr(imported, ".before-") &&
           strncmp(file_name(path), imported, (size_t)(suffix - imported) + 1) == 0;
}

static char *newer_on(rf_runner *runner, const struct rf_node_guest *guest, const struct rf_cluster_member *member,
                      const struct rf_supersession *incoming)
{
    const rf_cluster *cluster = guest->node->cluster;
    const time_t since = incoming->version.time ?: incoming->file_time;
    rf_autojson json_t *times =
        member == cluster->self ? rf_stale_times() : rf_copies_kept_times(cluster, runner, member->id);
    char *paths = NULL;
    const char *path;
    json_t *written;
    json_object_foreach(times, path, written)
    {
        if (was_left_behind(path, guest->asked->name) && !is_imported(path, incoming->file) &&
            json_integer_value(written) >= since)
            rf_append(&paths, "%s%s", paths ? ", " : "", path);
    }
    return paths;
}

char *rf_kept_disks_newer(rf_runner *runner, const struct rf_node_guest *guest, const struct rf_supersession *incoming)
{
    const rf_cluster *cluster = guest->node->cluster;
    const char *name = guest->asked->name;
    for (size_t i = 0; i < cluster->members_count; i++) {
        rf_autofree char *paths = newer_on(runner, guest, &cluster->members[i], incoming);
        if (paths)
            return rf_format("%s keeps former disks of %s (%s), which may have writes that %s lacks; to return to "
                             "them, copy them to this node and run 'richtfest guest import %s FILE...'%s",
                             cluster->members[i].id, name, paths, incoming->what, name,
                             strstr(paths, "-unverified-") ? ", but they may be incomplete" : "");
    }
    const char *former = rf_cluster_entry(cluster, name).former;
    return rf_cluster_member(cluster, former)
               ? rf_format("%s has not yet put aside its disks from before the failover of %s, which may have writes "
                           "that %s lacks; run 'richtfest cluster sync' there",
                           former, name, incoming->what)
               : NULL;
}
