/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/files.h"

#include "base/core/base64.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/model/record.h"
#include "postinstall/secrets/handed_over.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>

#define GUESTS "guests/"

enum { FILE_MAX = 8 << 20 };

static const char *const leader_sets[] = {"ca", "vpn", "caddy"};

/* These describe one node's observations, or change too often to be worth a bundle. */
static const char *const local_files[] = {
    "vpn/applied",
    "caddy/locks",
    "*.rf-new",
    "*.local",
};

static const char *guest_of(const char *set)
{
    return rf_starts_with(set, GUESTS) ? set + strlen(GUESTS) : NULL;
}

static char *full_path(const char *root, const char *path)
{
    return rf_format("%s" RF_STATE_DIR "/%s", root, path);
}

const char *rf_files_owner(const json_t *bundle, const char *set)
{
    if (guest_of(set))
        return rf_json_string(json_object_get(json_object_get(bundle, "guests"), guest_of(set)), "node");
    return rf_json_string(bundle, "leader");
}

static bool is_local(const char *path)
{
    for (size_t i = 0; i < RF_COUNT(local_files); i++)
        if (fnmatch(local_files[i], path, 0) == 0)
            return true;
    return guest_of(path) && !rf_guest_file_has(strrchr(path, '/') + 1, RF_RECORD_SHARED);
}

static void list_directory(const char *root, const char *directory, json_t *paths)
{
    rf_autofree char *full = full_path(root, directory);
    rf_autodir DIR *entries = opendir(full);
    for (struct dirent *entry; entries && (entry = readdir(entries));) {
        struct stat status;
        rf_autofree char *path = rf_format("%s/%s", directory, entry->d_name);
        if (rf_same(entry->d_name, ".") || rf_same(entry->d_name, "..") || is_local(path) ||
            fstatat(dirfd(entries), entry->d_name, &status, AT_SYMLINK_NOFOLLOW) < 0)
            continue;
        if (S_ISDIR(status.st_mode))
            list_directory(root, path, paths);
        else if (S_ISREG(status.st_mode))
            json_array_append_new(paths, json_string(path));
    }
}

static json_t *list_set(const char *root, const char *set)
{
    json_t *paths = json_array();
    list_directory(root, set, paths);
    rf_autojson json_t *names = guest_of(set) ? rf_handed_over(root, guest_of(set)) : NULL;
    for (size_t i = 0; i < json_array_size(names); i++)
        json_array_append_new(paths, json_sprintf("handover/%s.age", json_string_value(json_array_get(names, i))));
    return paths;
}

/* The modification time is kept because a rollback compares it with the age of a snapshot. */
static int read_entry(const char *root, const char *path, json_t *entries, rf_error **err)
{
    rf_autofree char *full = full_path(root, path);
    rf_autosecret char *data = NULL;
    struct stat status;
    size_t size;
    if (stat(full, &status) < 0)
        return errno == ENOENT ? 0 : rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", full);
    if (rf_read_file(full, FILE_MAX, &data, &size, err) < 0)
        return -1;
    rf_autosecret char *text = rf_base64_encode(data, size);
    json_object_set_new(entries, path,
                        json_pack("{s:s,s:i,s:I,s:I}", "data", text, "mode", (int)(status.st_mode & 0777), "seconds",
                                  (json_int_t)status.st_mtim.tv_sec, "nanoseconds",
                                  (json_int_t)status.st_mtim.tv_nsec));
    return 0;
}

static json_t *entries_of(const json_t *bundle, const char *set)
{
    return json_object_get(json_object_get(json_object_get(bundle, "files"), set), "entries");
}

static int add_if_changed(const char *root, const json_t *bundle, const char *set, const char *self, json_t *changed,
                          rf_error **err)
{
    if (!rf_same(rf_files_owner(bundle, set), self))
        return 0;
    rf_autojson json_t *paths = list_set(root, set), *entries = json_object();
    for (size_t i = 0; i < json_array_size(paths); i++)
        if (read_entry(root, json_string_value(json_array_get(paths, i)), entries, err) < 0)
            return -1;
    /* A node that has lost a directory must not erase the other nodes' copies. */
    if (json_object_size(entries) && !json_equal(entries, entries_of(bundle, set)))
        json_object_set_new(changed, set, json_pack("{s:s,s:O}", "writer", self, "entries", entries));
    return 0;
}

