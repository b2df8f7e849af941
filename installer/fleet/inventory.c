/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/inventory.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"

#include <fnmatch.h>
#include <pthread.h>
#include <string.h>

struct rf_fleet_node *rf_fleet_add(struct rf_fleet *fleet, const char *id, const char *file)
{
    struct rf_fleet_node *node = rf_array_add(&fleet->nodes, &fleet->count, sizeof(*node));
    *node = (struct rf_fleet_node){.id = rf_printable(rf_strdup(id)), .file = rf_strdup(file)};
    return node;
}

void rf_fleet_node_clear(struct rf_fleet_node *node)
{
    free(node->id);
    free(node->host);
    free(node->file);
    free(node->cluster);
    free(node->problem);
    json_decref(node->digests);
    json_decref(node->stored);
    json_decref(node->row);
    json_decref(node->keys);
    json_decref(node->trusted);
    json_decref(node->peers);
    json_decref(node->aliases);
    free(node->conflict);
}

/* "!(…)" must hold for all of a node's names, or its file would select it anyway. */
static bool matches(const struct rf_fleet *fleet, const struct rf_fleet_node *node, const char *glob)
{
    const char *relative = node->file + strlen(fleet->directory) + 1, *name = strrchr(node->file, '/') + 1;
    rf_autofree char *stem = rf_format("%.*s", (int)((strrchr(name, '.') ?: strchr(name, '\0')) - name), name);
    rf_autofree char *path = rf_format("%.*s%s", (int)(name - relative), relative, stem);
    const char *const names[] = {node->id, name, stem, relative, path};
    if (*glob == '/')
        return fnmatch(glob + 1, relative, FNM_EXTMATCH | FNM_LEADING_DIR) == 0;
    const bool negated = strncmp(glob, "!(", 2) == 0;
    for (size_t i = 0; i < RF_COUNT(names); i++)
        if ((fnmatch(glob, names[i], FNM_EXTMATCH) == 0) != negated)
            return !negated;
    for (void *at = json_object_iter(node->aliases); at; at = json_object_iter_next(node->aliases, at))
        if ((fnmatch(glob, json_object_iter_key(at), FNM_EXTMATCH) == 0) != negated)
            return !negated;
    for (const char *slash = relative; (slash = strchr(slash, '/')); slash++) {
        rf_autofree char *folder = rf_format("%.*s", (int)(slash - relative), relative);
        if ((fnmatch(glob, folder, FNM_EXTMATCH) == 0) != negated)
            return !negated;
    }
    return negated;
}

/* A shell completes "customers/bakery/". The result starts with a slash then, and is only for paths. */
static char *relative_glob(const struct rf_fleet *fleet, const char *word)
{
    const size_t skipped = strlen(fleet->directory);
    const bool whole = strncmp(word, fleet->directory, skipped) == 0 && word[skipped] == '/';
    const char *rest = whole ? word + skipped + 1 : word;
    return rf_format("%s%s%s", whole ? "/" : "", rest, word[strlen(word) - 1] == '/' ? "*" : "");
}

/* Two customers in different subdirectories may have one file name. */
static int check_unique(const struct rf_fleet *fleet, const char *word, rf_error **err)
{
    rf_autofree char *pattern = rf_format("*/%s?(.+([!./]))", word);
    const struct rf_fleet_node *first = NULL;
    for (size_t i = 0; !strpbrk(word, "*?[(/") && i < fleet->count; i++) {
        const struct rf_fleet_node *node = &fleet->nodes[i];
        if (node->unlisted || fnmatch(pattern, node->file, FNM_EXTMATCH) != 0)
            continue;
        first = first ?: node;
        const ptrdiff_t length = strrchr(first->file, '/') - first->file;
        if (strrchr(node->file, '/') - node->file != length || strncmp(first->file, node->file, (size_t)length) != 0)
            return rf_fail(err, RF_USAGE, "'%s' could mean %s or %s; give the path", word, first->file, node->file);
    }
    return 0;
}

