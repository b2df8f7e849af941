/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Writes a bilingual HTML page from templates. A template is plain text in which `backticks` mark code and {key} stands
 * for a member of a JSON object. {key:size} and {key:binary} format bytes, a list is joined by commas, and a missing
 * value is a dash. Templates and values are both escaped, and values are never read as templates.
 */
#pragma once

#include "base/core/json.h"

enum rf_language { RF_ENGLISH, RF_GERMAN };

struct rf_html {
    enum rf_language language;
    char *text; /* the caller frees it */
    size_t length;
};

/* A table column, or a row of a property table: its label in both languages, and the template of its value. */
struct rf_html_field {
    const char *english, *german, *value;
};

/* Appends constant markup as it is. */
void rf_html_raw(struct rf_html *html, const char *markup);

/* Appends a template without an element, also within a double-quoted attribute. */
void rf_html_text(struct rf_html *html, const json_t *values, const char *text);

/* Appends <tag>template</tag> in the page's language. `values` may be NULL. */
void rf_html_element(struct rf_html *html, const char *tag, const json_t *values, const char *english,
                     const char *german);

/* A table with a row for each object in `rows`; nothing if there is none. `columns` ends with a zeroed entry. */
void rf_html_table(struct rf_html *html, const struct rf_html_field *columns, const json_t *rows);

/* A table of labels and values. Rows whose values are all missing are left out. `fields` ends with a zeroed entry. */
void rf_html_properties(struct rf_html *html, const struct rf_html_field *fields, const json_t *values);
