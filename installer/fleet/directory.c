/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds the profiles in a directory tree. */
#include "base/core/file.h"
#include "base/core/printable.h"
#include "installer/fleet/conflicts.h"
#include "installer/fleet/inventory.h"
#include "installer/status/trusted_keys.h"
#include "profiles/drift.h"
#include "profiles/yaml/yaml.h"

#include <errno.h>
#include <fnmatch.h>
#include <fts.h>
#include <string.h>

enum { KNOWN_HOSTS_MAX = 16 << 20 };

struct loader {
    struct rf_fleet *fleet;
    struct rf_conflicts conflicts;
    rf_problems warnings;
    size_t strays;
    json_t *primary; /* {ID: {"host", "digests"}} of the *.yaml and *.yml files at the top */
};

static void loader_clear(struct loader *self)
{
    rf_conflicts_clear(&self->conflicts);
    rf_problems_clear(&self->warnings);
    json_decref(self->primary);
}

static void add_problem(struct rf_fleet *fleet, const char *path, const char *text)
{
    rf_fleet_add(fleet, path + strlen(fleet->directory) + 1, path)->problem =
        rf_format("%.*s", (int)strcspn(text, "\n"), text);
}

static void add_known(struct rf_fleet *fleet, const rf_profile *profile, const char *id, const char *host)
{
    struct rf_fleet_node *node = rf_fleet_add(fleet, id, profile->file);
    node->host = rf_strdup(host);
    node->cluster = rf_strdup(profile->cluster.id);
    node->own = id == profile->node.id;
    node->digests = rf_drift_digests(profile);
    node->local_backup = profile->backup.repository && *profile->backup.repository == '/';
    node->keys = rf_profile_keys(profile);
}

static bool has_extension(const char *path)
{
    return fnmatch("*.@(y?(a)ml|json)", path, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

/* A repository also holds machine descriptions, Compose files and the like. */
static bool resembles_profile(const char *path)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(path, RF_PROFILE_MAX, &text, &size, NULL) < 0)
        return has_extension(path) && (access(path, R_OK) < 0 || !strcasestr(path, ".json"));
    rf_autonode rf_node *root = rf_yaml_read(path, text, size, &ignored);
    if (!root)
        return has_extension(path) &&
               (strstr(text, "richtfest:") || strstr(text, "\"richtfest\":") || strlen(text) != size);
    const rf_node *node = rf_node_child(root, "node");
    return (node && rf_node_child(node, "id")) ||
           (rf_node_child(root, "richtfest") &&
            (node || rf_node_child(root, "include") || rf_node_child(root, "storage")));
}

static struct rf_fleet_node *leave_out(struct loader *self, const char *id, const char *path, const char *why)
{
    rf_problem_at(&self->warnings, path, 0, 0, id, "%s", why);
    struct rf_fleet_node *node = rf_fleet_add(self->fleet, id ?: path + strlen(self->fleet->directory) + 1, path);
    node->problem = rf_strdup(why);
    node->unlisted = true;
    node->tolerated = !self->fleet->thorough;
    self->strays++;
    return node;
}

/* Release 0.2.0 ignored these files, so they must not disable the node. One that differs may be another customer's. */
static void add_copy(struct loader *self, const rf_profile *profile)
{
    rf_autojson json_t *digests = rf_drift_digests(profile);
    const char *id = profile->node.id;
    rf_autofree char *why =
        rf_format("left out, because a different profile at the top has the same id and hostname (%s)", id);
    json_object_set_nocheck(self->fleet->other_files, profile->file, json_true());
    if (json_equal(digests, json_object_get(json_object_get(self->primary, id), "digests")))
        rf_problem_at(&self->warnings, profile->file, 0, 0, NULL, "left out, as a copy of the profile of %s", id);
    else
        leave_out(self, NULL, profile->file, why);
}

