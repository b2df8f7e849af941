/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeps each service on the guest that has its data. Swarm would move it, and give it an empty volume. */
#include "postinstall/catalog/compose_stack_parts.h"

#include <ctype.h>
#include <string.h>

#define CONSTRAINTS "deploy.placement.constraints"
#define EVERYWHERE "every guest"

/* KEY==VALUE or KEY!=VALUE, as Swarm compares it: without spaces and in lower case. The caller frees it. */
static char *plain_constraint(struct rf_stack *stack, const json_t *constraint)
{
    char *text = rf_replace(rf_stack_text(stack, constraint), " ", "");
    for (char *at = text; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    return text;
}

/* NULL if the profile does not tell. */
static const char *attribute(const char *key, const char *guest, bool manager)
{
    return rf_same(key, "node.hostname")        ? guest
           : rf_same(key, "node.role")          ? (manager ? "manager" : "worker")
           : rf_same(key, "node.platform.os")   ? "linux"
           : rf_same(key, "node.platform.arch") ? "x86_64"
                                                : NULL;
}

static bool allows(const char *constraint, const char *guest, bool manager)
{
    const size_t length = strcspn(constraint, "=!");
    rf_autofree char *key = rf_format("%.*s", (int)length, constraint);
    const char *value = attribute(key, guest, manager);
    return !value || !rf_stack_known(constraint) || strlen(constraint) < length + 2 ||
           rf_same(value, constraint + length + 2) == (constraint[length] == '=');
}

json_t *rf_stack_candidates(struct rf_stack *stack, const json_t *service)
{
    json_t *guests = json_array(), *guest, *constraint;
    size_t i, k;
    json_array_foreach(stack->members, i, guest)
    {
        bool allowed = true;
        json_array_foreach(rf_stack_get(service, CONSTRAINTS), k, constraint)
        {
            rf_autofree char *text = plain_constraint(stack, constraint);
            allowed &= allows(text, json_string_value(guest), i == 0);
        }
        if (allowed)
            json_array_append(guests, guest);
    }
    return guests;
}

static bool is_global(struct rf_stack *stack, const json_t *service)
{
    return rf_starts_with(rf_stack_field(stack, service, "deploy.mode"), "global");
}

/* Where the compose file puts the service: a guest, EVERYWHERE, RF_COMPOSE_UNKNOWN, or NULL if it may move. */
static const char *stated_place(struct rf_stack *stack, const char *name, const json_t *service)
{
    rf_autojson json_t *guests = rf_stack_candidates(stack, service);
    rf_autofree char *members = rf_json_join(stack->members, ", ");
    const char *place = is_global(stack, service) ? EVERYWHERE : NULL;
    json_t *constraint;
    size_t i;
    json_array_foreach(rf_stack_get(service, CONSTRAINTS), i, constraint)
    {
        rf_autofree char *text = plain_constraint(stack, constraint);
        const bool names_guest = rf_starts_with(text, "node.hostname==") || rf_same(text, "node.role==manager");
        const bool is_label = rf_starts_with(text, "node.labels.") || rf_starts_with(text, "engine.labels.");
        if (!rf_stack_matches(text, "^(node\\.(id|ip|hostname|role|platform\\.(os|arch))|(node|engine)\\.labels\\.[a-"
                                    "z0-9_.-]+)[=!]=[]a-z0-9:_.*()?+[\\^$|/-]+$"))
            rf_stack_report(stack->errors,
                            "service %s has the invalid constraint %s; write for example node.hostname == %s", name,
                            text, json_string_value(json_array_get(stack->members, 0)));
        else if (names_guest && !json_array_size(guests))
            rf_stack_report(stack->errors,
                            "no guest meets the constraints of service %s, such as %s; this swarm has only %s", name,
                            text, members);
        else if (is_label && strstr(text, "=="))
            rf_stack_report(stack->warnings,
                            "service %s waits for a guest with %s; remove the constraint, or run `docker "
                            "node update --label-add` in the manager",
                            name, rf_stack_text(stack, constraint));
        if (rf_starts_with(text, "node.id==") || *text == *RF_COMPOSE_UNKNOWN || (names_guest && !rf_stack_known(text)))
            place = RF_COMPOSE_UNKNOWN;
        else if (names_guest)
            place = json_string_value(json_array_get(guests, 0)) ?: RF_COMPOSE_UNKNOWN;
    }
    if (!json_array_size(guests) && !rf_same(place, RF_COMPOSE_UNKNOWN))
        rf_stack_report(stack->warnings, "no guest meets the constraints of service %s; remove them, or add a worker",
                        name);
    return place;
}

/* Whether `mount` sees the data that `other` keeps in a guest. A reader of a parent such as /srv does not count, unless
 * its path is relative. */
static bool shares(const json_t *mount, const json_t *other)
{
    const char *name = rf_json_field(mount, "name"), *data = rf_json_field(other, "name");
    return rf_json_true(other, "local") && rf_stack_known(name) &&
           (rf_stack_within(name, data) ||
            ((rf_json_true(mount, "local") || rf_json_true(mount, "create")) && rf_stack_within(data, name)));
}

/* Constrains the mount's service to `guest`, or if that is NULL, to the first guest that it allows. */
static void pin(struct rf_stack *stack, json_t *places, const json_t *mount, const char *guest)
{
    const char *name = rf_json_field(mount, "service"), *data = rf_json_field(mount, "name");
    json_t *service = json_object_get(json_object_get(stack->file, "services"), name);
    rf_autojson json_t *guests = rf_stack_candidates(stack, service);
    guest = guest ?: json_string_value(json_array_get(guests, 0));
    json_object_set_new(places, name, json_string(guest ?: RF_COMPOSE_UNKNOWN));
    if (!guest || !rf_json_contains(guests, guest)) {
        rf_stack_report(stack->errors,
                        "service %s cannot run on the guest that has the data of %s; correct its constraints", name,
                        data);
        return;
    }
    if (rf_json_true(mount, "writable") && strtol(rf_stack_field(stack, service, "deploy.replicas"), NULL, 10) > 1)
        rf_stack_report(stack->errors,
                        "the replicas of service %s would find %s empty on another guest; run one replica, or "
                        "let them share it with `deploy: {placement: {constraints: [node.hostname == %s]}}`",
                        name, data, guest);
    else if (json_array_size(guests) > 1)
        rf_stack_report(stack->warnings,
                        "service %s runs only on %s, where it has the %s %s; confirm that with the constraint "
                        "node.hostname == %s",
                        name, guest, *data == '/' ? "host path" : "volume", data, guest);
    rf_stack_append(service, CONSTRAINTS, json_sprintf("node.hostname == %s", guest));
}

/* Places the services that share data with this one, which has its place. */
static void follow_data(struct rf_stack *stack, json_t *places, const char *name)
{
    const char *place = rf_json_field(places, name);
    json_t *mount, *own;
    size_t i, k;
    json_array_foreach(stack->mounts, k, own)
    {
        if (!rf_json_is(own, "service", name) || !rf_json_contains(stack->members, place))
            continue;
        json_array_foreach(stack->mounts, i, mount)
        {
            if (json_object_get(places, rf_json_field(mount, "service")) || !shares(mount, own))
                continue;
            pin(stack, places, mount, place);
            follow_data(stack, places, rf_json_field(mount, "service"));
        }
    }
}

static void check_together(struct rf_stack *stack, const json_t *places, const json_t *mount)
{
    const char *name = rf_json_field(mount, "service"), *place = rf_json_string(places, name) ?: "any guest";
    bool provided = rf_json_true(mount, "create") || *rf_json_field(mount, "name") != '/';
    bool written = false;
    json_t *other;
    size_t i;
    json_array_foreach(stack->mounts, i, other)
    {
        const char *owner = rf_json_field(other, "service"), *there = rf_json_field(places, owner);
        if (!shares(mount, other))
            continue;
        written = true;
        provided |=
            rf_json_true(other, "create") && rf_same(rf_json_field(mount, "name"), rf_json_field(other, "name"));
        if (rf_stack_known(place) && rf_stack_known(there) && !rf_same(place, there) &&
            (rf_json_true(mount, "local") || !rf_same(there, EVERYWHERE)))
            rf_stack_report(stack->errors,
                            "service %s has the data of %s on %s, so service %s would not find it on %s; "
                            "constrain both to one guest",
                            owner, rf_json_field(other, "name"), there, name, place);
    }
    if (!written && rf_json_true(mount, "create"))
        rf_stack_report(stack->warnings, "%s is read-only and missing; add its files to `files`, or fill it on %s",
                        rf_json_field(mount, "name"), place);
    if (!provided)
        rf_stack_report(stack->warnings,
                        "service %s starts only if %s exists on %s; create it there, or use a relative path "
                        "and `files`",
                        name, rf_json_field(mount, "name"), place);
}

/* Two versions of a service must not write to the same data. */
static void stop_first(struct rf_stack *stack, const json_t *mount, json_t *service)
{
    static const char *const orders[] = {"deploy.update_config.order", "deploy.rollback_config.order"};
    for (size_t i = 0; i < RF_COUNT(orders); i++)
        if (rf_same(rf_stack_field(stack, service, orders[i]), "start-first")) {
            rf_stack_report(stack->warnings,
                            "service %s stops before its update, because two versions would write to %s; "
                            "remove `order: start-first`",
                            rf_json_field(mount, "service"), rf_json_field(mount, "name"));
            rf_stack_set(service, orders[i], json_string("stop-first"));
        }
}

static void add_once(json_t *lists, const char *key, json_t *value)
{
    if (!json_object_get(lists, key))
        json_object_set_new(lists, key, json_array());
    if (!json_is_string(value) || !rf_json_contains(json_object_get(lists, key), json_string_value(value)))
        json_array_append(json_object_get(lists, key), value);
}

static void finish_mount(struct rf_stack *stack, const json_t *mount)
{
    const char *name = rf_json_field(mount, "service");
    json_t *service = json_object_get(json_object_get(stack->file, "services"), name), *guest;
    rf_autojson json_t *guests = rf_json_true(mount, "create") ? rf_stack_candidates(stack, service) : NULL;
    size_t i;
    json_array_foreach(guests, i, guest) /* Swarm does not create a missing host path */
    {
        add_once(stack->directories, json_string_value(guest), json_object_get(mount, "name"));
    }
    if (rf_json_true(mount, "local"))
        add_once(stack->data, name, json_object_get(mount, "index"));
    if (rf_json_true(mount, "local") && rf_json_true(mount, "writable"))
        stop_first(stack, mount, service);
}

/* A guest has each port of `mode: host` only once. */
static void check_replicas(struct rf_stack *stack, const char *name, const json_t *service)
{
    rf_autojson json_t *guests = rf_stack_candidates(stack, service);
    const int replicas = atoi(rf_stack_field(stack, service, "deploy.replicas"));
    long long each = atoi(rf_stack_field(stack, service, "deploy.placement.max_replicas_per_node"));
    json_t *port;
    size_t i;
    json_array_foreach(json_object_get(service, "ports"), i, port)
    {
        if (rf_same(rf_stack_field(stack, port, "mode"), "host") && *rf_stack_field(stack, port, "published"))
            each = 1;
    }
    const long long capacity = each * (long long)json_array_size(guests);
    if (capacity > 0 && capacity < replicas)
        rf_stack_report(
            stack->warnings,
            "the guests can run only %lld of the %d replicas of service %s; lower `replicas`, or add workers", capacity,
            replicas, name);
}

void rf_stack_place(struct rf_stack *stack)
{
    rf_autojson json_t *places = json_object();
    json_t *service, *mount;
    const char *name;
    size_t i;
    json_object_foreach(json_object_get(stack->file, "services"), name, service)
    {
        const char *place = stated_place(stack, name, service);
        if (place)
            json_object_set_new(places, name, json_string(place));
    }
    json_object_foreach(json_object_get(stack->file, "services"), name, service)
    {
        follow_data(stack, places, name);
    }
    json_array_foreach(stack->mounts, i, mount)
    {
        if (!rf_json_true(mount, "local") || json_object_get(places, rf_json_field(mount, "service")))
            continue;
        pin(stack, places, mount, NULL);
        follow_data(stack, places, rf_json_field(mount, "service"));
    }
    json_array_foreach(stack->mounts, i, mount)
    {
        check_together(stack, places, mount);
        finish_mount(stack, mount);
    }
    json_object_foreach(json_object_get(stack->file, "services"), name, service)
    {
        check_replicas(stack, name, service);
    }
}
