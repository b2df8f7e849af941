/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/edit.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "profiles/schema/profile.h"
#include "profiles/values/spelling.h"
#include "profiles/yaml/include.h"
#include "profiles/yaml/rewrite.h"
#include "profiles/yaml/yaml.h"

#include <string.h>

#define DATA_DISKS "data_disks"
#define PUBLIC_PORTS "ports"

static const rf_node empty_map = {.kind = RF_NODE_MAP}, empty_list = {.kind = RF_NODE_LIST};

void rf_edits_clear(struct rf_edits *edits)
{
    for (size_t i = 0; i < edits->count; i++) {
        free(edits->items[i].path);
        rf_node_free(edits->items[i].value);
    }
    free(edits->items);
    *edits = (struct rf_edits){0};
}

static rf_node *copy_of(const rf_node *node)
{
    rf_node *copy = rf_alloc(sizeof(*copy));
    rf_node_assign(copy, node);
    return copy;
}

void rf_edits_add(struct rf_edits *edits, enum rf_edit_kind kind, const char *path, const rf_node *value)
{
    struct rf_edit *edit = rf_array_add(&edits->items, &edits->count, sizeof(*edit));
    *edit = (struct rf_edit){kind, rf_strdup(path), value ? copy_of(value) : NULL};
}

static bool is_path(const char *path)
{
    for (const char *at = path;; at++) {
        const size_t name = strspn(at, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-");
        at += name;
        if (*at == '[' && (at[1] == ']' || !strchr(at, ']')))
            return false;
        at = *at == '[' ? strchr(at, ']') + 1 : at;
        if (!name || *at != '.')
            return name && !*at;
    }
}

int rf_edits_parse(struct rf_edits *edits, const char *prefix, const char *word, rf_error **err)
{
    const char *equals = strchr(word, '=');
    const char sign = equals && equals > word && strchr("+-", equals[-1]) ? equals[-1] : '\0';
    rf_autofree char *key = rf_format("%.*s", equals ? (int)(equals - word) - (sign != '\0') : 0, word);
    rf_autojson json_t *utf8 = json_string(word);
    if (!equals || !is_path(key) || (sign && !equals[1]) || !utf8) /* the word may be a secret, and is not repeated */
        return rf_fail(err, RF_USAGE, "expected KEY=VALUE, KEY+=VALUE, KEY-=VALUE or KEY=, as in memory=8GiB");

    rf_autoproblems rf_problems problems = {0};
    const char *text = equals + 1;
    const bool is_yaml = *text && strchr("[{\"'", *text);
    rf_autonode rf_node *parsed = is_yaml ? rf_yaml_read("", text, strlen(text), &problems) : NULL;
    if (is_yaml && !parsed)
        return rf_fail(err, RF_USAGE, "the value of %s is not valid YAML: %s", key, problems.items[0].text);
    const rf_node literal = {.text = (char *)text, .plain = true};
    rf_autofree char *path = rf_format("%s%s", prefix, key);
    const enum rf_edit_kind kind = sign == '+' ? RF_EDIT_APPEND
                                   : sign      ? RF_EDIT_DROP
                                   : *text     ? RF_EDIT_SET
                                               : RF_EDIT_UNSET;
    rf_edits_add(edits, kind, path, *text ? parsed ?: &literal : NULL);
    return 0;
}

/* Makes the value of `node` the only child of a list, or of a mapping if there is a `key`. */
static void wrap(rf_node *node, const char *key)
{
    rf_autonode rf_node *outer = copy_of(key ? &empty_map : &empty_list);
    if (!rf_node_empty(node))
        rf_node_assign(rf_node_add(outer, key), node);
    rf_node_assign(node, outer);
}

/* Entries of `data_disks` are identified by their position, so equal ones are different disks. */
static bool lists_disks(const rf_node *list)
{
    return rf_same(list->key, DATA_DISKS);
}

/* The key whose value may stand for an entry of the list. */
static const char *main_key_of(const rf_node *list)
{
    return lists_disks(list) ? "size" : rf_same(list->key, PUBLIC_PORTS) ? "port" : "name";
}

/* The entry of `public.ports` with this port, however it is spelled; or NULL. */
static const rf_node *port_entry(const rf_node *list, const char *port)
{
    rf_autofree char *wanted = port && rf_same(list->key, PUBLIC_PORTS) ? rf_spell_port(port) : NULL;
    for (size_t i = 0; wanted && i < list->count; i++) {
        const rf_node *entry = &list->children[i];
        rf_autofree char *found = rf_spell_port((rf_node_child(entry, "port") ?: entry)->text ?: "");
        if (rf_same(found, wanted))
            return entry;
    }
    return NULL;
}

static const rf_node *entry_like(const rf_node *list, const rf_node *value)
{
    for (size_t i = list->count; i-- > 0;)
        if (rf_node_same(&list->children[i], value) ||
            rf_node_same(rf_node_child(&list->children[i], main_key_of(list)), value))
            return &list->children[i];
    return port_entry(list, value->text);
}

static int remove_child(rf_node *parent, const rf_node *child, rf_error **err)
{
    if (lists_disks(parent) && child != &parent->children[parent->count - 1])
        return rf_fail(err, RF_BAD_PROFILE, "disks are numbered by their position, so only the last can be removed");
    rf_node_remove(parent, child);
    return 0;
}

static int change_list(rf_node *list, const struct rf_edit *edit, rf_error **err)
{
    const bool many = edit->value->kind == RF_NODE_LIST;
    if (list->kind == RF_NODE_MAP)
        return rf_fail(err, RF_BAD_PROFILE, "it is not a list");
    if (list->kind != RF_NODE_LIST)
        wrap(list, NULL);
    for (size_t i = 0; i < (many ? edit->value->count : 1); i++) {
        const rf_node *value = many ? &edit->value->children[i] : edit->value, *present = entry_like(list, value);
        if (edit->kind == RF_EDIT_APPEND && (!present || lists_disks(list)))
            rf_node_assign(rf_node_add(list, NULL), value);
        if (edit->kind == RF_EDIT_DROP && !present)
            return rf_fail(err, RF_BAD_PROFILE, "it has no such entry");
        if (edit->kind == RF_EDIT_DROP && remove_child(list, present, err) < 0)
            return -1;
    }
    return 0;
}

static int change_below(rf_node *node, const char *path, const struct rf_edit *edit, rf_error **err);

/* A collection that has become empty is removed too, so that undoing a change restores the text. */
static int change_child(rf_node *parent, rf_node *child, const char *path, const struct rf_edit *edit, rf_error **err)
{
    const bool removes = edit->kind == RF_EDIT_UNSET || edit->kind == RF_EDIT_DROP,
               was_empty = !child->count && !child->text;
    if (!*path && edit->kind == RF_EDIT_UNSET)
        return remove_child(parent, child, err);
    if (change_below(child, path, edit, err) < 0)
        return -1;
    return removes && !was_empty && child->kind != RF_NODE_TEXT && !child->count ? remove_child(parent, child, err) : 0;
}

/* A single value may stand for a list of one, and an entry's main value for the entry. */
static int change_entry(rf_node *list, const char *path, const struct rf_edit *edit, rf_error **err)
{
    rf_autofree char *selector = rf_format("%.*s", (int)strcspn(path + 1, "]"), path + 1);
    const char *rest = path + strlen(selector) + 2, *main_key = main_key_of(list);
    rest += *rest == '.';
    if (list->kind == RF_NODE_TEXT)
        wrap(list, NULL);
    rf_node *entry = (rf_node *)(rf_node_entry(list, selector) ?: port_entry(list, selector));
    if (!entry)
        return rf_fail(err, RF_BAD_PROFILE, "the profile has no entry '%s' there", selector);
    if (entry->kind == RF_NODE_TEXT && strcmp(rest, main_key) == 0)
        rest = "";
    else if (entry->kind == RF_NODE_TEXT && *rest && edit->kind != RF_EDIT_UNSET)
        wrap(entry, main_key);
    return change_child(list, entry, rest, edit, err);
}

static int change_key(rf_node *map, const char *path, const struct rf_edit *edit, rf_error **err)
{
    rf_autofree char *key = rf_format("%.*s", (int)strcspn(path, ".["), path);
    const char *rest = path + strlen(key);
    if (map->kind == RF_NODE_LIST)
        return rf_fail(err, RF_BAD_PROFILE, "`%s` is a list; name one of its entries, as in %s[NAME]", map->key ?: "it",
                       map->key ?: "");
    rf_node *child = (rf_node *)rf_node_child(map, key);
    if (!child && edit->kind == RF_EDIT_UNSET && !strchr(rest, '['))
        return 0;
    bool enabled = false;
    if (map->kind == RF_NODE_TEXT && !rf_node_empty(map) && !(rf_spell_boolean(map->text, &enabled) && enabled))
        return rf_fail(err, RF_BAD_PROFILE, "`%s` has a single value; remove that first", map->key ?: "it");
    if (map->kind == RF_NODE_TEXT)
        rf_node_assign(map, &empty_map);
    return change_child(map, child ?: rf_node_add(map, key), rest + (*rest == '.'), edit, err);
}

static int change_below(rf_node *node, const char *path, const struct rf_edit *edit, rf_error **err)
{
    if (*path)
        return (*path == '[' ? change_entry : change_key)(node, path, edit, err);
    if (edit->kind != RF_EDIT_SET)
        return change_list(node, edit, err);
    rf_node_assign(node, edit->value);
    return 0;
}

static rf_node *read_map(const char *text, const char *path, rf_error **err)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autonode rf_node *root = rf_yaml_read(path ?: "", text, strlen(text), &problems);
    if (root && root->kind == RF_NODE_MAP)
        return RF_STEAL(root);
    rf_fail(err, RF_BAD_PROFILE, "line %u: %s", problems.count ? problems.items[0].line : 1,
            problems.count ? problems.items[0].text : "not a profile");
    return NULL;
}

