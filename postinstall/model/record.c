/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/record.h"

#include "base/core/config_file.h"
#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/model/node.h"

#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>

#define STATE RF_STATE_DIR "/"
#define GUEST RF_STATE_GUESTS "/*/"
#define BOOT RF_RUN_DIR "/"

enum {
    KIB = 1 << 10,
    MIB = 1 << 20,
    STRICT = RF_RECORD_STRICT,
    IF_CHANGED = RF_RECORD_IF_CHANGED,
    OPEN_DIRECTORY = RF_RECORD_OPEN_DIRECTORY,
    LOCK = RF_RECORD_LOCK,
    ORDERED_LOCK = RF_RECORD_ORDERED_LOCK,
    SHARED = RF_RECORD_SHARED,
    SAVED = RF_RECORD_SAVED,
    RESET = RF_RECORD_RESET,
    OBSERVED = RF_RECORD_OBSERVED,
    OUTLASTS_RESTORE = RF_RECORD_OUTLASTS_RESTORE,
    ENDS_LOGINS = RF_RECORD_ENDS_LOGINS,
};

static const struct row {
    const char *path;
    int limit, format;
    unsigned flags;
    const char *content;
} rows[RF_RECORD_KINDS] = {
#define RECORD(name, ...) {__VA_ARGS__},
#include "postinstall/model/record_table.h"
#undef RECORD
};

struct rf_record rf_record(const char *root, enum rf_record_kind kind, const char *key)
{
    return (struct rf_record){root, kind, .key = key};
}

struct rf_record rf_record_in_state(const char *state, enum rf_record_kind kind, const char *key)
{
    return (struct rf_record){state, kind, key, .in_state = true};
}

struct rf_record rf_guest_record(const struct rf_node_guest *guest, enum rf_record_kind kind)
{
    return rf_record(guest->node->root, kind, guest->asked->name);
}

char *rf_record_path(struct rf_record record)
{
    const char *rest = rows[record.kind].path + (record.in_state ? strlen(RF_STATE_DIR) : 0);
    const char *values[] = {record.key, record.part}, *star;
    char *path = rf_strdup(record.root);
    for (size_t i = 0; i < RF_COUNT(values) && (star = strchr(rest, '*')); i++, rest = star + 1)
        rf_append(&path, "%.*s%s", (int)(star - rest), rest, values[i] ?: "*");
    rf_append(&path, "%s", rest);
    return path;
}

char *rf_record_directory(struct rf_record record)
{
    char *path = rf_record_path(record);
    *strrchr(path, '/') = '\0';
    return path;
}

const char *rf_record_file(enum rf_record_kind kind)
{
    return strrchr(rows[kind].path, '/') + 1;
}

bool rf_record_has(enum rf_record_kind kind, enum rf_record_flag flag)
{
    return rows[kind].flags & flag;
}

bool rf_record_exists(struct rf_record record)
{
    rf_autofree char *path = rf_record_path(record);
    return rf_exists(path);
}

time_t rf_record_time(struct rf_record record)
{
    rf_autofree char *path = rf_record_path(record);
    struct stat status;
    return stat(path, &status) == 0 ? status.st_mtime : 0;
}

json_t *rf_record_load_from(enum rf_record_kind kind, const char *path, rf_error **err)
{
    rf_autojson json_t *document = rf_json_load(path, (size_t)rows[kind].limit, err);
    if (!document || !rows[kind].format || rf_json_integer(document, "format", 0) == rows[kind].format)
        return RF_STEAL(document);
    rf_fail(err, RF_FAILED, "%s has an unknown format", path);
    return NULL;
}

int rf_record_read(struct rf_record record, json_t **ret_document, rf_error **err)
{
    rf_autofree char *path = rf_record_path(record);
    const bool strict = rf_record_has(record.kind, RF_RECORD_STRICT);
    if (!rf_exists(path))
        return 0;
    *ret_document = rf_record_load_from(record.kind, path, strict ? err : NULL);
    return *ret_document ? 1 : strict && rf_exists(path) ? -1 : 0;
}

json_t *rf_record_load(struct rf_record record)
{
    rf_autofree char *path = rf_record_path(record);
    return rf_record_load_from(record.kind, path, NULL);
}

char *rf_record_string(struct rf_record record, const char *key)
{
    rf_autojson json_t *document = rf_record_load(record);
    return rf_strdup(rf_json_string(document, key));
}

char *rf_record_text(struct rf_record record)
{
    rf_autofree char *path = rf_record_path(record);
    char *text = NULL;
    return rf_read_file(path, (size_t)rows[record.kind].limit, &text, NULL, NULL) == 0 ? text : NULL;
}

char *rf_record_line(struct rf_record record)
{
    rf_autofree char *path = rf_record_path(record);
    return rf_read_line(path);
}

/* Returns the record's path, once its directory exists. */
static char *prepare(struct rf_record record, rf_error **err)
{
    rf_autofree char *directory = rf_record_directory(record);
    const mode_t mode = rf_record_has(record.kind, RF_RECORD_OPEN_DIRECTORY) ? 0755 : 0700;
    return rf_make_dirs(directory, mode, err) < 0 ? NULL : rf_record_path(record);
}

