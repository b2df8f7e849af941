/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/shared.h"

#include "base/core/memory.h"
#include "profiles/schema/patterns.h"
#include "profiles/values/spelling.h"
#include "profiles/yaml/emit.h"
#include "profiles/yaml/yaml.h"

#include <string.h>

static const struct section {
    const char *parent, *key;
} sections[] = {{"node", "admins"}, {"node", "timezone"}, {"network", "guests"}, {NULL, "cluster"},
                {NULL, "access"},   {NULL, "guests"},     {NULL, "mail"},        {NULL, "directories"}};

static const struct section heartbeat = {"monitoring", "heartbeat"};

/* The keys of Richtfest 0.1 in each mapping that it checks against its schema. This list is final. */
static const struct {
    const char *path, *keys;
} keys_0_1[] = {
    {"", " node network cluster access guests "},
    {"node", " admins timezone "},
    {"node.admins", " name ssh_keys "},
    {"network.guests", " subnet "},
    {"cluster", " id nodes subnet witness fencing front "},
    {"cluster.nodes", " id endpoint "},
    {"cluster.witness", " endpoint "},
    {"cluster.front", " switch_url "},
    {"access", " tls acme_directory email vpn ssh cockpit "},
    {"access.vpn", " subnet port endpoint peers "},
    {"access.vpn.peers", " name public_key "},
    {"access.ssh", " from rate_limit "},
    {"access.cockpit", " from rate_limit totp "},
    {"guests", " name recipe cores memory disk data_disks settings directory address reach bridge vlan lan weight io "
               "node backup ha "},
    {"guests.backup", " "},
    {"guests.data_disks", " size "},
    {"guests.lan", " address gateway open "},
    {"guests.io", " iops bandwidth "},
};

static rf_node *read_map(const char *text)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autonode rf_node *root = text ? rf_yaml_read("", text, strlen(text), &ignored) : NULL;
    return root && root->kind == RF_NODE_MAP ? RF_STEAL(root) : NULL;
}

/* With a NULL key, the mapping itself. */
static rf_node *child_of(rf_node *map, const char *key)
{
    return map && key ? (rf_node *)rf_node_child(map, key) : map;
}

static rf_node *find(rf_node *root, const struct section *section)
{
    return child_of(child_of(root, section->parent), section->key);
}

/* A key without a value counts as left out. */
static rf_node *find_given(rf_node *root, const struct section *section)
{
    rf_node *node = find(root, section);
    return node && !rf_node_empty(node) ? node : NULL;
}

static void drop(rf_node *map, const char *key)
{
    const rf_node *child = child_of(map, key);
    if (child)
        rf_node_remove(map, child);
}

static rf_node *add_map(rf_node *map, const char *key)
{
    rf_node *child = rf_array_add(&map->children, &map->count, sizeof(*child));
    *child = (rf_node){.kind = RF_NODE_MAP, .key = rf_strdup(key)};
    return child;
}

/* Gives `to` the section as `from` has it. The nodes are swapped, so each tree still frees what it holds. */
static void graft(rf_node *to, rf_node *from, const struct section *section)
{
    rf_node *source = find_given(from, section), *parent = child_of(to, section->parent), *target = find(to, section);
    if (!source) {
        drop(parent, section->key);
        return;
    }
    if (!parent || parent->kind != RF_NODE_MAP) {
        drop(to, section->parent);
        parent = add_map(to, section->parent);
    }
    if (!target)
        target = add_map(parent, section->key);
    const rf_node former = *target;
    *target = *source;
    *source = former;
}

static char *merge(const char *profile, const char *shared, bool replace)
{
    rf_autonode rf_node *to = read_map(profile), *from = read_map(shared);
    if (!to || !from)
        return NULL;
    rf_autosecret char *before = rf_yaml_emit(to);
    for (size_t i = 0; i < RF_COUNT(sections); i++)
        if (replace || !find_given(to, &sections[i]))
            graft(to, from, &sections[i]);
    rf_autosecret char *after = rf_yaml_emit(to);
    return rf_strdup(strcmp(before, after) == 0 ? profile : after);
}

char *rf_shared_extract(const char *profile)
{
    return merge("{}", profile, true);
}

char *rf_shared_replace(const char *profile, const char *shared)
{
    return merge(profile, shared, true);
}

char *rf_shared_complete(const char *profile, const char *shared)
{
    return merge(profile, shared, false);
}

static bool known_to_0_1(const char *path, const char *key)
{
    rf_autofree char *word = rf_format(" %s ", key);
    for (size_t i = 0; i < RF_COUNT(keys_0_1); i++)
        if (strcmp(keys_0_1[i].path, path) == 0)
            return strstr(keys_0_1[i].keys, word);
    return true;
}