static int mark(const struct rf_fleet *fleet, const struct rf_argv *globs, bool *marks, rf_error **err)
{
    for (size_t k = 0; k < globs->count; k++) {
        bool found = false;
        if (check_unique(fleet, globs->words[k], err) < 0)
            return -1;
        rf_autofree char *glob = relative_glob(fleet, globs->words[k]);
        for (size_t i = 0; i < fleet->count; i++)
            if (matches(fleet, &fleet->nodes[i], glob))
                found = marks[i] = true;
        if (!found)
            return rf_fail(err, RF_USAGE, "no node or file in %s matches '%s'", fleet->directory, globs->words[k]);
    }
    return 0;
}

int rf_fleet_select(struct rf_fleet *fleet, const struct rf_argv *only, const struct rf_argv *except, rf_error **err)
{
    rf_autofree bool *wanted = rf_alloc(fleet->count * sizeof(bool)), *excluded = rf_alloc(fleet->count * sizeof(bool));
    size_t kept = 0, length = 0;
    if (mark(fleet, only, wanted, err) < 0 || mark(fleet, except, excluded, err) < 0)
        return -1;
    for (size_t i = 0; i < fleet->count; i++) {
        struct rf_fleet_node *node = &fleet->nodes[i];
        if ((wanted[i] || !only->count) && !excluded[i]) {
            for (size_t k = 0; k < only->count; k++)
                node->tolerated &= strcmp(only->words[k], node->id) != 0;
            fleet->nodes[kept++] = *node;
            continue;
        }
        if (!node->host && !node->unlisted && !excluded[i] && !json_object_size(node->aliases))
            fprintf(stderr, "richtfest: warning: %s is invalid, so --only cannot match its nodes\n", node->id);
        rf_append_at(&fleet->left_out, &length, node->unlisted ? " (%s)" : " %s", node->id);
        rf_fleet_node_clear(node);
    }
    fleet->count = kept;
    return kept ? 0 : rf_fail(err, RF_USAGE, "--except leaves no node");
}

struct rf_fleet_node *rf_fleet_find(const struct rf_fleet *fleet, const char *id)
{
    for (size_t i = 0; i < fleet->count; i++)
        if (strcmp(fleet->nodes[i].id, id) == 0 || json_object_get(fleet->nodes[i].aliases, id))
            return &fleet->nodes[i];
    return NULL;
}

bool rf_fleet_same_cluster(const struct rf_fleet_node *one, const struct rf_fleet_node *other)
{
    return one->cluster && strcmp(one->cluster, other->cluster ?: "") == 0;
}

void rf_fleet_clear(struct rf_fleet *fleet)
{
    while (fleet->count)
        rf_fleet_node_clear(&fleet->nodes[--fleet->count]);
    free(RF_STEAL(fleet->nodes));
    free(RF_STEAL(fleet->left_out));
    json_decref(RF_STEAL(fleet->other_files));
    rf_fleet_connections_close(&fleet->connections);
}

char *rf_fleet_state_path(const struct rf_fleet *fleet, const char *name, const char *suffix)
{
    return rf_format("%s/.fleet/%s.%s", fleet->directory, name, suffix);
}

int rf_fleet_state_save(const struct rf_fleet *fleet, const char *name, const char *suffix, const json_t *state,
                        rf_error **err)
{
    rf_autofree char *directory = rf_format("%s/.fleet", fleet->directory);
    rf_autofree char *path = rf_fleet_state_path(fleet, name, suffix), *ignore = rf_format("%s/.gitignore", directory);
    if (rf_make_dirs(directory, 0700, err) < 0 ||
        (!rf_exists(ignore) && rf_write_file(ignore, "*\n", 2, 0600, err) < 0))
        return -1;
    return rf_json_save(path, state, err);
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

void rf_fleet_parallel(const struct rf_fleet *fleet, size_t count, void (*work)(void *data, size_t index), void *data)
{
    struct queue queue = {work, data, count, 0};
    rf_autofree pthread_t *threads = rf_alloc(fleet->parallel * sizeof(*threads));
    size_t started = 0;
    while (started + 1 < fleet->parallel && started + 1 < count &&
           !pthread_create(&threads[started], NULL, drain, &queue))
        started++;
    drain(&queue);
    while (started)
        pthread_join(threads[--started], NULL);
}
