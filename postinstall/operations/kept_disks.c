/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/kept_disks.h"

#include "base/core/memory.h"
#include "postinstall/guest/kept.h"
#include "postinstall/replication/inquiry.h"
#include "postinstall/replication/stale.h"

#include <string.h>

/* Disks that a restore or import has replaced were given up by that command, and raise no alert. */
static bool was_left_behind(const char *path, const char *name)
{
    struct rf_image_name image;
    return rf_image_name_parse(path, &image) && rf_same(image.guest, name) && image.cause != RF_KEPT_REPLACED;
}

static bool is_imported(const char *path, const char *file)
{
    struct rf_image_name image, imported;
    return file && rf_image_name_parse(path, &image) && rf_image_name_parse(file, &imported) &&
           rf_same(image.stem, imported.stem);
}

static char *newer_on(rf_runner *runner, const struct rf_node_guest *guest, const struct rf_cluster_member *member,
                      const struct rf_supersession *incoming)
{
    const rf_cluster *cluster = guest->node->cluster;
    const time_t since = incoming->version.time ?: incoming->file_time;
    rf_autojson json_t *times =
        member == cluster->self ? rf_kept_times("") : rf_copies_kept_times(cluster, runner, member->id);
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
