/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Translates Compose's service keys, and refuses values that Docker would reject only during the deployment. */
#include "postinstall/catalog/compose_stack_parts.h"

#include <ctype.h>
#include <string.h>

#define REGISTRY "(([a-zA-Z0-9][a-zA-Z0-9.-]*|\\[[0-9a-fA-F:]+])(:[0-9]+)?/)?"
#define COMPONENT "[a-z0-9]+(([._]|__|-+)[a-z0-9]+)*"
#define IMAGE                                                                                                          \
    "^" REGISTRY COMPONENT "(/" COMPONENT ")*(:[a-zA-Z0-9_][a-zA-Z0-9_.-]*)?(@sha[0-9]+:[0-9a-f]{64}[0-9a-f]*)?$"

#define TEMPLATE_FIELD "\\.(Service|Node|Task)(\\.(ID|Labels|Hostname|Platform|Slot)|[^.])|\\.(Service|Task)\\.Name"
#define TEMPLATE_WORD                                                                                                  \
    "if|else|end|define|template|and|or|not|eq|ne|lt|le|gt|ge|index|slice|len|join|print|html|js|urlquery"
#define TEMPLATE_ACTION "^([\"`$(/0-9]|\\.[ }]|" TEMPLATE_FIELD "|" TEMPLATE_WORD ")"
#define LOG_DRIVERS "awslogs fluentd gcplogs gelf journald json-file local none splunk syslog"

enum { NAME_MAX_LENGTH = 59, MEMORY_MIN = 4 << 20 }; /* Swarm allows 63 characters, including "app_" */

static void move_key(json_t *service, const char *key, const char *path)
{
    if (json_object_get(service, key) && !rf_stack_get(service, path))
        rf_stack_set(service, path, json_incref(json_object_get(service, key)));
    json_object_del(service, key);
}

/* A service that another one waits for is meant to end, and Swarm would start it again and again. */
static void translate_dependencies(struct rf_stack *stack, const char *name, json_t *service)
{
    const char *other;
    json_t *dependency;
    json_object_foreach(json_object_get(service, "depends_on"), other, dependency)
    {
        json_t *awaited = json_object_get(json_object_get(stack->file, "services"), other);
        if (awaited && rf_same(rf_stack_field(stack, dependency, "condition"), "service_completed_successfully") &&
            !rf_stack_get(awaited, "deploy.mode") && !rf_stack_get(awaited, "deploy.restart_policy"))
            rf_stack_set(awaited, "deploy.mode", json_string("replicated-job"));
        rf_stack_report(stack->warnings,
                        "Swarm ignores services.%s.depends_on and starts all services at once; make sure that %s "
                        "retries or exits until its dependencies are ready",
                        name, name);
    }
    json_object_del(service, "depends_on");
}

/* Gives `networks` its long syntax. Returns false if it has a variable, which Docker does not substitute in a key. */
static bool name_networks(json_t *service)
{
    json_t *networks = json_object_get(service, "networks"), *entry;
    rf_autojson json_t *named = json_is_object(networks) ? json_incref(networks) : json_object();
    size_t i;
    json_array_foreach(networks, i, entry)
    {
        if (strchr(json_string_value(entry) ?: "$", '$'))
            return false;
        json_object_set_new(named, json_string_value(entry), json_object());
    }
    if (!json_object_size(named))
        json_object_set_new(named, "default", json_object());
    json_object_set(service, "networks", named);
    return true;
}

/* Swarm names the containers itself, but other services may connect to this name. */
static void translate_container_name(struct rf_stack *stack, const char *name, json_t *service)
{
    rf_autojson json_t *alias = json_incref(json_object_get(service, "container_name"));
    const char *container = rf_stack_text(stack, alias), *key;
    json_t *attachment;
    json_object_del(service, "container_name");
    if (!*container || rf_same(container, name))
        return;
    if (json_object_get(json_object_get(stack->file, "services"), container) || !name_networks(service)) {
        rf_stack_report(stack->warnings, "Swarm ignores services.%s.container_name; connect to the service as %s", name,
                        name);
        return;
    }
    json_object_foreach(json_object_get(service, "networks"), key, attachment)
    {
        rf_autofree char *network =
            rf_stack_name(stack, key, json_object_get(json_object_get(stack->file, "networks"), key));
        if (!rf_stack_among(network, "bridge host none") && /* these have no aliases */
            !rf_json_contains(json_object_get(attachment, "aliases"), json_string_value(alias)))
            rf_stack_append(attachment, "aliases", json_incref(alias));
    }
}

