/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The users and groups of a CSV or LDIF file, in one shape. An LDIF attribute is a column. Only the values of known
 * columns are kept, and the limits apply while reading. */
#pragma once

#include "base/core/json.h"

#define RF_ROWS_GROUPS 20000
#define RF_ROWS_VALUES 1000000
#define RF_ROWS_VALUE_BYTES 2048 /* unless it is a list */

/* What a column holds. It may have several roles. */
enum {
    RF_COLUMN_NAME = 1 << 0, /* of the account */
    RF_COLUMN_GIVEN = 1 << 1,
    RF_COLUMN_SURNAME = 1 << 2,
    RF_COLUMN_DISPLAY = 1 << 3,
    RF_COLUMN_ANY_NAME = 1 << 4, /* "Name", until the other columns tell which */
    RF_COLUMN_MAIL = 1 << 5,
    RF_COLUMN_PROXIES = 1 << 6, /* Exchange's list of addresses */
    RF_COLUMN_GROUPS = 1 << 7,

    RF_COLUMN_ENABLED = 1 << 8,
    RF_COLUMN_DISABLED = 1 << 9,
    RF_COLUMN_STATUS = 1 << 10,  /* in words */
    RF_COLUMN_REMOVED = 1 << 11, /* when the account was deleted or locked */
    RF_COLUMN_CONTROL = 1 << 12,
    RF_COLUMN_SAMBA_FLAGS = 1 << 13,
    RF_COLUMN_KDC_FLAGS = 1 << 14,
    RF_COLUMN_EXPIRES = 1 << 15,
    RF_COLUMN_EXPIRES_DAYS = 1 << 16, /* since 1970 */
    RF_COLUMN_EXPIRES_SECONDS = 1 << 17,
    RF_COLUMN_SYSTEM = 1 << 18,
    RF_COLUMN_TYPE = 1 << 19,

    RF_COLUMN_DN = 1 << 20,
    RF_COLUMN_CLASS = 1 << 21,
    RF_COLUMN_CHANGE = 1 << 22,
    RF_COLUMN_GROUP_NAME = 1 << 23,
    RF_COLUMN_MEMBERS = 1 << 24,
    RF_COLUMN_GID = 1 << 25,
    RF_COLUMN_SID = 1 << 26,     /* as text */
    RF_COLUMN_PRIMARY = 1 << 27, /* the SID or RID of the primary group */
    RF_COLUMN_GROUP_TYPE = 1 << 28,
    RF_COLUMN_SERVICE = 1 << 29, /* a service principal name */
    RF_COLUMN_UID = 1 << 30,     /* LDIF's uid, which memberUid refers to */

    RF_COLUMNS_SINGLE = RF_COLUMN_NAME | RF_COLUMN_GIVEN | RF_COLUMN_SURNAME | RF_COLUMN_DISPLAY | RF_COLUMN_MAIL,
    RF_COLUMNS_PERSON = RF_COLUMN_ENABLED - 1,
    RF_COLUMNS_STATE = RF_COLUMN_SYSTEM - RF_COLUMN_ENABLED,
    RF_COLUMNS_STRUCTURE = 2 * RF_COLUMN_SERVICE - RF_COLUMN_DN,
};

/* Of several columns with one role, the first in this order is used. */
enum rf_column_rank { RF_RANK_FIRST, RF_RANK_EXACT, RF_RANK_USUAL, RF_RANK_PRINCIPAL, RF_RANK_VAGUE };

/* What a column may show about an account, even if none of its values is imported. */
enum rf_column_sign { RF_SIGN_NONE, RF_SIGN_GUEST, RF_SIGN_LOCK, RF_SIGN_FOLDER };

struct rf_column {
    char *title; /* printable */
    unsigned roles;
    enum rf_column_rank rank;
    enum rf_column_sign sign;
    bool ignored;     /* by --columns */
    bool or_id;       /* an account name that may also be a staff number or a UUID */
    bool is_rid;      /* a bare number in it is the last part of a SID */
    bool reversed;    /* --columns says the opposite of its title */
    bool has_words;   /* other than yes and no */
    bool named;       /* in --columns */
    bool filled;      /* by a user or group */
    size_t users;     /* who have a value in it */
    bool says_active; /* for some user, so that an empty cell may mean the opposite */
    bool or_surname;  /* a display name that may also be just the surname */
    unsigned plain;   /* the roles that the title would have without its remark, as in "Email (manager)" */
    unsigned hints;   /* without a role: the states that it may hold */
    bool telling;     /* its title is about the state, so that a value that is not understood is a hint too */
};

struct rf_cell {
    size_t column;
    char *text; /* trimmed, never empty, and UTF-8 only after rf_rows_decode() */
};

struct rf_record {
    size_t line;
    bool group;                /* or else a user */
    char *problem;             /* or NULL */
    size_t sign, ignored_sign; /* the number, from 1, of a column that shows its sign; or 0 */
    struct rf_cell *cells;
    size_t count;
};

struct rf_rows {
    const char *encoding; /* --encoding, or NULL */
    json_t *named;        /* --columns, from rf_columns_parse() */
    bool ldif;
    struct rf_column *columns;
    struct rf_record *records, next; /* `next` is being read */
    size_t column_count, record_count, users, entries, values;
    json_t *skipped, *notes; /* [{line, message}]; a note on the whole file has no line */
    json_t *noted;           /* the set of the notes' messages */
};

void rf_rows_clear(struct rf_rows *rows);

/* Read a text with LF line ends into `rows`. LDIF is changed in place. */
bool rf_rows_are_ldif(const char *text);
int rf_rows_read_ldif(struct rf_rows *rows, char *text, rf_error **err);
int rf_rows_read_csv(struct rf_rows *rows, const char *text, rf_error **err);

/* For these readers: add a column, add a value to `next`, and keep `next` if it is a user or group. */
int rf_rows_add_column(struct rf_rows *rows, const char *title, rf_error **err);
int rf_rows_add(struct rf_rows *rows, size_t column, const char *bytes, size_t size, rf_error **err);
int rf_rows_finish(struct rf_rows *rows, rf_error **err);

/* The cell's text if its column has one of the roles, or else NULL. */
const char *rf_rows_cell(const struct rf_rows *rows, const struct rf_record *record, size_t cell, unsigned roles);

/* The first cell of the best column with one of the roles, or its text. NULL if the record has none. */
const struct rf_cell *rf_rows_best(const struct rf_rows *rows, const struct rf_record *record, unsigned roles);
const char *rf_rows_value(const struct rf_rows *rows, const struct rf_record *record, unsigned roles);

/* The RID of a domain's SID (S-1-5-21-A-B-C-RID) or of a bare number. 0 for any other text, and for NULL. */
unsigned long rf_rows_domain_rid(const char *sid);

/* Whether `text`, which may be NULL, is one of "a|b|c" in any case. All non-ASCII letters count as the same, so that
 * the encoding need not be known. */
bool rf_rows_is_any(const char *text, const char *words);

/* These may quote the file. `line` is 0 for the whole file, and a note is added only once. A refusal returns -1. */
void rf_rows_report(json_t *list, size_t line, const char *format, ...) RF_PRINTF(3, 4);
void rf_rows_note(struct rf_rows *rows, size_t line, const char *format, ...) RF_PRINTF(3, 4);
int rf_rows_refuse(rf_error **err, const char *format, ...) RF_PRINTF(2, 3);