json_t *rf_files_changed(const char *root, const json_t *bundle, const char *self, rf_error **err)
{
    rf_autojson json_t *changed = json_object();
    const char *name;
    json_t *guest;
    for (size_t i = 0; i < RF_COUNT(leader_sets); i++)
        if (add_if_changed(root, bundle, leader_sets[i], self, changed, err) < 0)
            return NULL;
    json_object_foreach(json_object_get(bundle, "guests"), name, guest)
    {
        rf_autofree char *set = rf_format(GUESTS "%s", name);
        if (add_if_changed(root, bundle, set, self, changed, err) < 0)
            return NULL;
    }
    return RF_STEAL(changed);
}

static bool is_set(const char *set)
{
    for (size_t i = 0; i < RF_COUNT(leader_sets); i++)
        if (rf_same(set, leader_sets[i]))
            return true;
    return guest_of(set) && *guest_of(set) && !strpbrk(guest_of(set), "./");
}

static bool belongs_to(const char *path, const char *set)
{
    rf_autofree char *directory = rf_format("%s/", set);
    rf_autofree char *handover = guest_of(set) ? rf_format("handover/%s.", guest_of(set)) : NULL;
    return !strstr(path, "/../") && (strstr(path, directory) == path || (handover && strstr(path, handover) == path));
}

static int write_entry(const char *root, const char *set, const char *path, const json_t *entry, rf_error **err)
{
    size_t size;
    rf_autosecret char *data = rf_base64_decode(rf_json_string(entry, "data"), &size);
    if (!data || !belongs_to(path, set))
        return rf_fail(err, RF_FAILED, "the bundle has an invalid file entry %s", path);
    rf_autofree char *full = full_path(root, path);
    rf_autofree char *directory = rf_format("%.*s", (int)(strrchr(full, '/') - full), full);
    const struct timespec modified = {rf_json_integer(entry, "seconds", 0), rf_json_integer(entry, "nanoseconds", 0)};
    const struct timespec times[] = {modified, modified};
    if (rf_make_dirs(directory, 0700, err) < 0 ||
        rf_write_file(full, data, size, (mode_t)rf_json_integer(entry, "mode", 0600) & 0777, err) < 0)
        return -1;
    if (utimensat(AT_FDCWD, full, times, AT_SYMLINK_NOFOLLOW) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot set the modification time of %s", full);
    return 0;
}

/* NULL entries remove the set. */
static int install_set(const char *root, const char *set, json_t *entries, rf_error **err)
{
    const char *path;
    json_t *entry;
    if (!is_set(set)) /* added by a newer version */
        return 0;
    json_object_foreach(entries, path, entry)
    {
        if (write_entry(root, set, path, entry, err) < 0)
            return -1;
    }
    rf_autojson json_t *paths = list_set(root, set);
    for (size_t i = 0; i < json_array_size(paths); i++) {
        path = json_string_value(json_array_get(paths, i));
        rf_autofree char *full = full_path(root, path);
        if (!json_object_get(entries, path) && rf_remove_file(full, err) < 0)
            return -1;
    }
    rf_autofree char *directory = full_path(root, set);
    return !entries && guest_of(set) ? rf_remove_tree(directory, err) : 0;
}

int rf_files_install(const char *root, const json_t *previous, const json_t *next, const char *self, rf_error **err)
{
    const char *set;
    json_t *value;
    json_object_foreach(json_object_get(next, "files"), set, value)
    {
        /* The owner's own files are at least as new as any bundle. */
        const bool own = rf_same(rf_files_owner(previous, set), self) &&
                         (rf_same(rf_json_string(value, "writer"), self) || rf_same(rf_files_owner(next, set), self));
        if (!own && !json_equal(entries_of(previous, set), entries_of(next, set)) &&
            install_set(root, set, entries_of(next, set), err) < 0)
            return -1;
    }
    json_object_foreach(json_object_get(previous, "files"), set, value)
    {
        if (!rf_files_owner(next, set) && !rf_same(rf_files_owner(previous, set), self) &&
            install_set(root, set, NULL, err) < 0)
            return -1;
    }
    return 0;
}
