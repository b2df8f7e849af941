/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Every node of the document is visited once, wherever it stands. That covers anchors without expanding them. */
#include "postinstall/catalog/compose_review.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/catalog/compose_mount.h"
#include "postinstall/catalog/compose_variables.h"

#include <string.h>
#include <yaml.h>

enum { MESSAGES_MAX = 50, MOUNTS_MAX = 1000, TEXT_MAX = 4096 };

struct review {
    yaml_document_t document;
    const json_t *settings;
    const char *address;
    const char *directory; /* of this compose file in the project: "" or with a final slash */
    json_t *messages;      /* a set */
    json_t *included;      /* the set of supplied compose files that `include` names */
    json_t *unsupplied;    /* mounts by their path with a final slash: whether a container may write there */
    struct rf_compose_variables *variables;
    bool *visited;
    bool published, loopback;
};

static void report(struct review *review, const char *format, ...) RF_PRINTF(2, 3);
static void report(struct review *review, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    rf_autofree char *text = rf_format_list(format, arguments);
    va_end(arguments);
    if (json_object_size(review->messages) < MESSAGES_MAX)
        json_object_set(review->messages, text, json_true());
}

static const char *plain_path(const char *path)
{
    return strncmp(path, "./", 2) == 0 ? path + 2 : path;
}

/* A path of this compose file, relative to the project. */
static char *in_project(const struct review *review, const char *path)
{
    rf_autofree char *directory = rf_strdup(review->directory);
    for (path = plain_path(path); *directory && strncmp(path, "../", 3) == 0; path += 3) {
        directory[strlen(directory) - 1] = '\0';
        char *slash = strrchr(directory, '/');
        *(slash ? slash + 1 : directory) = '\0';
    }
    return rf_format("%s%s", directory, path);
}

static const char *supplied(const struct review *review, const char *path)
{
    const json_t *files = json_object_get(review->settings, "files");
    for (size_t i = 0; i < json_array_size(files); i++)
        if (strcmp(plain_path(rf_json_string(json_array_get(files, i), "path")), plain_path(path)) == 0)
            return rf_json_string(json_array_get(files, i), "text");
    return NULL;
}

/* The start of the interpolated text. */
static char *expand(struct review *review, const char *text)
{
    rf_autofree char *template = rf_compose_template(review->variables, text);
    rf_autofree char *value = rf_compose_assumed(review->variables, template);
    rf_autojson json_t *unset = json_object();
    const char *name;
    json_t *ignored;
    rf_compose_unset(review->variables, template, unset);
    json_object_foreach(unset, name, ignored)
    {
        report(review, "%s has no value; add it to `variables` or `passwords`", name);
    }
    return rf_format("%.*s", TEXT_MAX, value);
}

static const char *scalar(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value : "";
}

/* The interpolated value of a mapping's key, or "". */
static char *member(struct review *review, const yaml_node_t *map, const char *key)
{
    if (map->type != YAML_MAPPING_NODE)
        return rf_strdup("");
    for (const yaml_node_pair_t *pair = map->data.mapping.pairs.start; pair < map->data.mapping.pairs.top; pair++)
        if (strcmp(scalar(yaml_document_get_node(&review->document, pair->key)), key) == 0) {
            const char *text = scalar(yaml_document_get_node(&review->document, pair->value));
            return strnlen(text, TEXT_MAX) < TEXT_MAX ? expand(review, text) : rf_strdup(RF_COMPOSE_UNKNOWN);
        }
    return rf_strdup("");
}

/* An entry in the short syntax, or `key` of one in the long syntax. */
static char *entry_text(struct review *review, const yaml_node_t *node, const char *key)
{
    return node->type == YAML_SCALAR_NODE ? expand(review, scalar(node)) : member(review, node, key);
}

static void require_file(struct review *review, const char *path)
{
    rf_autofree char *name = in_project(review, path);
    if (*path && *path != '/' && !strstr(path, RF_COMPOSE_UNKNOWN) && !supplied(review, name))
        report(review, "the file %.200s is missing; add it to `files`", name);
}

static void review_file(struct review *review, const yaml_node_t *node)
{
    rf_autofree char *path = entry_text(review, node, "path"), *required = member(review, node, "required");
    if (strcmp(required, "false") != 0)
        require_file(review, path);
}

static void review_build(struct review *review, const yaml_node_t *node)
{
    rf_autofree char *context = entry_text(review, node, "context"), *file = member(review, node, "dockerfile");
    rf_autofree char *inlined = member(review, node, "dockerfile_inline");
    rf_autofree char *joined = rf_format("%s/%s", *context ? context : ".", *file ? plain_path(file) : "Dockerfile");
    rf_autofree char *path = rf_replace(joined, "//", "/");
    if (!*inlined && !strchr(context, ':'))
        require_file(review, path);
}

