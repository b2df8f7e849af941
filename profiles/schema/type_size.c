/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fields that are sizes or bands of sizes. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "profiles/schema/type.h"
#include "profiles/yaml/text.h"

#include <string.h>

/* "4 TB" means a disk that is sold as 4 TB. Makers keep to within 0.1 % (the LBA count of IDEMA's LBA1-03); hypervisors round.
 * The nearest sizes on sale (480/500/512 GB) differ by 2.4 %. */
#define SOLD_AS_PERCENT 1

#define DIGITS "0123456789"

/* Proxmox VE writes memory in MiB and disks in GiB, and `lsblk --bytes` in bytes. */
static const char *likely_unit(const struct rf_field *field, const char *number)
{
    const double value = strtod(number, NULL);
    const bool server = rf_starts_with(field->name, "requires.");
    if (value >= (double)(16 * RF_MIB))
        return "B";
    return strcmp(rf_field_key(field), "memory") == 0 && value >= (server ? 2048 : 256) ? "MiB" : "GB";
}

/* One size out of a text of the profile; -1 with a problem. */
static int take_size(const struct rf_place *place, const rf_node *node, const char *text, uint64_t *ret_bytes)
{
    rf_autoerror rf_error *err = NULL;
    rf_autofree char *trimmed = rf_spell_trimmed(text);
    rf_autofree char *shown = rf_shown(trimmed); /* what a message may show; a cut one is no size either */
    if (rf_parse_size(shown, ret_bytes, &err) == 0) {
        rf_autofree char *ambiguous = rf_size_ambiguity(shown);
        if (ambiguous)
            rf_place_deprecated(place, node, ambiguous);
        return 0;
    }
    rf_autofree char *wrong = rf_error_text(err), *whole = rf_shown(node->text);
    if (*shown && !shown[strspn(shown, DIGITS)] && !strstr(wrong, RF_NOT_A_SIZE))
        rf_place_problem(place, node, "\"%s\" has no unit; write for example \"%s %s\"", shown, shown,
                         likely_unit(place->field, shown));
    else if (place->field->type == &rf_type_band && strstr(wrong, RF_NOT_A_SIZE))
        rf_place_problem(place, node,
                         "\"%s\" is not a size range; write for example \">= 1 TB\", \"<= 5 TB\", \"1 TB .. 5 TB\" or "
                         "\"4 TB\"",
                         whole);
    else
        rf_place_problem(place, node, "%s", wrong);
    return -1;
}

static void parse_size(const struct rf_place *place, const rf_node *node)
{
    const struct rf_field *field = place->field;
    const char *text = rf_scalar(place, node);
    uint64_t bytes = 0;
    if (!text || take_size(place, node, text, &bytes))
        return;
    if (bytes < field->min || bytes > field->max) {
        rf_autofree char *limit = rf_size_text_binary_versus(bytes < field->min ? field->min : field->max, bytes);
        rf_place_problem(place, node, "%s is too %s; write %s %s", text, bytes < field->min ? "small" : "large",
                         bytes < field->min ? "at least" : "at most", limit);
        return;
    }
    *(uint64_t *)RF_TARGET(field, place->object) = bytes;
}

static json_t *schema_size(const struct rf_table *table, const struct rf_field *field)
{
    (void)table;
    (void)field;
    return rf_schema_pattern(&rf_pattern_size);
}

static char *describe_size(const struct rf_field *field)
{
    rf_autofree char *min = rf_size_text_binary(field->min);
    rf_autofree char *max = rf_size_text_binary(field->max);
    return rf_format("size, %s to %s", min, max);
}

const struct rf_type rf_type_size = {"size", parse_size, NULL, schema_size, describe_size};

static const char *skip_blanks(const char *text)
{
    return text + strspn(text, " ");
}

/* Half the last digit of a valid size. lsblk rounds to one decimal place, and writes "2T" for 2.0 TiB. */
static uint64_t rounding_of(const char *text)
{
    rf_autofree char *size = rf_spell_trimmed(text);
    const char *point = size + strspn(size, DIGITS);
    const size_t places = *point == '.' || *point == ',' ? strspn(point + 1, DIGITS) : 0;
    const char *unit = places ? point + 1 + places : point;
    rf_autofree char *half = rf_format("0.%.*s5%s", (int)(places ?: 1), "000000", unit);
    uint64_t bytes = 0;
    if (places > 2 || (!places && strlen(unit) > 1))
        return 0;
    return rf_parse_size(half, &bytes, NULL) == 0 ? bytes : 0;
}

/* "1 TB .. 5 TB": both ends belong to it. */
static int take_range(const struct rf_place *place, const rf_node *node, const char *dots,
                      struct rf_size_band *ret_band)
{
    size_t length = (size_t)(dots - node->text);
    while (length && node->text[length - 1] == ' ')
        length--;
    rf_autofree char *low = rf_format("%.*s", (int)length, node->text);
    struct rf_size_band band = {0};
    if (take_size(place, node, low, &band.min) || take_size(place, node, skip_blanks(dots + 2), &band.max))
        return -1;
    if (band.min > band.max) {
        rf_place_problem(place, node, "the smaller size must come first; write \"%s .. %s\"", skip_blanks(dots + 2),
                         low);
        return -1;
    }
    *ret_band = (struct rf_size_band){band.min, band.max, rounding_of(low), rounding_of(dots + 2)};
    return 0;
}

static int take_band(const struct rf_place *place, const rf_node *node, const char *text, struct rf_size_band *ret_band)
{
    uint64_t bytes = 0;
    const char *dots = strstr(text, "..");
    if (dots)
        return take_range(place, node, dots, ret_band);
    bool least = !strncmp(text, ">=", 2), most = !strncmp(text, "<=", 2);
    if (!least && !most && (*text == '>' || *text == '<')) {
        rf_place_problem(place, node, "write \"%c= %.*s\": size ranges are inclusive", *text, RF_SHOWN_MAX,
                         skip_blanks(text + 1));
        return -1;
    }
    if (take_size(place, node, skip_blanks(text + (least || most ? 2 : 0)), &bytes))
        return -1;
    uint64_t tolerance = bytes / 100 * SOLD_AS_PERCENT;
    ret_band->min = least ? bytes : most ? 0 : bytes - tolerance;
    ret_band->max = most ? bytes : least ? 0 : bytes + tolerance;
    ret_band->min_rounding = ret_band->max_rounding = rounding_of(text + (least || most ? 2 : 0));
    return 0;
}

static void parse_band(const struct rf_place *place, const rf_node *node)
{
    struct rf_size_band band = {0};
    const char *text = rf_scalar(place, node);
    if (!text || take_band(place, node, text, &band))
        return;
    if (!band.min && !band.max) /* both open: "0 B" or ">= 0 B" */
        rf_place_problem(place, node, "no disk is that small; write for example %s", place->field->example);
    else
        *(struct rf_size_band *)RF_TARGET(place->field, place->object) = band;
}

static json_t *schema_band(const struct rf_table *table, const struct rf_field *field)
{
    (void)table;
    (void)field;
    return rf_schema_pattern(&rf_pattern_band);
}

static char *describe_band(const struct rf_field *field)
{
    (void)field;
    return rf_strdup("size range");
}

const struct rf_type rf_type_band = {"band", parse_band, NULL, schema_band, describe_band};
