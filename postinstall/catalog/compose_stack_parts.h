/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The stages that translate a stack. Only compose_stack*.c include this. */
#pragma once

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/catalog/compose_variables.h"

struct rf_stack {
    const json_t *settings;
    const json_t *members;      /* the guests' names, beginning with the manager */
    const json_t *public_ports; /* of all members: {guest, port, protocol, first, last}, with the guest's own ports */
    struct rf_compose_variables *variables;
    json_t *file, *contents, *secrets, *data, *directories; /* see compose_stack.h */
    json_t *errors, *warnings;                              /* sets */
    json_t *mounts; /* of volumes and host paths with data: {service, index, name, writable, local, create} */
    json_t *texts;  /* keeps the results of rf_stack_text */
};

/* Each stage rewrites `file` and adds messages. They run in this order. */
bool rf_stack_read(struct rf_stack *stack, const char *text); /* false if it is invalid YAML or too large */
void rf_stack_services(struct rf_stack *stack);
void rf_stack_networks(struct rf_stack *stack);
void rf_stack_mounts(struct rf_stack *stack);
void rf_stack_configs(struct rf_stack *stack);
void rf_stack_place(struct rf_stack *stack);
void rf_stack_ports(struct rf_stack *stack);

/* Adds a message to `errors` or `warnings`. */
void rf_stack_report(json_t *messages, const char *format, ...) RF_PRINTF(2, 3);

/* The assumed value of a template, or of a number or boolean; "" for anything else. It lasts as long as the stack. */
const char *rf_stack_text(struct rf_stack *stack, const json_t *value);

/* The same for the value at a path such as "deploy.mode". */
const char *rf_stack_field(struct rf_stack *stack, const json_t *object, const char *path);
bool rf_stack_flag(struct rf_stack *stack, const json_t *object, const char *path);

/* The value at a path, or NULL. Borrowed. */
json_t *rf_stack_get(const json_t *object, const char *path);

/* Takes `value`, and creates the mappings that lead to it. */
void rf_stack_set(json_t *object, const char *path, json_t *value);

/* The same for a new last entry of a list. */
void rf_stack_append(json_t *object, const char *path, json_t *value);

/* The template of a text without variables. The caller owns it. */
json_t *rf_stack_literal(const char *text);

/* Whether the text does not depend on a value that only the guest knows. */
bool rf_stack_known(const char *text);

/* Whether `word` is among the space-separated `words`. */
bool rf_stack_among(const char *word, const char *words);

/* Whether the text matches the extended regular expression, or is not known. */
bool rf_stack_matches(const char *text, const char *pattern);

/* Resolves ".", ".." and repeated slashes, and removes a final one. The caller frees it. */
char *rf_stack_clean_path(const char *path);

/* The text of the entry of `files` with this path, or NULL. */
const char *rf_stack_supplied(const json_t *settings, const char *path);

/* The bytes of a size such as "512M"; 0 if it begins with no number. */
double rf_stack_bytes(const char *size);

/* Whether a network, volume, config or secret is external, and its name in Docker. The caller frees the name. */
bool rf_stack_is_external(struct rf_stack *stack, const json_t *definition);
char *rf_stack_name(struct rf_stack *stack, const char *key, const json_t *definition);

/* The guests that the service's constraints allow, provided that they have the labels. The caller owns the array. */
json_t *rf_stack_candidates(struct rf_stack *stack, const json_t *service);

/* Whether `path` is `directory` or lies below it. */
bool rf_stack_within(const char *path, const char *directory);
