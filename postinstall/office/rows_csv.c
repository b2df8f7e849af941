/* SPDX-License-Identifier: GPL-3.0-or-later */
/* RFC 4180, with the separators, titles and comments of spreadsheets and exports. */
#include "base/core/memory.h"
#include "postinstall/office/rows_columns.h"
#include "postinstall/office/rows_encoding.h"
#include "profiles/values/spelling.h"

#include <ctype.h>
#include <string.h>

enum { COLUMNS_MAX = 500, HEADER_LINES = 30, HEADER_BYTES = 65536, COMMENTS_MAX = 10000 };

/* NethServer's header is optional. */
static const char *const nethserver[] = {
    "user", "display_name", "password", "mail", "groups", "locked", "must_change_password", "no_password_expiration"};

struct reader {
    const char *at;
    size_t line;
    char separator;
    char *cell; /* large enough for any */
};

/* Without the empty cells at its end. */
struct row {
    char *cells[COLUMNS_MAX];
    size_t count;
};

static void clear_row(struct row *row)
{
    for (size_t i = 0; i < row->count; i++)
        rf_free_secret(row->cells[i]);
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

static int read_row(struct reader *reader, struct row *row, rf_error **err)
{
    const size_t line = reader->line;
    size_t index = 0;
    do {
        if (!read_cell(reader))
            return rf_rows_refuse(err, "line %zu has a quotation mark that is not closed", line);
        if (*reader->cell && index >= COLUMNS_MAX)
            return rf_rows_refuse(err, "line %zu has too many columns", line);
        while (*reader->cell && row->count <= index) {
            row->cells[row->count] = rf_spell_trimmed(row->count == index ? reader->cell : "");
            row->count++;
        }
        index++;
    } while (*reader->at && *reader->at++ != '\n');
    reader->line++;
    return 0;
}

static void skip_line(struct reader *reader)
{
    reader->at += strcspn(reader->at, "\n");
    reader->at += *reader->at == '\n';
    reader->line++;
}

static bool is_blank(const char *line)
{
    return strspn(line, " \t,;\"") == strcspn(line, "\n");
}

/* "#12" may be a staff number. Entra's template has a row with an example. */
static bool is_comment(const char *line)
{
    return (line[0] == '#' && !isdigit((unsigned char)line[1])) || strncmp(line, "Example: ", 9) == 0 ||
           strncmp(line, "Beispiel: ", 10) == 0;
}

/* A line, read as the header. */
struct candidate {
    struct reader start;
    size_t known, width; /* how many of a user's values it names, and how many cells it fills */
    bool nethserver;     /* it is a user in NethServer's format */
};

static struct candidate try_separator(const struct rf_rows *rows, const struct reader *start, char separator)
{
    rf_autosecret char *window = rf_format("%.*s", HEADER_BYTES, start->at);
    struct reader reader = {window, start->line, separator, start->cell};
    struct candidate candidate = {.start = {start->at, start->line, separator, start->cell}};
    RF_CLEANUP(clear_row) struct row row = {0};
    unsigned roles = 0;
    size_t booleans = 0;
    read_row(&reader, &row, NULL); /* an error is reported if the row is read again as the header */
    for (size_t i = 0; i < row.count; i++) {
        rf_autosecret char *title = rf_rows_title(rows, row.cells[i]);
        struct rf_column detected = {.title = title}, named = {.title = title};
        rf_columns_identify(&(struct rf_rows){0}, &detected, i + 1);
        rf_columns_identify(rows, &named, 0); /* a number fits any line */
        roles |= (detected.roles | named.roles) & RF_COLUMNS_PERSON;
        candidate.width += *title != '\0';
        booleans += i >= 5 && rf_rows_is_any(title, "true|false");
    }
    candidate.known = (size_t)__builtin_popcount(roles);
    candidate.nethserver = separator == ',' && row.count == RF_COUNT(nethserver) && booleans == 3;
    return candidate;
}

static struct candidate try_line(const struct rf_rows *rows, const struct reader *start)
{
    struct candidate best = try_separator(rows, start, start->separator ?: ',');
    for (const char *separator = ";\t|:"; *separator && !start->separator; separator++) {
        const struct candidate other = try_separator(rows, start, *separator);
        if (other.known > best.known || (other.known == best.known && other.width > best.width))
            best = other;
    }
    return best;
}

/* A title is narrower than the header. A user in whose cells are words such as "user" or "mail" is not wider. */
static bool is_better(const struct candidate *later, const struct candidate *best)
{
    if (!best->known)
        return later->known;
    if (is_comment(best->start.at))
        return later->known >= best->known;
    return later->known > best->known && later->width > best->width;
}

/* The header, or else the first row. */
static struct candidate find_header(const struct rf_rows *rows, struct reader reader)
{
    struct candidate best = {0};
    for (size_t tried = 0; *reader.at && tried < HEADER_LINES; skip_line(&reader)) {
        const char *word = reader.at + (*reader.at == '"');
        if (!tried && strncasecmp(word, "sep=", 4) == 0 && (ispunct((unsigned char)word[4]) || word[4] == '\t')) {
            reader.separator = word[4];
            continue;
        }
        if (is_blank(reader.at) || strncmp(word, "#TYPE", 5) == 0)
            continue;
        const struct candidate line = try_line(rows, &reader);
        if (!tried && line.nethserver)
            return line;
        if (!tried++ || is_better(&line, &best))
            best = line;
    }
    return best;
}

static void note_preamble(struct rf_rows *rows, struct reader reader, size_t header)
{
    for (size_t noted = 0; reader.line < header && noted < HEADER_LINES; skip_line(&reader)) {
        const char *word = reader.at + (*reader.at == '"');
        if (is_blank(reader.at) || strncasecmp(word, "sep=", 4) == 0 || strncmp(word, "#TYPE", 5) == 0)
            continue;
        rf_rows_report(rows->skipped, reader.line, "this line is above the header in line %zu", header);
        noted++;
    }
}

static int read_header(struct rf_rows *rows, struct reader *reader, struct row *header, rf_error **err)
{
    const struct candidate found = find_header(rows, *reader);
    if (!found.start.at)
        return rf_rows_refuse(err, "no users found: the file is empty");
    note_preamble(rows, *reader, found.start.line);
    *reader = found.start;
    if (found.nethserver) {
        rf_rows_note(rows, 0, "the table has no header, and is read in NethServer's order of columns");
        for (; header->count < RF_COUNT(nethserver); header->count++)
            header->cells[header->count] = rf_strdup(nethserver[header->count]);
    } else if (found.known) {
        if (read_row(reader, header, err) < 0)
            return -1;
    } else if (rf_columns_numbered(rows)) {
        rf_rows_note(rows, 0, "no header was found, so line %zu is read as a user", reader->line);
    } else {
        /* The first row is not quoted: it may be a user with a password. */
        return rf_rows_refuse(err, "no users found: a table needs a column for the account name, such as Username; "
                                   "name it with --columns name=COLUMN, or by its number if there is no header");
    }
    for (size_t i = 0; i < header->count; i++)
        if (rf_rows_add_column(rows, header->cells[i], err) < 0)
            return -1;
    return 0;
}

/* Windows' csvde writes a binary value, or one with non-ASCII characters, as X'4dc3bc'. */
static int add_cell(struct rf_rows *rows, size_t column, const char *cell, rf_error **err)
{
    const size_t digits = strncmp(cell, "X'", 2) == 0 ? strspn(cell + 2, "0123456789abcdefABCDEF") : 0;
    if (!digits || digits % 2 || strcmp(cell + 2 + digits, "'") != 0)
        return *cell ? rf_rows_add(rows, column, cell, strlen(cell), err) : 0;
    rf_autofree char *bytes = rf_alloc(digits / 2 + 1);
    for (size_t i = 0; i < digits; i += 2)
        bytes[i / 2] = (char)strtoul((const char[]){cell[2 + i], cell[3 + i], '\0'}, NULL, 16);
    return rf_rows_add(rows, column, bytes, digits / 2, err);
}

static int add_row(struct rf_rows *rows, size_t line, const struct row *header, const struct row *row, rf_error **err)
{
    rows->next.line = line;
    if (header->count && row->count > header->count)
        rows->next.problem = rf_strdup("the row has more columns than the header; quote values with a separator");
    while (!header->count && rows->column_count < row->count)
        if (rf_rows_add_column(rows, "", err) < 0)
            return -1;
    for (size_t i = 0; i < row->count && i < rows->column_count; i++)
        if (add_cell(rows, i, row->cells[i], err) < 0)
            return -1;
    return rf_rows_finish(rows, err);
}

/* As in two exports that were joined. */
static bool repeats(const struct row *row, const struct row *header)
{
    size_t same = 0;
    while (same < row->count && same < header->count && strcmp(row->cells[same], header->cells[same]) == 0)
        same++;
    return same == header->count && same == row->count;
}

int rf_rows_read_csv(struct rf_rows *rows, const char *text, rf_error **err)
{
    rf_autofree char *cell = rf_alloc(strlen(text) + 1);
    struct reader reader = {.at = text, .line = 1, .cell = cell};
    RF_CLEANUP(clear_row) struct row header = {0};
    if (read_header(rows, &reader, &header, err) < 0)
        return -1;
    while (*reader.at) {
        const size_t line = reader.line;
        if (json_array_size(rows->skipped) > COMMENTS_MAX)
            return rf_rows_refuse(err, "more than %d lines are comments or headers; remove them", COMMENTS_MAX);
        if (*reader.at == '\n' || is_comment(reader.at)) {
            if (*reader.at != '\n')
                rf_rows_report(rows->skipped, line, "this line is a comment or an example");
            skip_line(&reader);
            continue;
        }
        RF_CLEANUP(clear_row) struct row row = {0};
        if (read_row(&reader, &row, err) < 0)
            return -1;
        if (row.count && repeats(&row, &header))
            rf_rows_report(rows->skipped, line, "this line repeats the header");
        else if (row.count && add_row(rows, line, &header, &row, err) < 0)
            return -1;
    }
    return 0;
}