/* `name` is relative to the project and has no final slash. */
static bool supplies(const struct review *review, const char *name)
{
    const json_t *files = json_object_get(review->settings, "files");
    rf_autofree char *directory = rf_format("%s/", name);
    for (size_t i = 0; i < json_array_size(files); i++) {
        rf_autofree char *path = rf_format("%s/", plain_path(rf_json_string(json_array_get(files, i), "path")));
        if (rf_starts_with(path, directory))
            return true;
    }
    return false;
}

static void review_mount(struct review *review, const char *source, const char *target, bool read_only)
{
    if (*source == '/' || *source == '~' || !source[strspn(source, "./")] || strstr(source, RF_COMPOSE_UNKNOWN))
        return;
    rf_autofree char *path = in_project(review, source);
    rf_autofree char *joined = rf_format("%s/", path), *name = rf_replace(joined, "//", "/");
    name[strlen(name) - 1] = '\0';
    if (supplies(review, name))
        return;
    const enum rf_compose_mount kind = rf_compose_mount_kind(source, target, read_only);
    if (kind == RF_COMPOSE_FILE)
        require_file(review, source);
    else if (kind == RF_COMPOSE_CONFIGURATION)
        report(
            review,
            "%.200s looks like configuration, but is missing; add its files to `files`, or use a named volume if the "
            "container fills it",
            name);
    rf_autofree char *key = rf_format("%s/", name);
    const bool has_room = json_object_size(review->unsupplied) < MOUNTS_MAX; /* they are compared in pairs */
    if (kind == RF_COMPOSE_DATA && has_room && !rf_json_true(review->unsupplied, key))
        json_object_set_new(review->unsupplied, key, json_boolean(!read_only));
}

static bool has_writer(json_t *mounts, const char *path)
{
    const char *other;
    json_t *writable;
    json_object_foreach(mounts, other, writable)
    {
        if (json_is_true(writable) && strncmp(path, other, strnlen(path, strlen(other))) == 0)
            return true;
    }
    return false;
}

static void review_read_only_mounts(struct review *review)
{
    const char *path;
    json_t *ignored;
    json_object_foreach(review->unsupplied, path, ignored)
    {
        if (!has_writer(review->unsupplied, path))
            report(review,
                   "%.*s is read-only and missing; add it to `files`, or use an absolute path if you fill it yourself",
                   (int)strnlen(path + 1, 200), path);
    }
}

/* The short syntax is SOURCE:TARGET[:OPTIONS]. */
static void review_volume(struct review *review, const yaml_node_t *node)
{
    rf_autofree char *text = entry_text(review, node, "source"), *target = member(review, node, "target");
    rf_autofree char *type = member(review, node, "type"), *read_only = member(review, node, "read_only");
    char *rest = text;
    const char *source = strsep(&rest, ":"), *short_target = strsep(&rest, ":");
    rf_autofree char *options = rf_format(",%s,", rest ?: "");
    if (*source == '.' || strcmp(type, "bind") == 0)
        review_mount(review, source, short_target ?: target, strstr(options, ",ro,") || strcmp(read_only, "true") == 0);
}

/* The short syntax is [[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]. */
static void review_port(struct review *review, const yaml_node_t *node)
{
    rf_autofree char *host = member(review, node, "host_ip"), *given = entry_text(review, node, "published");
    rf_autofree char *protocol = member(review, node, "protocol");
    rf_autofree char *text =
        node->type == YAML_SCALAR_NODE ? rf_strdup(given) : rf_format("%s:%s:/%s", host, given, protocol);
    char *target = strrchr(text, ':'), *end;
    if (strstr(text, RF_COMPOSE_UNKNOWN))
        review->published = true;
    if (!target || strstr(target, "/udp"))
        return;
    *target = '\0';
    char *colon = strrchr(text, ':');
    const long first = strtol(colon ? colon + 1 : text, &end, 10),
               last = *end == '-' ? strtol(end + 1, NULL, 10) : first;
    const json_int_t port = rf_json_integer(review->settings, "port", 0);
    if (port < first || port > last)
        return;
    *(colon ?: text) = '\0';
    review->published |= !*text || strcmp(text, "0.0.0.0") == 0 || strcmp(text, review->address) == 0;
    review->loopback |= strcmp(text, "127.0.0.1") == 0;
}

static void review_network_mode(struct review *review, const yaml_node_t *node)
{
    review->published |= strcmp(scalar(node), "host") == 0;
}