/* Not translated: with `condition: none`, a server would stay stopped after its guest restarts. */
static void check_restart(struct rf_stack *stack, const char *name, const json_t *service)
{
    if (rf_same(rf_stack_field(stack, service, "restart"), "no") &&
        !rf_stack_get(service, "deploy.restart_policy.condition") &&
        !strstr(rf_stack_field(stack, service, "deploy.mode"), "-job"))
        rf_stack_report(stack->warnings,
                        "Swarm ignores `restart: no`, and starts service %s again whenever it ends; to run it once, "
                        "add `deploy: {restart_policy: {condition: none}}`, otherwise remove `restart`",
                        name);
}

/* Docker passes on the profile's variables that `environment` names without a value. This adds those of .env. */
static json_t *from_dotenv(struct rf_stack *stack, const char *variable, bool with_name)
{
    if (!json_object_get(stack->variables->dotenv, variable))
        return NULL;
    rf_autofree char *text = rf_format("%s%s${%s-}", with_name ? variable : "", with_name ? "=" : "", variable);
    rf_autofree char *template = rf_compose_template(stack->variables, text);
    return json_string(template);
}

/* Swarm reads `{{` in a value as a Go template. This checks how each action begins. */
static void check_template(struct rf_stack *stack, const char *name, const char *key, const json_t *value)
{
    const char *text = rf_stack_text(stack, value);
    if (strstr(text, "with ") || strstr(text, "range ")) /* these change the meaning of a field */
        return;
    for (const char *open, *close; (open = strstr(text, "{{")); text = close + 2) {
        close = strstr(open, "}}");
        rf_autofree char *action = rf_format("%.40s", open + 2 + strspn(open + 2, "- \t\n"));
        if (!close || !rf_stack_matches(action, TEMPLATE_ACTION)) {
            rf_stack_report(stack->errors,
                            "Swarm reads {{ in services.%s.%s as an invalid template; write {{\"{{\"}} instead", name,
                            key);
            return;
        }
    }
}

static void translate_environment(struct rf_stack *stack, const char *name, json_t *environment)
{
    const char *variable;
    json_t *value, *filled;
    size_t i;
    json_array_foreach(environment, i, value)
    {
        check_template(stack, name, "environment", value);
        if ((filled = from_dotenv(stack, rf_stack_text(stack, value), true)))
            json_array_set_new(environment, i, filled);
    }
    json_object_foreach(environment, variable, value)
    {
        check_template(stack, name, "environment", value);
        if (json_is_null(value) && (filled = from_dotenv(stack, variable, false)))
            json_object_set_new(environment, variable, filled);
    }
}

/* Docker splits a command like a shell, in which a word may begin a comment. */
static bool has_open_quote(const char *command)
{
    char quote = 0;
    for (const char *at = command; *at; at++) {
        if (!quote && *at == '#' && (at == command || isspace((unsigned char)at[-1])))
            at = strchrnul(at, '\n') - 1;
        else if (*at == '\\' && quote != '\'') {
            if (!*++at)
                return true;
        } else if (*at == quote)
            quote = 0;
        else if (!quote && (*at == '"' || *at == '\''))
            quote = *at;
    }
    return quote;
}

