/* SPDX-License-Identifier: GPL-3.0-or-later */
/* RFC 2849, as ldifde, ldapsearch and slapcat write it, and the similar output of UCS's `udm users/user list`. */
#include "base/core/base64.h"
#include "base/core/memory.h"
#include "postinstall/office/rows.h"
#include "profiles/values/spelling.h"

#include <string.h>

#define LDAPSEARCH "# extended LDIF"
#define INCOMPLETE "export again with 'ldapsearch -E pr=500/noprompt' or slapcat"

struct reader {
    struct rf_rows *rows;
    json_t *columns; /* the index of each, by its name in lower case */
    bool udm;        /* attributes are indented, and lines are not folded */
    bool ended;      /* ldapsearch has reported success since the last entry */
    size_t more;     /* the line of the latest page's cookie, if that announces another page */
};

/* A line within quotation marks belongs to a table's cell. */
bool rf_rows_are_ldif(const char *text)
{
    bool quoted = false, comment = false;
    for (const char *at = text; *at; at++) {
        if (!quoted && (at == text || at[-1] == '\n')) {
            if (strncasecmp(at, "dn:", 3) == 0)
                return true;
            comment = *at == '#' || (comment && *at == ' ');
        }
        quoted ^= *at == '"' && !comment;
    }
    return rf_starts_with(text, LDAPSEARCH);
}

static bool is_udm(const char *text)
{
    const char *dn = strncmp(text, "DN: ", 4) == 0 ? text : strstr(text, "\nDN: ");
    return dn && strstr(dn, "\n  username: ");
}

/* Joins the next line with its continuations, in place. */
static char *unfold(char **rest, size_t *line, bool folded)
{
    char *start = *rest, *in = start, *out = start;
    for (; *in && (*in != '\n' || (folded && in[1] == ' ' && out > start)); in++) {
        if (*in == '\n') {
            in++;
            ++*line;
        } else {
            *out++ = *in;
        }
    }
    *rest = in + (*in == '\n');
    *out = '\0';
    ++*line;
    return start;
}

static int column_of(struct reader *reader, const char *name, rf_error **err)
{
    rf_autofree char *key = rf_spell_lower(name);
    if (!json_object_get(reader->columns, key)) {
        json_object_set_new_nocheck(reader->columns, key, json_integer((json_int_t)reader->rows->column_count));
        if (rf_rows_add_column(reader->rows, name, err) < 0)
            return -1;
    }
    return (int)rf_json_integer(reader->columns, key, 0);
}

/* A translation ("sn;lang-ja") is a column of its own, and so is left out. */
static int add_attribute(struct reader *reader, char *name, const char *value, rf_error **err)
{
    struct rf_rows *rows = reader->rows;
    char *range = strcasestr(name, ";range=");
    if (range && !strchr(range, '*'))
        rf_rows_note(rows, rows->next.line, "the server sent only a part of a list (%.60s), so members may be missing",
                     name);
    if (range)
        *range = '\0';
    const int column = column_of(reader, name, err);
    if (column < 0 || (reader->udm && strcmp(value, " None") == 0))
        return column < 0 ? -1 : 0;
    if (*value != ':' && *value != '<')
        return rf_rows_add(rows, (size_t)column, value, strlen(value), err);
    const struct rf_column *known = &rows->columns[column];
    if (!known->roles && ((!known->hints && !known->sign) || *value == '<' || strlen(value) > RF_ROWS_VALUE_BYTES))
        return 0;
    size_t size;
    rf_autosecret char *encoded = rf_spell_trimmed(value + 1);
    rf_autosecret char *decoded = *value == ':' && *encoded ? rf_base64_decode(encoded, &size) : NULL;
    if (*encoded && !decoded && known->roles && !rows->next.problem)
        rows->next.problem = rf_format("the value of %s is %s", name, *value == ':' ? "not base64" : "a URL");
    return decoded ? rf_rows_add(rows, (size_t)column, decoded, size, err) : 0;
}

static int read_line(struct reader *reader, size_t line, char *value, rf_error **err)
{
    struct rf_rows *rows = reader->rows;
    value += reader->udm ? strspn(value, " ") : 0;
    char *name = strsep(&value, ":");
    if (value && rf_rows_is_any(name + strspn(name, "# "), "pagedresults") && strstr(value, "cookie="))
        reader->more = strstr(value, "cookie=")[strlen("cookie=")] > ' ' ? line : 0;
    if (*name == '#' || *name == '-' || (reader->udm && !rows->next.line && !value))
        return 0;
    if (!value && strcasestr(name, "limit exceeded"))
        return rf_rows_refuse(err, "the export is incomplete: line %zu says '%.60s'; " INCOMPLETE, line, name);
    if (!value && name[strspn(name, " \t")])
        return rf_rows_refuse(err, "line %zu is not LDIF: expected \"attribute: value\"", line);
    const bool begins = value && strcasecmp(name, "dn") == 0;
    if ((begins || !value) && rows->next.line && rf_rows_finish(rows, err) < 0)
        return -1;
    if (!value)
        return 0;
    if (strcmp(name, "result") == 0 && strtol(value, NULL, 10) != 0)
        return rf_rows_refuse(err, "the export is incomplete: line %zu says 'result:%.60s'; " INCOMPLETE, line, value);
    reader->ended = !begins && (reader->ended || strcmp(name, "result") == 0);
    rows->next.line = begins ? line : rows->next.line;
    if (rows->next.line)
        return add_attribute(reader, name, value, err);
    /* After a stray empty line, the rest of an entry could say that it is disabled. */
    if (rows->entries && !rf_rows_is_any(name, "version|search|result|ref|control|pagedresults|text|matchedDN"))
        return rf_rows_refuse(err, "line %zu belongs to no entry; remove the empty line above it", line);
    return 0;
}

int rf_rows_read_ldif(struct rf_rows *rows, char *text, rf_error **err)
{
    rf_autojson json_t *columns = json_object();
    struct reader reader = {rows, columns, is_udm(text), false, 0};
    const bool ldapsearch = rf_starts_with(text, LDAPSEARCH);
    rows->ldif = true;
    for (size_t next = 1, line = 1; *text; line = next)
        if (read_line(&reader, line, unfold(&text, &next, !reader.udm), err) < 0)
            return -1;
    if (rows->next.line && rf_rows_finish(rows, err) < 0)
        return -1;
    if (reader.more)
        return rf_rows_refuse(err, "the export is incomplete: line %zu announces another page; " INCOMPLETE,
                              reader.more);
    if (ldapsearch && !reader.ended)
        rf_rows_note(rows, 0, "the export may be incomplete: ldapsearch's final 'result:' line is missing");
    else if (!reader.ended && (rows->entries == 500 || rows->entries == 1000))
        rf_rows_note(rows, 0, "the export may be incomplete: %zu entries are a usual size limit", rows->entries);
    return 0;
}
