/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/json_output.h"

#include "base/core/memory.h"

void rf_print_json(json_t *json)
{
    rf_autosecret char *text = rf_json_text(json);
    fputs(text, stdout);
    json_decref(json);
}

json_t *rf_json_lossy(const char *text)
{
    json_t *json = text ? json_string(text) : json_null();
    if (json)
        return json;
    rf_autofree char *copy = rf_strdup(text);
    for (char *c = copy; *c; c++)
        if ((unsigned char)*c > 127)
            *c = '?';
    return json_string(copy);
}

static int by_position(const void *left, const void *right)
{
    const struct rf_problem *a = *(const struct rf_problem *const *)left, *b = *(const struct rf_problem *const *)right;
    if (a->line != b->line)
        return a->line < b->line ? -1 : 1;
    if (a->column != b->column)
        return a->column < b->column ? -1 : 1;
    return (a > b) - (a < b);
}

json_t *rf_problems_json(const rf_problems *problems)
{
    rf_autofree const struct rf_problem **order = rf_alloc((problems->count + 1) * sizeof(*order));
    for (size_t i = 0; i < problems->count; i++)
        order[i] = &problems->items[i];
    qsort(order, problems->count, sizeof(*order), by_position);
    json_t *list = json_array();
    for (size_t i = 0; i < problems->count; i++) {
        const struct rf_problem *problem = order[i];
        json_array_append_new(list, json_pack("{s:o,s:o,s:o,s:o,s:o}", "file", rf_json_lossy(problem->file), "line",
                                              problem->line ? json_integer(problem->line) : json_null(), "column",
                                              problem->line ? json_integer(problem->column) : json_null(), "key",
                                              rf_json_lossy(problem->key), "message", rf_json_lossy(problem->text)));
    }
    return list;
}

void rf_problem_from_error(rf_problems *problems, const rf_error *error)
{
    rf_autofree char *text = rf_error_text(error);
    rf_problem(problems, NULL, "%s", text);
}
