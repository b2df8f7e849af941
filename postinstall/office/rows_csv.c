/* SPDX-License-Identifier: GPL-3.0-or-later */
/* RFC 4180, with the separators and first lines of Excel and PowerShell. */
#include "base/core/memory.h"
#include "postinstall/office/rows.h"

#include <ctype.h>
#include <string.h>

enum { COLUMNS_MAX = 500, CELLS_MAX = 2000000 };

struct reader {
    const char *at;
    size_t line;
    char separator;
    char *cell; /* large enough for any */
};

static char guess_separator(const char *header)
{
    size_t counts[256] = {0};
    bool quoted = false;
    char best = ',';
    for (; *header && (quoted || *header != '\n'); header++) {
        quoted ^= *header == '"';
        counts[(unsigned char)*header] += !quoted;
    }
    for (const char *other = ";\t|:"; *other; other++)
        if (counts[(unsigned char)*other] > counts[(unsigned char)best])
            best = *other;
    return best;
}

static void skip_preamble(struct reader *reader)
{
    for (size_t length; reader->at[length = strcspn(reader->at, "\n")]; reader->at += length + 1, reader->line++) {
        const char *word = reader->at + (*reader->at == '"');
        if (strncasecmp(word, "sep=", 4) == 0 && (ispunct((unsigned char)word[4]) || word[4] == '\t'))
            reader->separator = word[4];
        else if (strncmp(word, "#TYPE", 5) != 0 && strspn(reader->at, " \t,;\"") < length)
            break;
    }
    reader->separator = reader->separator ?: guess_separator(reader->at);
}

/* False if a quotation mark is not closed. */
static bool read_cell(struct reader *reader)
{
    char *out = reader->cell;
    reader->at += strspn(reader->at, " ");
    bool quoted = *reader->at == '"';
    for (reader->at += quoted; *reader->at; reader->at++) {
        if (!quoted && (*reader->at == reader->separator || *reader->at == '\n'))
            break;
        if (quoted && reader->at[0] == '"' && reader->at[1] != '"') {
            quoted = false;
            continue;
        }
        reader->line += *reader->at == '\n';
        *out++ = *reader->at;
        reader->at += quoted && *reader->at == '"';
    }
    *out = '\0';
    return !quoted;
}

/* Windows' csvde writes a value with non-ASCII characters as X'4dc3bc'. */
static json_t *cell_json(const char *cell)
{
    const size_t digits = strncmp(cell, "X'", 2) == 0 ? strspn(cell + 2, "0123456789abcdefABCDEF") : 0;
    if (!digits || digits % 2 || strcmp(cell + 2 + digits, "'") != 0)
        return json_string(cell);
    rf_autofree char *bytes = rf_alloc(digits / 2 + 1);
    for (size_t i = 0; i < digits; i += 2)
        bytes[i / 2] = (char)strtoul((const char[]){cell[2 + i], cell[3 + i], '\0'}, NULL, 16);
    return json_string(bytes) ?: json_string(cell);
}

/* Without the empty cells at its end. */
static json_t *read_row(struct reader *reader, rf_error **err)
{
    rf_autojson json_t *row = json_array();
    const size_t line = reader->line;
    size_t empty = 0;
    do {
        const bool closed = read_cell(reader);
        if (!closed || (*reader->cell && json_array_size(row) + empty >= COLUMNS_MAX)) {
            rf_fail(err, RF_BAD_PROFILE, "line %zu has %s", line,
                    closed ? "too many columns" : "a quotation mark that is not closed");
            return NULL;
        }
        for (; *reader->cell && empty; empty--)
            json_array_append_new(row, json_string(""));
        if (*reader->cell)
            json_array_append_new(row, cell_json(reader->cell));
        empty += !*reader->cell;
    } while (*reader->at && *reader->at++ != '\n');
    reader->line++;
    return RF_STEAL(row);
}

static void add_row(json_t *records, size_t line, const json_t *header, const json_t *row)
{
    json_t *record = rf_rows_begin(records, line);
    for (size_t i = 0; i < json_array_size(header); i++)
        rf_rows_add(record, json_string_value(json_array_get(header, i)),
                    json_string_value(json_array_get(row, i)) ?: "");
    if (json_array_size(row) > json_array_size(header))
        json_object_set_new(record, "problem",
                            json_string("the row has more columns than the header; quote values with a separator"));
}

json_t *rf_rows_of_csv(const char *text, rf_error **err)
{
    rf_autofree char *cell = rf_alloc(strlen(text) + 1);
    struct reader reader = {.at = text, .line = 1, .cell = cell};
    skip_preamble(&reader);
    rf_autojson json_t *header = read_row(&reader, err), *records = json_array();
    while (header && *reader.at) {
        const size_t line = reader.line;
        rf_autojson json_t *row = read_row(&reader, err);
        if (!row)
            return NULL;
        if (json_array_size(row))
            add_row(records, line, header, row);
        if (json_array_size(records) * json_array_size(header) > CELLS_MAX) {
            rf_fail(err, RF_BAD_PROFILE, "the table has more than %d cells; split it", CELLS_MAX);
            return NULL;
        }
    }
    return header ? RF_STEAL(records) : NULL;
}
