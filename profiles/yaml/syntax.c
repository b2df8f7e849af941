/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/yaml/syntax.h"

#include "base/core/memory.h"
#include "profiles/yaml/lookalike.h"

#include <string.h>

static const char *next_line(const char *line)
{
    line += strcspn(line, "\r\n");
    return line + (*line != '\0') + (line[0] == '\r' && line[1] == '\n');
}

static const char *next_character(const char *at)
{
    while (((unsigned char)*++at & 0xC0) == 0x80)
        ;
    return at;
}

static bool ends_line(char byte)
{
    return strchr("\r\n", byte) != NULL;
}

/* The first character of a line that stands where YAML needs its ASCII twin: in the indentation, as a list's dash,
 * after a key's colon, or as a value's opening quote. */
static const struct rf_lookalike *misplaced(const char *line, unsigned *ret_column)
{
    bool indentation = true, value_begins = false;
    *ret_column = 1;
    for (const char *at = line; !ends_line(*at) && *at != '#'; at = next_character(at), ++*ret_column) {
        const struct rf_lookalike *found = rf_lookalike_at(at);
        if (found && (indentation || (value_begins && (found->kind == RF_LOOKS_QUOTE || at[-1] == ':'))))
            return found;
        indentation = indentation && (*at == ' ' || *at == '-');
        value_begins = *at == ':' || (value_begins && *at == ' ');
    }
    return NULL;
}

/* libyaml often notices these only on a later line. */
static bool report_lookalike(const char *name, const char *text, size_t last_line, rf_problems *problems)
{
    static const char *const twins[] = {
        [RF_LOOKS_BLANK] = "a plain space", [RF_LOOKS_QUOTE] = "a straight quote (\")", [RF_LOOKS_DASH] = "\"-\""};
    for (unsigned number = 0, column; *text && number <= last_line; text = next_line(text), number++) {
        const struct rf_lookalike *found = misplaced(text, &column);
        /* Typographic quotes also occur in valid values. */
        if (!found || (found->kind == RF_LOOKS_QUOTE && number < last_line))
            continue;
        rf_problem_at(problems, name, number + 1, column, NULL,
                      "invalid YAML: the %s (U+%04X) is not allowed here; remove it, or type %s", found->name,
                      found->point, twins[found->kind]);
        return true;
    }
    return false;
}

/* Whether the error is behind `key: ` or `- `, in what was meant as one value. */
static bool in_a_value(const char *line, size_t column)
{
    const char *error = line;
    for (; column && !ends_line(*error); column--)
        error = next_character(error);
    const size_t before = (size_t)(error - line);
    if (ends_line(*error) || *error == '\t')
        return false;
    return memmem(line, before, ": ", 2) || (*error != ':' && memmem(line, before, "- ", 2));
}

void rf_syntax_problem(const yaml_parser_t *parser, const char *name, const char *text, rf_problems *problems)
{
    const yaml_mark_t mark = parser->problem_mark;
    const char *line = text, *context = parser->context ? parser->context : "";
    if (report_lookalike(name, text, mark.line, problems))
        return;
    for (size_t i = 0; i < mark.line; i++)
        line = next_line(line);
    rf_autofree char *said = rf_format("invalid YAML: %s", parser->problem ? parser->problem : "unreadable");
    if (memchr(line, '\t', strspn(line, " \t")))
        rf_append(&said, "; the line is indented with a tab: use spaces");
    else if (strncmp(line + strspn(line, " "), "```", 3) == 0)
        rf_append(&said, "; remove the Markdown code fence (```) around the profile");
    else if (strstr(context, "block scalar"))
        rf_append(&said, "; put a value that begins with `>` or `|` in quotes");
    else if (strstr(said, "escape"))
        rf_append(&said, "; put a value that contains a backslash in single quotes");
    else if (!strstr(context, "flow") && !strstr(context, "quoted") && in_a_value(line, mark.column))
        rf_append(&said, "; put the whole value in quotes ('…')");
    else if (*context && parser->context_mark.line != mark.line)
        rf_append(&said, " (%s that begins in line %zu)", context, parser->context_mark.line + 1);
    else if (*context)
        rf_append(&said, " (%s)", context);
    rf_problem_at(problems, name, (unsigned)mark.line + 1, (unsigned)mark.column + 1, NULL, "%s", said);
}
