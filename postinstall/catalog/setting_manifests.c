/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The type of setting for Kubernetes manifests. Only the cluster knows the kinds' fields, so this checks what identifies
 * an object, and that the published node port exists. No message quotes a value, which may be a secret. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/catalog/setting.h"

#include <stdarg.h>
#include <string.h>
#include <yaml.h>

enum { MANIFESTS_MAX = 256 << 10, DEPTH_MAX = 64, PROBLEMS_MAX = 20 };

struct review {
    const struct rf_setting_check *check;
    yaml_document_t document;
    json_t *lines;   /* of the objects so far, by their identity */
    json_int_t port; /* the published node port; 0 without `host` */
    bool published;  /* a Service has that port */
    size_t problems;
    json_t *warnings; /* if set, they are collected instead of the problems */
};

__attribute__((format(printf, 3, 4))) static void say(struct review *review, size_t line, const char *format, ...)
{
    char text[256];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    rf_autofree char *message = rf_format("line %zu of the manifests: %s", line + 1, text);
    if (review->warnings && json_array_size(review->warnings) < PROBLEMS_MAX)
        json_array_append_new(review->warnings, json_string(message));
    else if (!review->warnings && review->problems++ < PROBLEMS_MAX)
        review->check->problem(review->check->data, "", message);
}

static const char *scalar(const yaml_node_t *node)
{
    return node && node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value : "";
}

static const yaml_node_t *member(struct review *review, const yaml_node_t *map, const char *key)
{
    if (!map || map->type != YAML_MAPPING_NODE)
        return NULL;
    for (const yaml_node_pair_t *pair = map->data.mapping.pairs.start; pair < map->data.mapping.pairs.top; pair++)
        if (strcmp(scalar(yaml_document_get_node(&review->document, pair->key)), key) == 0)
            return yaml_document_get_node(&review->document, pair->value);
    return NULL;
}

static bool has_node_port(struct review *review, const yaml_node_t *spec)
{
    const char *type = scalar(member(review, spec, "type"));
    const yaml_node_t *ports = member(review, spec, "ports");
    rf_autofree char *wanted = rf_format("%lld", (long long)review->port);
    if ((strcmp(type, "NodePort") != 0 && strcmp(type, "LoadBalancer") != 0) || !ports ||
        ports->type != YAML_SEQUENCE_NODE)
        return false;
    for (const yaml_node_item_t *item = ports->data.sequence.items.start; item < ports->data.sequence.items.top;
         item++) {
        const yaml_node_t *port = yaml_document_get_node(&review->document, *item);
        const char *protocol = scalar(member(review, port, "protocol"));
        if (strcmp(scalar(member(review, port, "nodePort")), wanted) == 0 && (!*protocol || !strcmp(protocol, "TCP")))
            return true;
    }
    return false;
}

static void check_unique(struct review *review, const yaml_node_t *root, const char *version, const char *kind)
{
    const yaml_node_t *metadata = member(review, root, "metadata");
    const char *namespace = scalar(member(review, metadata, "namespace")), *slash = strrchr(version, '/');
    rf_autofree char *identity =
        rf_format("%.*s/%s/%s/%s", slash ? (int)(slash - version) : 0, version, kind,
                  *namespace ? namespace : "default", scalar(member(review, metadata, "name")));
    const json_t *earlier = json_object_get(review->lines, identity);
    if (earlier)
        say(review, root->start_mark.line, "this object has the kind, namespace and name of that in line %lld",
            (long long)json_integer_value(earlier) + 1);
    else
        json_object_set_new(review->lines, identity, json_integer((json_int_t)root->start_mark.line));
}

/* Without a `---` between two objects, the keys of the second would silently replace those of the first. */
static void check_separated(struct review *review, const yaml_node_t *root)
{
    const yaml_node_t *first = member(review, root, "kind");
    for (const yaml_node_pair_t *pair = root->data.mapping.pairs.start; pair < root->data.mapping.pairs.top; pair++) {
        const yaml_node_t *key = yaml_document_get_node(&review->document, pair->key);
        if (strcmp(scalar(key), "kind") == 0 && yaml_document_get_node(&review->document, pair->value) != first)
            say(review, key->start_mark.line, "`kind` is given twice; separate the objects with a line `---`");
    }
}

static void check_object(struct review *review, const yaml_node_t *root)
{
    const char *version = scalar(member(review, root, "apiVersion")), *kind = scalar(member(review, root, "kind"));
    const size_t line = root->start_mark.line;
    if (root->type == YAML_SCALAR_NODE && !*scalar(root)) /* an empty document */
        return;
    if (!*version || !*kind) {
        say(review, line, "a Kubernetes object needs `apiVersion` and `kind`");
    } else if (strcmp(kind, "List") == 0) {
        say(review, line, "a List is not supported; write its items as documents, separated by `---`");
    } else if (!*scalar(member(review, member(review, root, "metadata"), "name"))) {
        say(review, line, "this object needs `metadata.name`");
    } else {
        check_separated(review, root);
        check_unique(review, root, version, kind);
        review->published |=
            !strcmp(version, "v1") && !strcmp(kind, "Service") && has_node_port(review, member(review, root, "spec"));
    }
}

static bool has_fixed_tag(const char *image)
{
    const char *tag = strchr(strrchr(image, '/') ?: image, ':');
    return strchr(image, '@') || (tag && strcmp(tag, ":latest") != 0);
}