static void add_file(struct loader *self, const char *path, bool primary)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_autoerror rf_error *error = NULL;
    rf_profile_load(path, &profile, &problems, &error);
    if (!profile) {
        rf_autofree char *text = rf_error_text(error) ?: rf_problems_text(&problems);
        if (primary ? !rf_profile_is_shared_file(path) : resembles_profile(path))
            add_problem(self->fleet, path, text);
        else
            json_object_set_nocheck(self->fleet->other_files, path, json_true());
        return;
    }
    const char *host = rf_json_string(json_object_get(self->primary, profile->node.id), "host");
    if (primary) {
        json_object_set_new(
            self->primary, profile->node.id,
            json_pack("{s:s,s:o}", "host", profile->node.hostname, "digests", rf_drift_digests(profile)));
    } else if (host && strcmp(host, profile->node.hostname) == 0) {
        add_copy(self, profile);
        return;
    }
    rf_conflicts_add(&self->conflicts, profile, &self->warnings);
    add_known(self->fleet, profile, profile->node.id, profile->node.hostname);
    for (size_t i = 0; i < profile->cluster.nodes_count; i++)
        add_known(self->fleet, profile, profile->cluster.nodes[i].id, profile->cluster.nodes[i].endpoint);
}

static bool is_primary(const FTSENT *entry)
{
    return entry->fts_level == 1 && fnmatch("*.y?(a)ml", entry->fts_name, FNM_EXTMATCH) == 0;
}

static int primary_first(const FTSENT **left, const FTSENT **right)
{
    return (is_primary(*right) - is_primary(*left)) ?: strcmp((*left)->fts_name, (*right)->fts_name);
}

static void add_alias(struct rf_fleet_node *node, const rf_node *entry, const json_t *valid)
{
    const rf_node *id = entry ? rf_node_child(entry, "id") : NULL;
    if (id && id->kind == RF_NODE_TEXT && !json_object_get(valid, id->text))
        json_object_set(node->aliases, id->text, json_true());
}

/* An invalid file stands for those of its nodes that no valid profile has. */
static void find_aliases(struct rf_fleet_node *node, const json_t *valid)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autosecret char *text = NULL;
    size_t size, length = 0;
    rf_autonode rf_node *root = rf_read_file(node->file, RF_PROFILE_MAX, &text, &size, NULL) < 0
                                    ? NULL
                                    : rf_yaml_read(node->file, text, size, &ignored);
    const rf_node *cluster = root ? rf_node_child(root, "cluster") : NULL;
    const rf_node *members = cluster ? rf_node_child(cluster, "nodes") : NULL;
    node->aliases = json_object();
    add_alias(node, root ? rf_node_child(root, "node") : NULL, valid);
    for (size_t i = 0; members && i < members->count; i++)
        add_alias(node, &members->children[i], valid);
    for (void *at = json_object_iter(node->aliases); at; at = json_object_iter_next(node->aliases, at))
        rf_append_at(&node->problem, &length, "%s %s", length ? "" : "; not contacted:", json_object_iter_key(at));
    rf_printable(node->problem);
}

/* Returns {ID: true} for the nodes of all files. *ret_opaque is an invalid file that names none, or stays NULL. */
static json_t *collect_ids(struct rf_fleet *fleet, const char **ret_opaque)
{
    rf_autojson json_t *valid = json_object();
    for (size_t i = 0; i < fleet->count; i++)
        json_object_set(valid, fleet->nodes[i].id, json_true());
    json_t *ids = json_copy(valid);
    for (struct rf_fleet_node *node = fleet->nodes; node < fleet->nodes + fleet->count; node++) {
        if (!node->problem || node->unlisted)
            continue;
        find_aliases(node, valid);
        json_object_update(ids, node->aliases);
        if (!json_object_size(node->aliases))
            *ret_opaque = node->id;
    }
    return ids;
}

/* A profile may have been emptied, moved or deleted by mistake. */
static void check_known_hosts(struct loader *self)
{
    const char *opaque = NULL;
    rf_autofree char *path = rf_format("%s/known_hosts", self->fleet->directory), *text = NULL;
    rf_autojson json_t *ids = collect_ids(self->fleet, &opaque);
    rf_autofree char *why = rf_format("no valid profile has this node; %s%s", opaque ? "it may be in the invalid " : "",
                                      opaque ?: "if it is retired, delete its line in known_hosts");
    rf_read_file(path, KNOWN_HOSTS_MAX, &text, NULL, NULL);
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
        const char *id = strsep(&line, " \t");
        if (*id && !id[strspn(id, "abcdefghijklmnopqrstuvwxyz0123456789-")] && !json_object_get(ids, id))
            leave_out(self, id, path, why)->tolerated &= !opaque;
        json_object_set(ids, id, json_true());
    }
}

