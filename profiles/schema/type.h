/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the types of fields share. Only type_*.c include this. */
#pragma once

#include "profiles/schema/schema.h"

/* The text of a value that must not be a list, a mapping or empty; NULL with a problem where it is. Owned by the node. */
const char *rf_scalar(const struct rf_place *place, const rf_node *node);

/* The children of a list with as many entries as the field allows; false with a problem where it is none. */
bool rf_list(const struct rf_place *place, const rf_node *node);

/* A text by the field's pattern, which the caller frees; NULL with a problem. */
char *rf_take_text(const struct rf_place *place, const rf_node *node);

/* The release of every type whose target is one char *. */
void rf_release_text(const struct rf_field *field, void *object);

/* Whether the key counts as left out if it has no value: an optional mapping or list. */
bool rf_field_may_be_empty(const struct rf_field *field);