int rf_record_write(struct rf_record record, const char *text, rf_error **err)
{
    rf_autofree char *path = prepare(record, err);
    if (path && rf_record_has(record.kind, RF_RECORD_IF_CHANGED) && rf_config_file_is("", path, text))
        return 0;
    return path ? rf_write_file(path, text, strlen(text), 0600, err) : -1;
}

int rf_record_save(struct rf_record record, const json_t *document, rf_error **err)
{
    rf_autosecret char *text = rf_json_text(document);
    return rf_record_write(record, text, err);
}

int rf_record_remove(struct rf_record record, rf_error **err)
{
    rf_autofree char *path = rf_record_path(record);
    return rf_remove_file(path, err);
}

/* No key has a dot, so "crm.failed-move.json" is no record of "crm.failed-move". */
json_t *rf_record_keys(const char *root, enum rf_record_kind kind)
{
    rf_autofree char *pattern = rf_record_path(rf_record(root, kind, NULL));
    const size_t start = strlen(root) + strcspn(rows[kind].path, "*");
    json_t *keys = json_array();
    for (rf_autolisting found = rf_list_matches(pattern); rf_listing_next(&found);) {
        rf_autofree char *key = rf_format("%.*s", (int)strcspn(found.path + start, "./"), found.path + start);
        rf_autofree char *own = rf_record_path(rf_record(root, kind, key));
        if (rf_same(own, found.path))
            json_array_append_new(keys, json_string(key));
    }
    return keys;
}

int rf_record_lock(struct rf_record record, const char *what, struct rf_lock *ret_lock, rf_error **err)
{
    rf_autofree char *path = prepare(record, err);
    return path ? rf_lock_take(path, what, NULL, NULL, ret_lock, NULL, err) : -1;
}

int rf_record_try_lock(struct rf_record record, const char *what, struct rf_lock *ret_lock, rf_error **err)
{
    rf_autofree char *path = prepare(record, err);
    return path ? rf_lock_try(path, what, ret_lock, err) : -1;
}

char *rf_guest_directory(const char *root, const char *name)
{
    return rf_record_directory(rf_record(root, RF_REC_SETTLED, name));
}

json_t *rf_guest_directories(const char *root)
{
    rf_autofree char *pattern = rf_guest_directory(root, NULL);
    json_t *names = json_array();
    for (rf_autolisting found = rf_list_matches(pattern); rf_listing_next(&found);)
        json_array_append_new(names, json_string(found.name));
    return names;
}

bool rf_guest_file_has(const char *file, enum rf_record_flag flag)
{
    for (enum rf_record_kind kind = 0; kind < RF_RECORD_KINDS; kind++)
        if (rf_starts_with(rows[kind].path, GUEST) && fnmatch(rf_record_file(kind), file, 0) == 0)
            return rf_record_has(kind, flag);
    return flag == RF_RECORD_SHARED || (flag == RF_RECORD_SAVED && *file != '.');
}

int rf_guest_records_remove(const char *root, const char *name, enum rf_record_flag flag, rf_error **err)
{
    for (enum rf_record_kind kind = 0; kind < RF_RECORD_KINDS; kind++)
        if (rf_record_has(kind, flag) && rf_record_remove(rf_record(root, kind, name), err) < 0)
            return -1;
    return 0;
}

static bool is_guest_file(const struct row *row)
{
    return rf_starts_with(row->path, GUEST);
}

static const char *mark(const struct row *row, unsigned flag)
{
    return row->flags & flag ? " yes " : " ";
}

char *rf_record_reference(void)
{
    char *text =
        rf_strdup("# Stored records\n\n<!-- Generated by `make docs` from postinstall/model/record_table.h. -->\n\n"
                  "Only root can read these files. A `*` stands for a name, such as a guest's.\n\n"
                  "## A guest's files\n\nThey are in `" RF_STATE_GUESTS "/GUEST/`. A rollback or restore "
                  "resets some, so that the next `apply` repeats their work.\n\n"
                  "| File | Content | Shared with the cluster | In backups and copies | Reset | "
                  "Removed by a move |\n|---|---|---|---|---|---|\n");
    const struct row *row, *end = rows + RF_RECORD_KINDS;
    for (row = rows; is_guest_file(row); row++)
        rf_append(&text, "| `%s` | %s |%s|%s|%s|%s|\n", row->path + strlen(GUEST), row->content, mark(row, SHARED),
                  mark(row, SAVED), mark(row, RESET), mark(row, OBSERVED));
    rf_append(&text, "\n## The node's records\n\nA damaged record counts as absent, unless it is required.\n\n"
                     "| Path | Content | Required |\n|---|---|---|\n");
    for (; row < end && !(row->flags & ORDERED_LOCK); row++)
        rf_append(&text, "| `%s` | %s |%s|\n", row->path, row->content, mark(row, STRICT));
    rf_append(&text, "\n## Lock order\n\nA process takes the locks in `" RF_RUN_DIR "` in this order.\n\n"
                     "| Lock | Protects |\n|---|---|\n");
    for (; row < end && (row->flags & ORDERED_LOCK); row++)
        rf_append(&text, "| `%s` | %s |\n", row->path + strlen(BOOT), row->content);
    return text;
}