static rf_node *with_includes(const rf_node *own, const char *path, rf_error **err)
{
    rf_autoproblems rf_problems problems = {0};
    RF_CLEANUP(rf_included_clear) struct rf_included included = {0};
    rf_autonode rf_node *all = copy_of(own);
    if (rf_include_resolve(all, path, RF_PROFILE_MAX, &included, &problems))
        return RF_STEAL(all);
    rf_fail(err, RF_BAD_PROFILE, "%s", problems.items[0].text);
    return NULL;
}

static const char *name_of(const rf_node *entry)
{
    const rf_node *name = rf_node_child(entry, "name");
    return name ? name->text : NULL;
}

/* Whether `include` merges the entries one by one. */
static bool merges(const rf_node *node)
{
    for (size_t i = 0; node->kind == RF_NODE_LIST && i < node->count; i++)
        if (!name_of(&node->children[i]))
            return false;
    return node->count > 0;
}

static const rf_node *counterpart(const rf_node *parent, const rf_node *child)
{
    return child->key ? rf_node_child(parent, child->key) : rf_node_entry(parent, name_of(child));
}

/* Hiding such a list would also hide the entries that the included file gets later. */
static bool has_named_entries(const rf_node *node)
{
    for (size_t i = 0; node->kind == RF_NODE_MAP && i < node->count; i++)
        if (has_named_entries(&node->children[i]))
            return true;
    return node->kind == RF_NODE_LIST && merges(node);
}

