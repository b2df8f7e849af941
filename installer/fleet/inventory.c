/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/inventory.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "profiles/drift.h"

#include <errno.h>
#include <fnmatch.h>
#include <pthread.h>
#include <string.h>

enum { THREADS = 32 };

static struct rf_fleet_node *add(struct rf_fleet *fleet, const char *id, const char *file)
{
    struct rf_fleet_node *node = rf_array_add(&fleet->nodes, &fleet->count, sizeof(*node));
    *node = (struct rf_fleet_node){.id = rf_printable(rf_strdup(id)), .file = rf_strdup(file)};
    return node;
}

static void add_known(struct rf_fleet *fleet, const rf_profile *profile, const char *id, const char *host)
{
    struct rf_fleet_node *node = add(fleet, id, profile->file);
    node->host = rf_strdup(host);
    node->cluster = rf_strdup(profile->cluster.id);
    node->own = id == profile->node.id;
    node->digests = rf_drift_digests(profile);
}

static void add_file(struct rf_fleet *fleet, const char *name)
{
    rf_autofree char *path = rf_format("%s/%s", fleet->directory, name);
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_autoerror rf_error *error = NULL;
    rf_profile_load(path, &profile, &problems, &error);
    if (!profile) {
        rf_autofree char *text = rf_error_text(error) ?: rf_problems_text(&problems);
        if (!rf_profile_is_shared_file(path))
            add(fleet, name, path)->problem = rf_format("%.*s", (int)strcspn(text, "\n"), text);
        return;
    }
    add_known(fleet, profile, profile->node.id, profile->node.hostname);
    for (size_t i = 0; i < profile->cluster.nodes_count; i++)
        add_known(fleet, profile, profile->cluster.nodes[i].id, profile->cluster.nodes[i].endpoint);
}

static void node_clear(struct rf_fleet_node *node)
{
    free(node->id);
    free(node->host);
    free(node->file);
    free(node->cluster);
    free(node->problem);
    json_decref(node->digests);
    json_decref(node->row);
}

static int by_id(const void *left, const void *right)
{
    const struct rf_fleet_node *a = left, *b = right;
    return strcmp(a->id, b->id) ?: (b->own - a->own) ?: strcmp(a->file, b->file);
}

/* A member appears in each file of its cluster. Any other repeated id would make requests and host keys ambiguous. */
static void merge_duplicates(struct rf_fleet *fleet)
{
    size_t kept = 0;
    for (size_t i = 0; i < fleet->count; i++) {
        struct rf_fleet_node *node = &fleet->nodes[i], *last = kept ? &fleet->nodes[kept - 1] : NULL;
        if (!last || strcmp(last->id, node->id) != 0) {
            fleet->nodes[kept++] = *node;
            continue;
        }
        if (!last->problem && (node->own || strcmp(last->cluster ?: "", node->cluster ?: "") != 0))
            last->problem = rf_format("%s and %s both have this node id", last->file, node->file);
        node_clear(node);
    }
    fleet->count = kept;
}

static bool matches(const struct rf_fleet_node *node, const char *only)
{
    const char *name = strrchr(node->file, '/') + 1;
    rf_autofree char *stem = rf_format("%.*s", (int)(strrchr(name, '.') - name), name);
    return !fnmatch(only, node->id, FNM_EXTMATCH) || !fnmatch(only, name, FNM_EXTMATCH) ||
           !fnmatch(only, stem, FNM_EXTMATCH);
}

int rf_fleet_load(struct rf_fleet *fleet, const char *only, rf_error **err)
{
    rf_autodir DIR *entries = opendir(fleet->directory);
    if (!entries)
        return rf_fail_errno(err, RF_USAGE, errno, "cannot read the directory %s", fleet->directory);
    for (const struct dirent *entry; (entry = readdir(entries));)
        if (fnmatch("*.y?(a)ml", entry->d_name, FNM_EXTMATCH | FNM_PERIOD) == 0)
            add_file(fleet, entry->d_name);
    if (!fleet->count)
        return rf_fail(err, RF_USAGE, "%s has no profile (*.yaml)", fleet->directory);
    qsort(fleet->nodes, fleet->count, sizeof(*fleet->nodes), by_id);
    merge_duplicates(fleet);
    size_t kept = 0;
    for (size_t i = 0; i < fleet->count; i++)
        if (!only || matches(&fleet->nodes[i], only))
            fleet->nodes[kept++] = fleet->nodes[i];
        else
            node_clear(&fleet->nodes[i]);
    fleet->count = kept;
    return kept ? 0 : rf_fail(err, RF_USAGE, "no node or file in %s matches '%s'", fleet->directory, only);
}

void rf_fleet_clear(struct rf_fleet *fleet)
{
    while (fleet->count)
        node_clear(&fleet->nodes[--fleet->count]);
    free(RF_STEAL(fleet->nodes));
}

char *rf_fleet_state_path(const struct rf_fleet *fleet, const struct rf_fleet_node *node, const char *suffix)
{
    return rf_format("%s/.fleet/%s.%s", fleet->directory, node->id, suffix);
}

int rf_fleet_state_save(const struct rf_fleet *fleet, const struct rf_fleet_node *node, const char *suffix,
                        const json_t *state, rf_error **err)
{
    rf_autofree char *directory = rf_format("%s/.fleet", fleet->directory), *text = rf_json_text(state);
    rf_autofree char *path = rf_fleet_state_path(fleet, node, suffix), *ignore = rf_format("%s/.gitignore", directory);
    if (rf_make_dirs(directory, 0700, err) < 0 ||
        (!rf_exists(ignore) && rf_write_file(ignore, "*\n", 2, 0600, err) < 0))
        return -1;
    return rf_write_file(path, text, strlen(text), 0600, err);
}

struct queue {
    void (*work)(void *data, size_t index);
    void *data;
    size_t count;
    _Atomic size_t next;
};

static void *drain(void *data)
{
    struct queue *queue = data;
    for (size_t index; (index = queue->next++) < queue->count;)
        queue->work(queue->data, index);
    return NULL;
}

void rf_fleet_parallel(size_t count, void (*work)(void *data, size_t index), void *data)
{
    struct queue queue = {work, data, count, 0};
    pthread_t threads[THREADS - 1];
    size_t started = 0;
    while (started < RF_COUNT(threads) && started + 1 < count &&
           !pthread_create(&threads[started], NULL, drain, &queue))
        started++;
    drain(&queue);
    while (started)
        pthread_join(threads[--started], NULL);
}
