/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Changes to a profile's text, as the commands `guest set` and `profile set` take them. */
#pragma once

#include "base/core/error.h"
#include "profiles/yaml/node.h"

enum rf_edit_kind {
    RF_EDIT_SET,    /* KEY=VALUE */
    RF_EDIT_UNSET,  /* KEY= */
    RF_EDIT_APPEND, /* KEY+=VALUE */
    RF_EDIT_DROP,   /* KEY-=VALUE */
};

struct rf_edit {
    enum rf_edit_kind kind;
    char *path;     /* as for rf_node_find */
    rf_node *value; /* NULL for RF_EDIT_UNSET */
};

struct rf_edits {
    struct rf_edit *items;
    size_t count;
};

void rf_edits_clear(struct rf_edits *edits);
#define rf_autoedits RF_CLEANUP(rf_edits_clear)

/* Adds an edit, with a copy of `value`. */
void rf_edits_add(struct rf_edits *edits, enum rf_edit_kind kind, const char *path, const rf_node *value);

/* Adds the edit that `word` spells; `prefix` precedes its key. A value that begins with a bracket, a brace or a
 * quotation mark is YAML, and any other is literal text. Fails with RF_USAGE. */
int rf_edits_parse(struct rf_edits *edits, const char *prefix, const char *word, rf_error **err);

/* `text` with these changes and all its other bytes. It is not validated. `path` locates included files, whose values
 * are overridden but never edited; it is NULL for a text without any. Fails with RF_BAD_PROFILE. Free the result with
 * rf_free_secret. */
char *rf_profile_edit(const char *text, const char *path, const struct rf_edits *edits, rf_error **err);
