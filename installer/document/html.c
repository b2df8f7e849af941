/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/document/html.h"

#include "base/core/memory.h"
#include "base/core/units.h"

#include <libxml/entities.h>
#include <string.h>

void rf_html_raw(struct rf_html *html, const char *markup)
{
    rf_append_at(&html->text, &html->length, "%s", markup);
}

static void append_escaped(struct rf_html *html, const char *text)
{
    xmlChar *escaped = xmlEncodeSpecialChars(NULL, (const xmlChar *)text);
    if (!escaped)
        abort(); /* out of memory, as in rf_alloc */
    rf_html_raw(html, (const char *)escaped);
    xmlFree(escaped);
}

static char *number_text(const struct rf_html *html, json_int_t number, const char *format)
{
    if (!format)
        return rf_format("%" JSON_INTEGER_FORMAT, number);
    rf_autofree char *size =
        strcmp(format, "binary") == 0 ? rf_size_text_binary((uint64_t)number) : rf_size_text((uint64_t)number);
    return rf_replace(size, ".", html->language == RF_GERMAN ? "," : ".");
}

/* NULL for a missing value or an empty list. */
static char *value_text(const struct rf_html *html, const json_t *value, const char *format)
{
    if (json_is_integer(value))
        return number_text(html, json_integer_value(value), format);
    if (json_is_true(value))
        return rf_strdup(html->language == RF_GERMAN ? "ja" : "yes");
    if (json_is_false(value))
        return rf_strdup(html->language == RF_GERMAN ? "nein" : "no");
    char *text = rf_strdup(json_string_value(value));
    for (size_t i = 0; i < json_array_size(value); i++)
        rf_append(&text, "%s%s", i ? ", " : "", json_string_value(json_array_get(value, i)));
    return text;
}

/* `placeholder` is "key" or "key:format". Returns whether there was a value. */
static bool append_value(struct rf_html *html, const json_t *values, char *placeholder)
{
    const char *key = strsep(&placeholder, ":");
    rf_autofree char *text = value_text(html, json_object_get(values, key), placeholder);
    append_escaped(html, text ? text : "–");
    return text != NULL;
}

/* Returns whether any placeholder had a value. */
static bool append_template(struct rf_html *html, const json_t *values, const char *at)
{
    bool in_code = false, filled = false;
    while (*at) {
        if (*at == '`') {
            rf_html_raw(html, in_code ? "</code>" : "<code>");
            in_code = !in_code;
            at++;
            continue;
        }
        const bool placeholder = *at == '{';
        at += placeholder;
        const size_t length = strcspn(at, placeholder ? "}" : "`{");
        rf_autofree char *part = rf_format("%.*s", (int)length, at);
        at += length + (placeholder && at[length]);
        if (placeholder)
            filled |= append_value(html, values, part);
        else
            append_escaped(html, part);
    }
    return filled;
}

void rf_html_text(struct rf_html *html, const json_t *values, const char *text)
{
    append_template(html, values, text);
}

void rf_html_element(struct rf_html *html, const char *tag, const json_t *values, const char *english,
                     const char *german)
{
    rf_append_at(&html->text, &html->length, "<%s>", tag);
    append_template(html, values, html->language == RF_GERMAN ? german : english);
    rf_append_at(&html->text, &html->length, "</%s>\n", tag);
}

void rf_html_table(struct rf_html *html, const struct rf_html_field *columns, const json_t *rows)
{
    if (!json_array_size(rows))
        return;
    rf_html_raw(html, "<table>\n<thead><tr>\n");
    for (const struct rf_html_field *column = columns; column->value; column++)
        rf_html_element(html, "th", NULL, column->english, column->german);
    rf_html_raw(html, "</tr></thead>\n");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        rf_html_raw(html, "<tr>\n");
        for (const struct rf_html_field *column = columns; column->value; column++)
            rf_html_element(html, "td", json_array_get(rows, i), column->value, column->value);
        rf_html_raw(html, "</tr>\n");
    }
    rf_html_raw(html, "</table>\n");
}

void rf_html_properties(struct rf_html *html, const struct rf_html_field *fields, const json_t *values)
{
    rf_html_raw(html, "<table class=\"properties\">\n");
    for (const struct rf_html_field *field = fields; field->value; field++) {
        struct rf_html cell = {.language = html->language};
        if (append_template(&cell, values, field->value)) {
            rf_html_raw(html, "<tr>");
            rf_html_element(html, "th", NULL, field->english, field->german);
            rf_append_at(&html->text, &html->length, "<td>%s</td></tr>\n", cell.text);
        }
        free(cell.text);
    }
    rf_html_raw(html, "</table>\n");
}