/* These keys have one meaning at whatever depth a kind nests its pod or claim template. */
static void warn_templates(struct review *review, const char *kind)
{
    for (const yaml_node_t *node = review->document.nodes.start; node < review->document.nodes.top; node++) {
        const yaml_node_t *image = member(review, node, "image"), *class = member(review, node, "storageClassName");
        if (*scalar(image) && member(review, node, "name") && !has_fixed_tag(scalar(image)))
            say(review, image->start_mark.line,
                "this image is pulled at every start, which fails in the restore test; give it a fixed tag");
        if (*scalar(class) && strcmp(scalar(class), "standard") != 0 && strcmp(kind, "PersistentVolume") != 0)
            say(review, class->start_mark.line,
                "only the storage class `standard` creates volumes; remove `storageClassName`, or supply the volume");
    }
}

static void warn_object(struct review *review, const yaml_node_t *root)
{
    const char *kind = scalar(member(review, root, "kind"));
    const char *name = scalar(member(review, member(review, root, "metadata"), "name"));
    const struct {
        bool applies;
        const char *text;
    } rows[] = {
        {!strcmp(kind, "Ingress"), "the recipe has no Ingress controller; publish a NodePort Service with `host`"},
        {!strcmp(kind, "NetworkPolicy"), "NetworkPolicies are not enforced"},
        {!strcmp(kind, "Service") &&
             !strcmp(scalar(member(review, member(review, root, "spec"), "type")), "LoadBalancer"),
         "the recipe has no load balancer; use `type: NodePort` with `host`, `open` or `public`"},
        {!strcmp(kind, "Secret") && (member(review, root, "data") || member(review, root, "stringData")),
         "every account in the guest can read this Secret; use `passwords`, or create it with kubectl"},
        {!rf_starts_with(scalar(member(review, root, "apiVersion")), "rbac.") &&
             name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.")],
         "Kubernetes accepts only lower-case letters, digits, `-` and `.` in this object's name"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (rows[i].applies)
            say(review, root->start_mark.line, "%s", rows[i].text);
    warn_templates(review, kind);
}

static void open_parser(yaml_parser_t *parser, const char *text)
{
    if (!yaml_parser_initialize(parser))
        abort(); /* out of memory, as in rf_alloc */
    yaml_parser_set_input_string(parser, (const unsigned char *)text, strlen(text));
}

/* kubectl splits the text at lines that have nothing but `---` and a comment. */
static void check_separators(struct review *review, const char *text)
{
    rf_autofree char *copy = rf_strdup(text);
    size_t number = 0;
    for (char *rest = copy, *line; (line = strsep(&rest, "\n")); number++)
        if (rf_starts_with(line, "---") && !strchr("#", line[3 + strspn(line + 3, " \t\r")]))
            say(review, number, "`---` must be alone on its line");
}

/* libyaml's time grows with the square of the depth. Syntax errors are left to the load. */
static void check_depth(struct review *review, const char *text)
{
    yaml_parser_t parser;
    yaml_event_t event;
    int depth = 0;
    open_parser(&parser, text);
    for (bool more = true; more && yaml_parser_parse(&parser, &event); yaml_event_delete(&event)) {
        depth += event.type == YAML_MAPPING_START_EVENT || event.type == YAML_SEQUENCE_START_EVENT;
        depth -= event.type == YAML_MAPPING_END_EVENT || event.type == YAML_SEQUENCE_END_EVENT;
        more = depth <= DEPTH_MAX && event.type != YAML_STREAM_END_EVENT;
        if (depth > DEPTH_MAX)
            say(review, event.start_mark.line, "lists and mappings are nested more than %d levels deep", DEPTH_MAX);
    }
    yaml_parser_delete(&parser);
}

static void visit_objects(struct review *review, const char *text, void (*visit)(struct review *, const yaml_node_t *))
{
    yaml_parser_t parser;
    open_parser(&parser, text);
    for (bool more = true; more && yaml_parser_load(&parser, &review->document);) {
        const yaml_node_t *root = yaml_document_get_root_node(&review->document);
        if ((more = root != NULL))
            visit(review, root);
        yaml_document_delete(&review->document);
    }
    if (parser.error)
        say(review, parser.problem_mark.line, "invalid YAML: %s", parser.problem ?: "unknown error");
    yaml_parser_delete(&parser);
}

static void check_manifests(const struct rf_setting_check *check, const json_t *value)
{
    const char *text = json_string_value(value);
    if (!text || json_string_length(value) > MANIFESTS_MAX) {
        check->problem(check->data, "",
                       text ? "is larger than 256 KiB; install large applications with kubectl or Helm"
                            : "is not a text; write `manifests: |` and indent the YAML documents below it");
        return;
    }
    rf_autojson json_t *lines = json_object();
    const bool has_host = json_object_get(check->settings, "host") != NULL;
    struct review review = {
        .check = check, .lines = lines, .port = has_host ? rf_json_integer(check->settings, "port", 0) : 0};
    check_separators(&review, text);
    check_depth(&review, text);
    if (!review.problems)
        visit_objects(&review, text, check_object);
    if (review.problems || !review.port || review.published)
        return;
    rf_autofree char *message =
        rf_format("`host` publishes the node port %lld, but no Service has `type: NodePort` and `nodePort: %lld`; add "
                  "one, or change `port`",
                  (long long)review.port, (long long)review.port);
    check->problem(check->data, "", message);
}

json_t *rf_manifests_warnings(const char *text)
{
    struct review review = {.warnings = json_array()};
    visit_objects(&review, text, warn_object);
    return review.warnings;
}

static json_t *read_verbatim(const struct rf_recipe_setting *setting, const json_t *value)
{
    (void)setting;
    return json_deep_copy(value);
}

const struct rf_setting_type rf_setting_manifests = {
    .name = "manifests",
    .check = check_manifests,
    .read = read_verbatim,
    .spellings = "^",
};
