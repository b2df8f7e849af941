/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/conflicts.h"

#include "base/core/memory.h"

#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

struct setting {
    const char *key, *value;
    const char *owner; /* profiles with the same one may share the value */
    const char *harm;  /* also tells the kinds of values apart */
};

/* A copied cluster.id alone does not make two nodes one customer's. */
static bool may_share(const json_t *first, const rf_profile *profile, const struct setting *setting)
{
    const char *node = rf_json_string(first, "node");
    return rf_json_is(first, "owner", setting->owner) &&
           (!profile->cluster.nodes_count || strcmp(node, profile->node.id) == 0 ||
            rf_profile_cluster_node(profile, node));
}

static void compare(const struct rf_conflicts *conflicts, const rf_profile *profile, const struct setting *setting,
                    rf_problems *warnings)
{
    rf_autofree char *id = rf_format("%s %s", setting->harm, setting->value);
    const json_t *first = json_object_get(conflicts->seen, id);
    if (!first) {
        json_object_set_new(conflicts->seen, id,
                            json_pack("{s:s,s:o,s:o,s:s}", "node", profile->node.id, "owner",
                                      json_string_nocheck(setting->owner), "file", json_string_nocheck(profile->file),
                                      "key", setting->key));
    } else if (!may_share(first, profile, setting)) {
        rf_problem_at(warnings, profile->file, 0, 0, setting->key, "%s has the same value, so %s",
                      rf_json_string(first, "file"), setting->harm);
        json_object_set_new_nocheck(conflicts->files, profile->file, json_string(setting->key));
        json_object_set_nocheck(conflicts->files, rf_json_string(first, "file"), json_object_get(first, "key"));
    }
}

/* "sftp://u@h:22/dir" is "sftp:u@h:dir", and "sftp://u@h//dir" is "sftp:u@h:/dir". Returns the path. */
static char *split_authority(char *text, bool by_colon)
{
    char *end = text + strcspn(text, by_colon ? ":[" : "/");
    if (*end == '[')
        end = strchrnul(strchrnul(end, ']'), ':');
    if (*end)
        *end++ = '\0';
    char *port = strrchr(text, ':');
    if (port && fnmatch(":@(22|80|443)", port, FNM_EXTMATCH) == 0)
        *port = '\0';
    for (; *text; text++)
        *text = (char)tolower((unsigned char)*text);
    return end;
}

/* One spelling for each repository or URL; NULL for a path on the node itself. */
static char *location_id(const char *repository)
{
    if (!repository || *repository == '/' || !strchr(repository, ':'))
        return NULL;
    rf_autofree char *copy = rf_strdup(repository);
    const bool sftp = rf_starts_with(copy, "sftp:");
    char *url = strstr(copy, "://"), *authority = url ? url + strlen("://") : strchr(copy, ':') + 1;
    char *path = split_authority(authority, sftp && !url);
    char *id = rf_format("%.*s %s %s", (int)strcspn(copy, ":"), copy, authority, sftp && *path == '/' ? "/" : "");
    for (const char *part; (part = strsep(&path, "/"));)
        if (*part && strcmp(part, ".") != 0)
            rf_append(&id, "%s/", part);
    return id;
}

void rf_conflicts_add(struct rf_conflicts *conflicts, const rf_profile *profile, rf_problems *warnings)
{
    static const char readable[] = "each customer's node could read or prune the other's backups";
    const bool drill = profile->backup.read_only; /* it reads another node's repository on purpose */
    rf_autofree char *first = location_id(drill ? NULL : profile->backup.repository);
    rf_autofree char *copy = location_id(drill ? NULL : profile->backup.copy.repository);
    rf_autofree char *heartbeat = location_id(profile->monitoring.heartbeat);
    const struct setting settings[] = {
        {"node.id", profile->node.id, profile->file, "`richtfest fleet` can manage neither node"},
        {"node.hostname", profile->node.hostname, profile->node.id, "only one of the nodes can be reached"},
        {"monitoring.heartbeat", heartbeat, profile->node.id, "one node's calls hide that the other is down"},
        {"backup.repository", first, rf_profile_identity(profile), readable},
        {"backup.copy.repository", copy, rf_profile_identity(profile), readable}};
    if (!conflicts->seen)
        *conflicts = (struct rf_conflicts){json_object(), json_object()};
    for (size_t i = 0; i < RF_COUNT(settings); i++)
        if (settings[i].value)
            compare(conflicts, profile, &settings[i], warnings);
}

void rf_conflicts_clear(struct rf_conflicts *conflicts)
{
    json_decref(RF_STEAL(conflicts->seen));
    json_decref(RF_STEAL(conflicts->files));
}
