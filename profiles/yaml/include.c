/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/yaml/include.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "profiles/yaml/yaml.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { FILES_MAX = 32 };

/* A file whose includes are being resolved. */
struct includer {
    const char *path;
    const struct includer *parent;
    size_t max;
    struct rf_included *included;
    rf_problems *problems;
};

void rf_included_clear(struct rf_included *included)
{
    while (included->count)
        free(included->files[--included->count]);
    free(RF_STEAL(included->files));
}

void rf_include_locate(const struct rf_included *included, rf_problems *problems, size_t first)
{
    for (size_t i = first; i < problems->count; i++) {
        struct rf_problem *problem = &problems->items[i];
        const size_t file = problem->line / RF_INCLUDE_LINES;
        if (!file || file > included->count)
            continue;
        free(problem->file);
        problem->file = rf_strdup(included->files[file - 1]);
        problem->line %= RF_INCLUDE_LINES;
    }
}

static void shift_lines(rf_node *node, unsigned lines)
{
    node->line += lines;
    node->key_line += node->key_line ? lines : 0;
    for (size_t i = 0; i < node->count; i++)
        shift_lines(&node->children[i], lines);
}

static rf_node *take(rf_node *parent, const rf_node *child)
{
    const size_t index = (size_t)(child - parent->children);
    rf_node *taken = rf_alloc(sizeof(*taken));
    *taken = *child;
    memmove(parent->children + index, child + 1, (--parent->count - index) * sizeof(*child));
    return taken;
}

/* The key in a mapping, or the `name` of a list's entry. */
static const char *identity(const rf_node *node)
{
    const rf_node *name = rf_node_child(node, "name");
    return node->key ?: name ? name->text : NULL;
}

static bool merges(const rf_node *node)
{
    for (size_t i = 0; i < node->count; i++)
        if (!identity(&node->children[i]))
            return false;
    return node->kind == RF_NODE_MAP || node->count;
}

static rf_node *counterpart(const rf_node *own, const rf_node *inherited)
{
    for (size_t i = 0; i < own->count; i++)
        if (strcmp(identity(&own->children[i]), identity(inherited)) == 0)
            return &own->children[i];
    return NULL;
}

static void move_to(rf_node *parent, rf_node *child)
{
    *(rf_node *)rf_array_add(&parent->children, &parent->count, sizeof(*child)) = *child;
    *child = (rf_node){0};
}

/* Moves what `own` lacks out of `inherited`. Duplicates stay, so that the schema reports them. */
static void merge(rf_node *own, rf_node *inherited)
{
    if (rf_node_empty(own) && !*own->text) { /* a section whose entries are commented out drops no restriction */
        const rf_node empty = *own;
        *own = *inherited;
        *inherited = empty;
    }
    if (own->kind != inherited->kind || !merges(own) || !merges(inherited))
        return;
    rf_node added = {0}, all = {0};
    rf_autofree bool *matched = rf_alloc(own->count + 1);
    for (size_t i = 0; i < inherited->count; i++) {
        rf_node *match = counterpart(own, &inherited->children[i]);
        if (!match || matched[match - own->children]) {
            move_to(&added, &inherited->children[i]);
            continue;
        }
        matched[match - own->children] = true;
        if (own->kind == RF_NODE_MAP)
            merge(match, &inherited->children[i]);
    }
    rf_node *const order[] = {own->kind == RF_NODE_MAP ? own : &added, own->kind == RF_NODE_MAP ? &added : own};
    for (size_t part = 0; part < RF_COUNT(order); part++) {
        for (size_t i = 0; i < order[part]->count; i++)
            move_to(&all, &order[part]->children[i]);
        free(order[part]->children);
    }
    own->children = all.children;
    own->count = all.count;
}

static void drop_nulls(rf_node *map)
{
    for (size_t i = map->count; map->kind == RF_NODE_MAP && i-- > 0;)
        if (rf_node_empty(&map->children[i]) && *map->children[i].text)
            rf_node_free(take(map, &map->children[i]));
        else
            drop_nulls(&map->children[i]);
}

static bool refuse(const struct includer *self, const rf_node *at, char *text)
{
    rf_problem_at(self->problems, self->path, at->line % RF_INCLUDE_LINES, at->column, RF_INCLUDE_KEY, "%s",
                  rf_printable(text));
    free(text);
    return false;
}

/* Why the file cannot be included, or NULL. */
static char *read_included(const struct includer *self, const char *path, char **ret_text, size_t *ret_size)
{
    rf_autoerror rf_error *error = NULL;
    struct stat status;
    for (const struct includer *above = self; above; above = above->parent)
        if (rf_same_file(above->path, path))
            return rf_format("%s includes itself; remove this cycle", above->path);
    if (self->included->count == FILES_MAX)
        return rf_format("a profile may include at most %d files", FILES_MAX);
    if (stat(path, &status) < 0)
        return rf_format("cannot open %s: %s", path, strerror(errno));
    if (!S_ISREG(status.st_mode))
        return rf_format("%s is not a regular file", path);
    rf_read_file(path, self->max, ret_text, ret_size, &error);
    return rf_error_text(error);
}

static bool resolve(const struct includer *self, rf_node *root);

static bool include(const struct includer *self, rf_node *root, const rf_node *name)
{
    if (name->kind != RF_NODE_TEXT || rf_node_empty(name) || strstr(name->text, "://"))
        return refuse(self, name, rf_strdup("must be the path of a file, or a list of paths"));
    const char *slash = name->text[0] == '/' ? NULL : strrchr(self->path, '/');
    rf_autofree char *path = rf_format("%.*s%s", slash ? (int)(slash + 1 - self->path) : 0, self->path, name->text);
    rf_autosecret char *text = NULL;
    size_t size = 0;
    char *why = read_included(self, path, &text, &size);
    if (why)
        return refuse(self, name, why);
    rf_autonode rf_node *inherited = rf_yaml_read(path, text, size, self->problems);
    if (!inherited)
        return false;
    if (inherited->kind != RF_NODE_MAP || rf_node_child(inherited, "richtfest"))
        return refuse(self, name, rf_format("%s must hold sections of a profile, without the key `richtfest`", path));
    *(char **)rf_array_add(&self->included->files, &self->included->count, sizeof(char *)) = rf_strdup(path);
    shift_lines(inherited, (unsigned)self->included->count * RF_INCLUDE_LINES);
    if (!resolve(&(struct includer){path, self, self->max, self->included, self->problems}, inherited))
        return false;
    merge(root, inherited);
    return true;
}

/* Backwards, because what is there already wins. */
static bool resolve(const struct includer *self, rf_node *root)
{
    const rf_node *key = rf_node_child(root, RF_INCLUDE_KEY);
    if (!key)
        return true;
    rf_autonode rf_node *names = take(root, key);
    if ((key = rf_node_child(root, RF_INCLUDE_KEY)))
        return refuse(self, key, rf_strdup("duplicate key; write one list of files"));
    if (names->kind != RF_NODE_LIST)
        return include(self, root, names);
    for (size_t i = names->count; i-- > 0;)
        if (!include(self, root, &names->children[i]))
            return false;
    return true;
}

bool rf_include_resolve(rf_node *root, const char *path, size_t max, struct rf_included *included,
                        rf_problems *problems)
{
    if (!resolve(&(struct includer){path, NULL, max, included, problems}, root))
        return false;
    drop_nulls(root);
    return true;
}
