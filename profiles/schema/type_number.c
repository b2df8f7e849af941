/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fields that are numbers or yes and no. They may be quoted, as templates write them. */
#include "base/core/memory.h"
#include "profiles/schema/type.h"
#include "profiles/yaml/text.h"

#include <inttypes.h>
#include <string.h>

static void parse_integer(const struct rf_place *place, const rf_node *node)
{
    const struct rf_field *field = place->field;
    const char *text = rf_scalar(place, node);
    if (!text)
        return;
    rf_autofree char *shown = rf_shown(text);
    long long value;
    if (!rf_spell_integer(text, &value)) {
        rf_place_problem(place, node, "\"%s\" is not a whole number; write for example %s", shown, field->example);
        return;
    }
    if (value < 0 || (uint64_t)value < field->min || (uint64_t)value > field->max) {
        rf_place_problem(place, node, "%s is out of range; write %" PRIu64 " to %" PRIu64, shown, field->min,
                         field->max);
        return;
    }
    *(unsigned *)RF_TARGET(field, place->object) = (unsigned)value;
}

static json_t *schema_integer(const struct rf_table *table, const struct rf_field *field)
{
    (void)table;
    return rf_schema_integer((json_int_t)field->min, (json_int_t)field->max);
}

static char *describe_integer(const struct rf_field *field)
{
    if (field->min == field->max)
        return rf_format("`%" PRIu64 "`", field->min);
    return rf_format("whole number, %" PRIu64 " to %" PRIu64, field->min, field->max);
}

const struct rf_type rf_type_integer = {"integer", parse_integer, NULL, schema_integer, describe_integer};

static void parse_percent(const struct rf_place *place, const rf_node *node)
{
    const struct rf_field *field = place->field;
    const char *text = rf_scalar(place, node);
    if (!text)
        return;
    rf_autofree char *trimmed = rf_spell_trimmed(text);
    const size_t digits = strspn(trimmed, "0123456789");
    const char *sign = trimmed + digits + strspn(trimmed + digits, " ");
    const unsigned long value = strtoul(trimmed, NULL, 10);
    rf_autofree char *shown = rf_shown(text);
    if (digits && strcmp(sign, "%") == 0 && value >= field->min && value <= field->max)
        *(unsigned *)RF_TARGET(field, place->object) = (unsigned)value;
    else
        rf_place_problem(place, node,
                         "\"%s\" is not a percentage from %" PRIu64 "%% to %" PRIu64 "%%; write for example %s", shown,
                         field->min, field->max, field->example);
}

static json_t *schema_percent(const struct rf_table *table, const struct rf_field *field)
{
    (void)table;
    (void)field;
    return rf_schema_text("^[0-9]+ *%$");
}

static char *describe_percent(const struct rf_field *field)
{
    return rf_format("percentage, %" PRIu64 "%% to %" PRIu64 "%%", field->min, field->max);
}

const struct rf_type rf_type_percent = {"percent", parse_percent, NULL, schema_percent, describe_percent};

/* RF_ANY with a problem. */
static enum rf_tristate take_bool(const struct rf_place *place, const rf_node *node)
{
    const char *text = rf_scalar(place, node);
    if (!text)
        return RF_ANY;
    bool value;
    if (rf_spell_boolean(text, &value))
        return value ? RF_YES : RF_NO;
    rf_autofree char *shown = rf_shown(text);
    rf_place_problem(place, node, "\"%s\" is neither true nor false; write `true` or `false`", shown);
    return RF_ANY;
}

static void parse_bool(const struct rf_place *place, const rf_node *node)
{
    *(bool *)RF_TARGET(place->field, place->object) = take_bool(place, node) == RF_YES;
}

static void parse_tristate(const struct rf_place *place, const rf_node *node)
{
    *(enum rf_tristate *)RF_TARGET(place->field, place->object) = take_bool(place, node);
}

static json_t *schema_bool(const struct rf_table *table, const struct rf_field *field)
{
    (void)table;
    (void)field;
    return rf_schema_boolean();
}

static char *describe_bool(const struct rf_field *field)
{
    (void)field;
    return rf_strdup("`true` or `false`");
}

const struct rf_type rf_type_bool = {"bool", parse_bool, NULL, schema_bool, describe_bool};
const struct rf_type rf_type_tristate = {"tristate", parse_tristate, NULL, schema_bool, describe_bool};