static void take(struct loader *self, const FTSENT *entry)
{
    const char *path = entry->fts_path;
    const int kind = entry->fts_info;
    if (kind == FTS_DNR || kind == FTS_ERR || kind == FTS_NS || (kind == FTS_SLNONE && has_extension(path)))
        add_problem(self->fleet, path, strerror(entry->fts_errno ?: ENOENT));
    else if (kind == FTS_SLNONE)
        leave_out(self, NULL, path, "left out, because the link's target is missing");
    else if (kind == FTS_F && has_extension(path))
        add_file(self, path, is_primary(entry));
    else if (kind == FTS_F && fnmatch("*@(.pulled|.orig|.bak|~)", path, FNM_EXTMATCH) != 0 && resembles_profile(path))
        leave_out(self, NULL, path, "left out, because its name ends in none of .yaml, .yml and .json");
}

static int walk(struct loader *self, rf_error **err)
{
    rf_autofree char *top = rf_format("%s/", self->fleet->directory);
    rf_autodir DIR *readable = opendir(self->fleet->directory);
    FTS *tree = readable ? fts_open((char *[]){top, NULL}, FTS_LOGICAL, primary_first) : NULL;
    if (!tree)
        return rf_fail_errno(err, RF_USAGE, errno, "cannot read the directory %s", self->fleet->directory);
    for (FTSENT *entry; (entry = fts_read(tree));)
        if (entry->fts_level && *entry->fts_name == '.')
            fts_set(tree, entry, FTS_SKIP);
        else if (entry->fts_level)
            take(self, entry);
    fts_close(tree);
    return 0;
}

static int by_id(const void *left, const void *right)
{
    const struct rf_fleet_node *a = left, *b = right;
    const int order = strcmp(a->id, b->id) ?: strcmp(a->cluster ?: "", b->cluster ?: "");
    return order ?: (b->own - a->own) ?: strcmp(a->file, b->file);
}

/* A member appears in each file of its cluster. Any other repeated id would make requests and host keys ambiguous. The
 * problem does not name the other file, because it ends up in a customer's report. */
static void merge_duplicates(struct rf_fleet *fleet)
{
    static const char ambiguous[] = "another profile has the same node id";
    size_t kept = 0;
    for (size_t i = 0; i < fleet->count; i++) {
        struct rf_fleet_node *node = &fleet->nodes[i], *last = kept ? &fleet->nodes[kept - 1] : NULL;
        const bool repeated = last && strcmp(last->id, node->id) == 0;
        if (repeated && !node->own && rf_fleet_same_cluster(node, last)) {
            rf_fleet_node_clear(node);
            continue;
        }
        if (repeated) {
            last->problem = last->problem ?: rf_strdup(ambiguous);
            node->problem = node->problem ?: rf_strdup(ambiguous);
        }
        fleet->nodes[kept++] = *node;
    }
    fleet->count = kept;
}

int rf_fleet_load(struct rf_fleet *fleet, rf_error **err)
{
    RF_CLEANUP(loader_clear) struct loader self = {fleet, .primary = json_object()};
    fleet->other_files = json_object();
    if (walk(&self, err) < 0)
        return -1;
    check_known_hosts(&self);
    rf_autofree char *warnings = rf_warnings_text(&self.warnings);
    fputs(rf_printable_lines(warnings), stderr);
    if (fleet->count == (fleet->thorough ? 0 : self.strays))
        return rf_fail(err, RF_USAGE, "%s has no profile (*.yaml)", fleet->directory);
    qsort(fleet->nodes, fleet->count, sizeof(*fleet->nodes), by_id);
    merge_duplicates(fleet);
    for (size_t i = 0; i < fleet->count; i++)
        fleet->nodes[i].conflict = rf_strdup(rf_json_string(self.conflicts.files, fleet->nodes[i].file));
    return 0;
}
