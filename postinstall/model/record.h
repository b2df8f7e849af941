/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads and writes the records of postinstall/model/record_table.h. Writes are atomic, and create the directory. */
#pragma once

#include "base/core/json.h"
#include "base/core/lock.h"

#include <time.h>

enum rf_record_kind {
#define RECORD(name, ...) name,
#include "postinstall/model/record_table.h"
#undef RECORD
    RF_RECORD_KINDS
};

enum rf_record_flag {
    RF_RECORD_STRICT = 1 << 0,         /* a damaged one is an error; otherwise it counts as absent */
    RF_RECORD_IF_CHANGED = 1 << 1,     /* it keeps its modification time while its content is the same */
    RF_RECORD_OPEN_DIRECTORY = 1 << 2, /* mode 0755 instead of 0700 */
    RF_RECORD_LOCK = 1 << 3,
    RF_RECORD_ORDERED_LOCK = 1 << 4, /* a lock that is held while later ones are taken */
    /* Of the files in a guest's directory: */
    RF_RECORD_SHARED = 1 << 5,           /* in the cluster's bundle */
    RF_RECORD_SAVED = 1 << 6,            /* in backups and copies */
    RF_RECORD_RESET = 1 << 7,            /* removed when the disks go back in time */
    RF_RECORD_OBSERVED = 1 << 8,         /* removed when the guest moves away; it would pass for current later */
    RF_RECORD_OUTLASTS_RESTORE = 1 << 9, /* stays until the backup's replaces it */
    RF_RECORD_ENDS_LOGINS = 1 << 10,     /* writing it ends the reuse of a successful login probe */
};

struct rf_record {
    const char *root; /* "" on a node */
    enum rf_record_kind kind;
    const char *key, *part; /* replace the stars in its path; NULL leaves one, for a pattern */
    bool in_state;          /* `root` is the state directory itself, as the installer mounts it */
};

struct rf_node_guest;

/* Records without a part. They borrow their arguments. */
struct rf_record rf_record(const char *root, enum rf_record_kind kind, const char *key);
struct rf_record rf_record_in_state(const char *state, enum rf_record_kind kind, const char *key);
struct rf_record rf_guest_record(const struct rf_node_guest *guest, enum rf_record_kind kind);

/* Its path, and the directory of that. The caller frees them. */
char *rf_record_path(struct rf_record record);
char *rf_record_directory(struct rf_record record);

/* The file name of a kind without a part, such as "lineage.json". */
const char *rf_record_file(enum rf_record_kind kind);

/* Whether it exists; and its modification time, or 0. */
bool rf_record_exists(struct rf_record record);
time_t rf_record_time(struct rf_record record);

/* Its document, its text or its first line; NULL if it is absent or damaged. The caller owns them. */
json_t *rf_record_load(struct rf_record record);
char *rf_record_text(struct rf_record record);
char *rf_record_line(struct rf_record record);

/* A string member of its document, which the caller frees; or NULL. */
char *rf_record_string(struct rf_record record, const char *key);

/* 1 with the document, which the caller owns, or 0 without one. Fails if it is damaged and its row is STRICT. */
int rf_record_read(struct rf_record record, json_t **ret_document, rf_error **err);

/* Loads a record that is stored elsewhere, as in a backup or an export. Fails if it is absent or damaged. */
json_t *rf_record_load_from(enum rf_record_kind kind, const char *path, rf_error **err);

/* Replaces it with a document, or with a text. */
int rf_record_save(struct rf_record record, const json_t *document, rf_error **err);
int rf_record_write(struct rf_record record, const char *text, rf_error **err);

/* An absent one is fine. */
int rf_record_remove(struct rf_record record, rf_error **err);

/* The keys for which a record of this kind exists, as a sorted array that the caller owns. */
json_t *rf_record_keys(const char *root, enum rf_record_kind kind);

/* rf_lock_take without a message, and rf_lock_try, for a row that is a lock. */
int rf_record_lock(struct rf_record record, const char *what, struct rf_lock *ret_lock, rf_error **err);
int rf_record_try_lock(struct rf_record record, const char *what, struct rf_lock *ret_lock, rf_error **err);

/* The directory of a guest's files, which the caller frees; and the names of the guests that have one, as an array. */
char *rf_guest_directory(const char *root, const char *name);
json_t *rf_guest_directories(const char *root);

/* Whether a file in that directory has this flag. A file without a row, such as one of a later release, is SHARED, and
 * SAVED unless it is hidden. */
bool rf_guest_file_has(const char *file, enum rf_record_flag flag);

/* Whether the row has this flag. */
bool rf_record_has(enum rf_record_kind kind, enum rf_record_flag flag);

/* Removes the guest's records that have this flag. */
int rf_guest_records_remove(const char *root, const char *name, enum rf_record_flag flag, rf_error **err);

/* The manual's page about all records, which the caller frees. */
char *rf_record_reference(void);