/* The long syntax can move the other file's directory and variables, so that file is assumed to be right. */
static void review_include(struct review *review, const yaml_node_t *node)
{
    rf_autofree char *path = entry_text(review, node, "path"), *name = in_project(review, path);
    if (node->type == YAML_SCALAR_NODE && supplied(review, name))
        json_object_set(review->included, name, json_true());
    else
        review->published = true;
    review_file(review, node);
}

typedef void reviewer(struct review *review, const yaml_node_t *node);

/* NULL for a node that an alias has led to before. */
static const yaml_node_t *visit(struct review *review, int index)
{
    const bool known = review->visited[index];
    review->visited[index] = true;
    return known ? NULL : yaml_document_get_node(&review->document, index);
}

static void review_entries(struct review *review, const yaml_node_t *node, reviewer *check)
{
    if (node && node->type != YAML_SEQUENCE_NODE)
        check(review, node);
    if (!node || node->type != YAML_SEQUENCE_NODE)
        return;
    for (const yaml_node_item_t *item = node->data.sequence.items.start; item < node->data.sequence.items.top; item++) {
        const yaml_node_t *entry = visit(review, *item);
        if (entry)
            check(review, entry);
    }
}

static void review_node(struct review *review, const yaml_node_t *node)
{
    static const struct {
        const char *key;
        reviewer *check;
    } keys[] = {{"env_file", review_file},
                {"file", review_file},
                {"include", review_include},
                {"build", review_build},
                {"volumes", review_volume},
                {"ports", review_port},
                {"network_mode", review_network_mode}};
    free(expand(review, scalar(node)));
    if (node->type != YAML_MAPPING_NODE)
        return;
    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start; pair < node->data.mapping.pairs.top; pair++)
        for (size_t i = 0; i < RF_COUNT(keys); i++)
            if (strcmp(scalar(yaml_document_get_node(&review->document, pair->key)), keys[i].key) == 0)
                review_entries(review, visit(review, pair->value), keys[i].check);
}

static void review_document(struct review *review)
{
    const yaml_document_t *document = &review->document;
    rf_autofree bool *visited = rf_alloc((size_t)(document->nodes.top - document->nodes.start) + 1);
    rf_autofree char *own = in_project(review, ".env");
    rf_autofree char *dotenv = rf_format("%s\n%s", supplied(review, own) ?: "", supplied(review, ".env") ?: "");
    rf_autovariables struct rf_compose_variables *variables = rf_compose_variables_new(review->settings, dotenv);
    review->visited = visited;
    review->variables = variables;
    for (const yaml_node_t *node = document->nodes.start; node < document->nodes.top; node++)
        review_node(review, node);
    review->visited = NULL;
    review->variables = NULL;
}

static void review_text(struct review *review, const char *path, const char *text)
{
    const char *slash = strrchr(path, '/');
    rf_autofree char *directory = rf_format("%.*s", slash ? (int)(slash - path + 1) : 0, path);
    yaml_parser_t parser;
    if (!yaml_parser_initialize(&parser))
        abort(); /* out of memory, as in rf_alloc */
    yaml_parser_set_input_string(&parser, (const unsigned char *)text, strlen(text));
    review->directory = directory;
    if (yaml_parser_load(&parser, &review->document)) {
        review_document(review);
        yaml_document_delete(&review->document);
    } else {
        review->published = true;
        if (*path) /* the setting's own check reports the main file */
            report(review, "the included file %.200s is not valid YAML; correct it in `files`", path);
    }
    review->directory = NULL;
    yaml_parser_delete(&parser);
}

json_t *rf_compose_review(const json_t *settings, const char *address)
{
    rf_autojson json_t *messages = json_object(), *included = json_object(), *unsupplied = json_object();
    struct review review = {
        .settings = settings, .address = address, .messages = messages, .included = included, .unsupplied = unsupplied};
    json_t *list = json_array(), *ignored;
    const char *key;
    review_text(&review, "", rf_json_string(settings, "compose") ?: "");
    json_object_foreach(included, key, ignored) /* also visits the files that these add */
    {
        review_text(&review, key, supplied(&review, key));
    }
    review_read_only_mounts(&review);
    if (!review.published && json_object_get(settings, "host"))
        report(&review, "port %lld is %s; correct `ports` or `port`", rf_json_integer(settings, "port", 0),
               review.loopback ? "published only on 127.0.0.1, which the node cannot reach" : "not published");
    json_object_foreach(messages, key, ignored)
    {
        json_array_append_new(list, json_string(key));
    }
    return list;
}
