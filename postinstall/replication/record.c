/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/record.h"

#include "base/core/base64.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/backup/records.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/stream.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { FILES_MAX = 4096, PATH_BYTES = 512 };

/* `prefix` is "" or ends with a slash. */
static int pack_directory(const char *top, const char *prefix, json_t *record, rf_error **err)
{
    rf_autofree char *directory = rf_format("%s/%s", top, prefix);
    rf_autodir DIR *entries = opendir(directory);
    if (!entries)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", directory);
    for (const struct dirent *entry; (entry = readdir(entries));) {
        struct stat status;
        size_t size;
        rf_autofree char *full = rf_format("%s%s", directory, entry->d_name);
        rf_autosecret char *data = NULL;
        if (entry->d_name[0] == '.')
            continue;
        const bool nested = stat(full, &status) == 0 && S_ISDIR(status.st_mode);
        rf_autofree char *path = rf_format("%s%s%s", prefix, entry->d_name, nested ? "/" : "");
        if ((nested ? pack_directory(top, path, record, err)
                    : rf_read_file(full, RF_MESSAGE_BYTES, &data, &size, err)) < 0)
            return -1;
        rf_autosecret char *text = nested ? NULL : rf_base64_encode(data, size);
        if (text)
            json_object_set_new(record, path, json_string(text));
    }
    return 0;
}

static void remove_stage(char **path)
{
    rf_remove_tree(*path, NULL);
    free(*path);
}

json_t *rf_record_pack(const struct rf_node_guest *guest, rf_error **err)
{
    RF_CLEANUP(remove_stage) char *stage = rf_node_path(guest->node, RF_COPY_RUN_DIR "/%s.record", guest->asked->name);
    rf_autojson json_t *record = json_object();
    if (rf_remove_tree(stage, err) < 0 || rf_make_dirs(stage, 0700, err) < 0 ||
        rf_records_collect(guest, stage, err) < 0 || pack_directory(stage, "", record, err) < 0)
        return NULL;
    return RF_STEAL(record);
}

/* No component is empty or starts with a dot. */
static bool stays_inside(const char *path)
{
    const size_t length = strlen(path);
    return length && length <= PATH_BYTES && !strchr("/.", path[0]) && path[length - 1] != '/' && !strstr(path, "/.") &&
           !strstr(path, "//");
}

int rf_record_unpack(const json_t *record, const char *directory, rf_error **err)
{
    const char *path;
    json_t *text;
    if (!json_object_get(record, RF_RECORD_DOMAIN) || json_object_size(record) > FILES_MAX)
        return rf_fail(err, RF_FAILED, "invalid stream: the guest's record lacks its definition or has too many files");
    json_object_foreach((json_t *)record, path, text)
    {
        size_t size;
        rf_autosecret char *data = json_is_string(text) ? rf_base64_decode(json_string_value(text), &size) : NULL;
        if (!data || !stays_inside(path))
            return rf_fail(err, RF_FAILED, "invalid stream: the guest's record has an invalid file");
        rf_autofree char *full = rf_format("%s/%s", directory, path);
        rf_autofree char *parent = rf_format("%.*s", (int)(strrchr(full, '/') - full), full);
        if (rf_make_dirs(parent, 0700, err) < 0 || rf_write_file(full, data, size, 0600, err) < 0)
            return -1;
    }
    return 0;
}