static void check_values(struct rf_stack *stack, const char *name, const json_t *service)
{
    static const char *const commands[] = {"command", "entrypoint"};
    static const char *const sizes[] = {"deploy.resources.limits.memory", "deploy.resources.reservations.memory"};
    const char *key;
    json_t *limit;
    for (size_t i = 0; i < RF_COUNT(commands); i++)
        if (has_open_quote(rf_stack_field(stack, service, commands[i])))
            rf_stack_report(stack->errors, "services.%s.%s has an unclosed quote; close it", name, commands[i]);
    for (size_t i = 0; i < RF_COUNT(sizes); i++) {
        const double bytes = rf_stack_bytes(rf_stack_field(stack, service, sizes[i]));
        if (bytes > 0 && bytes < MEMORY_MIN)
            rf_stack_report(stack->errors, "services.%s.%s is below Swarm's minimum of 4M; raise it, or add its unit",
                            name, sizes[i]);
    }
    json_object_foreach(json_object_get(service, "ulimits"), key, limit)
    {
        if (json_is_object(limit) && json_object_size(limit) != 2)
            rf_stack_report(stack->errors, "services.%s.ulimits.%s needs both `soft` and `hard`", name, key);
    }
    if (!rf_stack_get(service, "deploy.restart_policy") &&
        !rf_stack_matches(rf_stack_field(stack, service, "restart"),
                          "^(|no|always|unless-stopped|on-failure(:[0-9]+)?)$"))
        rf_stack_report(stack->errors, "services.%s.restart must be one of no, always, unless-stopped, on-failure",
                        name);
}

static void check_service(struct rf_stack *stack, const char *name, json_t *service)
{
    const char *image = rf_stack_field(stack, service, "image");
    if (strlen(name) > NAME_MAX_LENGTH || !rf_stack_matches(name, "^[a-zA-Z0-9_-]*[a-zA-Z0-9]$"))
        rf_stack_report(stack->errors,
                        "Swarm cannot name a service %s; use up to 59 letters, digits, `_` and `-`, and end with a "
                        "letter or digit",
                        name);
    if (!*image)
        rf_stack_report(stack->errors, "service %s has no `image`, and Swarm cannot build one; push it to a registry",
                        name);
    else if (!rf_stack_matches(image, IMAGE))
        rf_stack_report(stack->errors, "services.%s.image is no valid image name; write NAME:TAG in lower case", name);
    if (rf_starts_with(rf_stack_field(stack, service, "deploy.mode"), "global") &&
        rf_stack_get(service, "deploy.replicas"))
        rf_stack_report(stack->errors, "service %s is global, so it cannot have `replicas`; remove one of them", name);
    if (rf_stack_flag(stack, service, "healthcheck.disable"))
        json_object_del(json_object_get(service, "healthcheck"), "test");
    if (strstr(rf_stack_field(stack, service, "deploy.mode"), "-job")) /* Swarm refuses it for a job */
        json_object_del(json_object_get(service, "deploy"), "update_config");
    const char *logging = rf_stack_field(stack, service, "logging.driver");
    if (*logging && !rf_stack_among(logging, LOG_DRIVERS))
        rf_stack_report(stack->warnings,
                        "service %s needs the logging plugin %s; install it in each guest, or remove `logging`", name,
                        logging);
    check_template(stack, name, "hostname", json_object_get(service, "hostname"));
    check_restart(stack, name, service);
    check_values(stack, name, service);
}

void rf_stack_services(struct rf_stack *stack)
{
    json_t *services = json_object_get(stack->file, "services"), *service;
    const char *name;
    void *next;
    json_object_foreach_safe(services, next, name, service)
    {
        if (json_array_size(json_object_get(service, "profiles"))) {
            rf_stack_report(stack->warnings, "service %s has `profiles`, so it is not deployed; remove them to run it",
                            name);
            json_object_del(services, name);
            continue;
        }
        json_object_del(service, "profiles");
        move_key(service, "mem_limit", "deploy.resources.limits.memory");
        move_key(service, "mem_reservation", "deploy.resources.reservations.memory");
        move_key(service, "cpus", "deploy.resources.limits.cpus");
        move_key(service, "pids_limit", "deploy.resources.limits.pids");
        move_key(service, "scale", "deploy.replicas");
        translate_dependencies(stack, name, service);
        translate_environment(stack, name, json_object_get(service, "environment"));
        translate_container_name(stack, name, service);
    }
    json_object_foreach(services, name, service)
    {
        check_service(stack, name, service);
    }
}
