/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/catalog/compose_stack.h"

#include "base/core/memory.h"

#include <stdbool.h>
#include <string.h>
#include <yaml.h>

enum { MISTAKES_MAX = 50, VISITS_MAX = 1000000, MERGE_DEPTH_MAX = 16 };

struct stack {
    yaml_document_t document;
    unsigned visits; /* aliases can make a small file describe an endless one */
};

static const char *scalar(const yaml_node_t *node)
{
    return node && node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value : "";
}

static const yaml_node_t *item(struct stack *stack, const yaml_node_t *list, long index)
{
    if (!list || list->type != YAML_SEQUENCE_NODE || ++stack->visits > VISITS_MAX ||
        index >= list->data.sequence.items.top - list->data.sequence.items.start)
        return NULL;
    return yaml_document_get_node(&stack->document, list->data.sequence.items.start[index]);
}

/* Follows merge keys (`<<`). */
static const yaml_node_t *find(struct stack *stack, const yaml_node_t *map, const char *key, unsigned depth)
{
    const yaml_node_t *merged = NULL, *found = NULL, *next;
    if (!map || map->type != YAML_MAPPING_NODE || depth > MERGE_DEPTH_MAX)
        return NULL;
    for (const yaml_node_pair_t *pair = map->data.mapping.pairs.start;
         pair < map->data.mapping.pairs.top && ++stack->visits <= VISITS_MAX; pair++) {
        const char *name = scalar(yaml_document_get_node(&stack->document, pair->key));
        if (strcmp(name, key) == 0)
            return yaml_document_get_node(&stack->document, pair->value);
        if (strcmp(name, "<<") == 0)
            merged = yaml_document_get_node(&stack->document, pair->value);
    }
    for (long i = 0; !found && (next = item(stack, merged, i)); i++)
        found = find(stack, next, key, depth + 1);
    return found ?: find(stack, merged, key, depth + 1);
}

static const yaml_node_t *member(struct stack *stack, const yaml_node_t *map, const char *key)
{
    return find(stack, map, key, 0);
}

/* The swarm has one manager, so its role names one guest; a label may not. A variable is left to the guest's check. */
static bool pins(const char *constraint)
{
    static const char *const starts[] = {"node.hostname==", "node.id==", "node.role==manager"};
    rf_autofree char *text = rf_replace(constraint, " ", "");
    for (size_t i = 0; i < RF_COUNT(starts); i++)
        if (strncasecmp(text, starts[i], strlen(starts[i])) == 0)
            return true;
    return *text == '$';
}

static bool is_pinned(struct stack *stack, const yaml_node_t *service)
{
    const yaml_node_t *deploy = member(stack, service, "deploy"), *constraint;
    const yaml_node_t *constraints = member(stack, member(stack, deploy, "placement"), "constraints");
    for (long i = 0; (constraint = item(stack, constraints, i)); i++)
        if (pins(scalar(constraint)))
            return true;
    return strcmp(scalar(member(stack, deploy, "mode")), "global") == 0 && !item(stack, constraints, 0);
}

static bool is_on_disk(struct stack *stack, const yaml_node_t *options)
{
    static const char *const others[] = {"nfs", "nfs4", "cifs", "smb3", "ceph", "tmpfs"};
    const char *type = scalar(member(stack, options, "type"));
    for (size_t i = 0; i < RF_COUNT(others); i++)
        if (strcmp(type, others[i]) == 0)
            return strstr(scalar(member(stack, options, "o")), "bind");
    return *type != '$';
}

/* The name of a mounted volume that is stored in the guest; otherwise NULL. The short syntax is SOURCE:TARGET. */
static char *local_volume(struct stack *stack, const yaml_node_t *mount)
{
    const char *text = scalar(mount), *colon = strchr(text, ':');
    rf_autofree char *name =
        colon ? rf_format("%.*s", (int)(colon - text), text) : rf_strdup(scalar(member(stack, mount, "source")));
    const yaml_node_t *volumes = member(stack, yaml_document_get_root_node(&stack->document), "volumes");
    const yaml_node_t *volume = member(stack, volumes, name);
    const char *driver = scalar(member(stack, volume, "driver"));
    const bool remote =
        (*driver && strcmp(driver, "local") != 0) || !is_on_disk(stack, member(stack, volume, "driver_opts"));
    return volume && !remote ? RF_STEAL(name) : NULL;
}

static bool is_anonymous(struct stack *stack, const yaml_node_t *mount)
{
    if (mount->type == YAML_SCALAR_NODE)
        return *scalar(mount) == '/' && !strchr(scalar(mount), ':');
    return strcmp(scalar(member(stack, mount, "type")), "volume") == 0 && !member(stack, mount, "source");
}

static json_t *service_mistake(struct stack *stack, const char *name, const yaml_node_t *service)
{
    const yaml_node_t *mounts = member(stack, service, "volumes"), *mount;
    const bool pinned = is_pinned(stack, service);
    if (member(stack, service, "build"))
        return json_sprintf("service %s has `build`, which Swarm ignores; push the image to a registry", name);
    for (long i = 0; (mount = item(stack, mounts, i)); i++) {
        rf_autofree char *volume = pinned ? NULL : local_volume(stack, mount);
        if (is_anonymous(stack, mount))
            return json_sprintf("service %s would lose an unnamed volume at each update; name it, or use `type: tmpfs`",
                                name);
        if (volume)
            return json_sprintf("service %s would find the volume %s empty on another guest; add `deploy: {placement: "
                                "{constraints: [node.hostname == GUEST]}}`",
                                name, volume);
    }
    return NULL;
}

static void add_mistakes(struct stack *stack, json_t *mistakes)
{
    const yaml_node_t *services = member(stack, yaml_document_get_root_node(&stack->document), "services");
    if (!services || services->type != YAML_MAPPING_NODE)
        return;
    for (const yaml_node_pair_t *pair = services->data.mapping.pairs.start;
         pair < services->data.mapping.pairs.top && json_array_size(mistakes) < MISTAKES_MAX; pair++) {
        const char *name = scalar(yaml_document_get_node(&stack->document, pair->key));
        json_t *mistake = service_mistake(stack, name, yaml_document_get_node(&stack->document, pair->value));
        if (mistake)
            json_array_append_new(mistakes, mistake);
    }
}

json_t *rf_stack_mistakes(const char *text)
{
    struct stack stack = {0};
    json_t *mistakes = json_array();
    yaml_parser_t parser;
    if (!yaml_parser_initialize(&parser))
        abort(); /* out of memory, as in rf_alloc */
    yaml_parser_set_input_string(&parser, (const unsigned char *)text, strlen(text));
    if (yaml_parser_load(&parser, &stack.document)) {
        add_mistakes(&stack, mistakes);
        yaml_document_delete(&stack.document);
    }
    yaml_parser_delete(&parser);
    return mistakes;
}