/* Changes `own`, which with its includes reads as `actual`, towards `wanted`. A removed key may reveal an included
 * value, which the next call hides. */
static void override(rf_node *own, const rf_node *actual, const rf_node *wanted)
{
    if (own->kind != wanted->kind)
        rf_node_assign(own, wanted->kind == RF_NODE_MAP ? &empty_map : &empty_list);
    for (const rf_node *wants = wanted->children; wants && wants < wanted->children + wanted->count; wants++) {
        const rf_node *has = counterpart(actual, wants);
        if (rf_node_same(has, wants))
            continue;
        rf_node *target = (rf_node *)counterpart(own, wants) ?: rf_node_add(own, wants->key);
        if (wants->key && has && has->kind == wants->kind && merges(has) && merges(wants))
            override(target, has, wants);
        else
            rf_node_assign(target, wants);
        if (target->kind != RF_NODE_TEXT && !target->count && wants->count)
            rf_node_remove(own, target);
    }
    for (const rf_node *has = actual->children; has && has < actual->children + actual->count; has++) {
        if (counterpart(wanted, has))
            continue;
        if (counterpart(own, has))
            rf_node_remove(own, counterpart(own, has));
        else if (has->key && !has_named_entries(has))
            rf_node_assign(rf_node_add(own, has->key), &(rf_node){.text = (char *)"null", .plain = true});
    }
}

/* Unlike rf_node_same, it ignores the order of named entries, which overriding changes. */
static bool equivalent(const rf_node *actual, const rf_node *wanted)
{
    if (!actual || actual->kind != wanted->kind || actual->count != wanted->count || !merges(actual) || !merges(wanted))
        return rf_node_same(actual, wanted);
    for (size_t i = 0; i < wanted->count; i++)
        if (!equivalent(counterpart(actual, &wanted->children[i]), &wanted->children[i]))
            return false;
    return true;
}

static int override_includes(rf_node *own, const char *path, const rf_node *wanted, rf_error **err)
{
    for (int round = 0; round <= 2; round++) {
        rf_autonode rf_node *actual = with_includes(own, path, err);
        if (!actual || equivalent(actual, wanted))
            return actual ? 0 : -1;
        override(own, actual, wanted);
    }
    return rf_fail(err, RF_BAD_PROFILE, "that entry comes from an included file; remove it there");
}

/* A cluster fills in the sections that a member's profile omits, so an emptied one must stay. */
static void keep_sections(rf_node *wanted, const rf_node *before)
{
    for (const rf_node *section = before->children; section && section < before->children + before->count; section++)
        if (rf_node_child(wanted, "cluster") && !rf_node_child(wanted, section->key) && section->kind != RF_NODE_TEXT)
            rf_node_assign(rf_node_add(wanted, section->key), section->kind == RF_NODE_MAP ? &empty_map : &empty_list);
}

char *rf_profile_edit(const char *text, const char *path, const struct rf_edits *edits, rf_error **err)
{
    rf_autonode rf_node *own = read_map(text, path, err);
    const bool includes = own && path && rf_node_child(own, RF_INCLUDE_KEY);
    rf_autonode rf_node *before = includes ? with_includes(own, path, err) : own ? copy_of(own) : NULL;
    if (!before)
        return NULL;
    rf_autonode rf_node *wanted = copy_of(before);
    for (size_t i = 0; i < edits->count; i++) {
        if (change_below(wanted, edits->items[i].path, &edits->items[i], err) < 0) {
            rf_wrap(err, "cannot change %s", edits->items[i].path);
            return NULL;
        }
    }
    keep_sections(wanted, before);
    if (includes && override_includes(own, path, wanted, err) < 0)
        return NULL;
    return rf_yaml_rewrite(text, includes ? own : wanted, err);
}