/* Whether a single value has a spelling that release 0.1 refuses. */
static bool spelled_for_later(const rf_node *node, const char *path)
{
    static const char lists[] =
        " node.admins.ssh_keys access.ssh.from access.cockpit.from guests.reach guests.lan.open guests.settings.groups "
        "guests.settings.units guests.settings.passwords guests.settings.users.groups ";
    static const char networks[] = " network.guests.subnet cluster.subnet access.vpn.subnet guests.lan.address "
                                   "guests.lan.open access.ssh.from access.cockpit.from ";
    rf_autofree char *word = rf_format(" %s ", path);
    if (node->kind != RF_NODE_TEXT || rf_node_empty(node))
        return false;
    if (strstr(" access.vpn.peers guests.data_disks ", word) || (node->key && strstr(lists, word)))
        return true;
    if (strcmp(path, "guests.lan.open") == 0 && strcasecmp(node->text, RF_OPEN_RECIPE) == 0)
        return true;
    if (!strstr(networks, word))
        return strstr(" access.email guests.settings.users.mail ", word) && strchr(node->text, '<');
    rf_autofree char *network = rf_spell_network(node->text), *canonical = rf_spell_port(network);
    const bool exact = strstr(word, ".from ") && !strchr(canonical, ':');
    return (exact ? strcmp : strcasecmp)(canonical, node->text) != 0 || strstr(canonical, "/0");
}

/* `path` is `shown` without the positions in lists. */
static void list_unknown(const rf_node *node, const char *path, const char *shown, char **unknown)
{
    for (size_t i = 0; i < node->count; i++) {
        const char *key = node->children[i].key, *dot = *path ? "." : "";
        rf_autofree char *below = key ? rf_format("%s%s%s", path, dot, key) : rf_strdup(path);
        rf_autofree char *name = key ? rf_format("%s%s%s", shown, dot, key) : rf_format("%s[%zu]", shown, i);
        if (key && !known_to_0_1(path, key))
            rf_append(unknown, "%s%s", *unknown ? ", " : "", name);
        else if (spelled_for_later(&node->children[i], below))
            rf_append(unknown, "%sthis spelling of %s", *unknown ? ", " : "", name);
        else
            list_unknown(&node->children[i], below, name, unknown);
    }
}

char *rf_shared_unknown_to_0_1(const char *shared)
{
    rf_autonode rf_node *root = read_map(shared);
    char *unknown = NULL;
    if (root)
        list_unknown(root, "", "", &unknown);
    return unknown;
}

bool rf_shared_uses_pools(const char *shared)
{
    rf_autonode rf_node *root = read_map(shared);
    const rf_node *guests = root ? rf_node_child(root, "guests") : NULL;
    if (root && find(root, &(struct section){"cluster", "pools"}))
        return true;
    for (size_t i = 0; guests && i < guests->count; i++) {
        const rf_node *disks = rf_node_child(&guests->children[i], "data_disks");
        if (rf_node_child(&guests->children[i], "pool") || (disks && rf_node_child(disks, "pool")))
            return true;
        for (size_t j = 0; disks && j < disks->count; j++)
            if (rf_node_child(&disks->children[j], "pool"))
                return true;
    }
    return false;
}

char *rf_section_get(const char *profile, const char *name)
{
    const struct section section = {NULL, name};
    rf_autonode rf_node *from = read_map(profile), *to = read_map("{}");
    graft(to, from, &section);
    if (find(to, &heartbeat) && find(to, &section)->count == 1)
        return NULL;
    drop(child_of(to, heartbeat.parent), heartbeat.key);
    return to->count ? rf_yaml_emit(to) : NULL;
}

char *rf_section_set(const char *profile, const char *name, const char *section)
{
    rf_autonode rf_node *to = read_map(profile), *from = read_map(section), *own = read_map(profile);
    if (!to)
        return NULL;
    graft(to, from, &(struct section){NULL, name});
    graft(to, own, &heartbeat);
    return rf_yaml_emit(to);
}

bool rf_section_equal(const char *name, const char *left, const char *right)
{
    rf_autonode rf_node *first = read_map(left), *second = read_map(right);
    const rf_node *a = child_of(first, name), *b = child_of(second, name);
    return a && a->count ? rf_node_same(a, b) : !b || !b->count;
}

bool rf_section_is_local(const char *section)
{
    rf_autonode rf_node *root = read_map(section);
    const rf_node *repository = find(root, &(struct section){"backup", "repository"});
    return repository && repository->kind == RF_NODE_TEXT && repository->text[0] == '/';
}
