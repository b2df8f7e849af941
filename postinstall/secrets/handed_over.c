/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/secrets/handed_over.h"

#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"

#include <string.h>
#include <sys/stat.h>

#define SUFFIX ".age"

static bool belongs_to(const char *name, const char *wanted)
{
    const size_t length = wanted ? strlen(wanted) : 0;
    return !wanted || (strncmp(name, wanted, length) == 0 && (name[length] == '.' || !name[length]));
}

static void add_below(json_t *names, const char *root, const char *prefix, const char *wanted)
{
    rf_autofree char *directory = rf_format("%s" RF_STATE_HANDOVER "/%s", root, prefix);
    for (rf_autolisting entry = rf_list_directory(directory); rf_listing_next(&entry);) {
        const char *suffix = strrchr(entry.name, '.');
        if (!suffix || strcmp(suffix, SUFFIX) != 0)
            continue;
        rf_autofree char *name = rf_format("%s%.*s", prefix, (int)(suffix - entry.name), entry.name);
        if (belongs_to(name, wanted))
            json_array_append_new(names, json_string(name));
    }
}

static time_t delivered(const char *root, const char *name)
{
    struct stat status;
    rf_autofree char *path = rf_handed_over_path(root, name);
    return stat(path, &status) == 0 ? status.st_mtime : 0;
}

/* A guest's later deliveries, GUEST.DIGEST, go by time, so that the valid password is the last. */
static int by_name(const void *left, const void *right, void *root)
{
    const char *a = json_string_value(*(json_t *const *)left), *b = json_string_value(*(json_t *const *)right);
    const time_t later = strncmp(a, b, strcspn(a, ".") + 1) == 0 ? delivered(root, a) - delivered(root, b) : 0;
    return later ? (later > 0) - (later < 0) : strcmp(a, b);
}

json_t *rf_handed_over(const char *root, const char *wanted)
{
    rf_autojson json_t *found = json_array();
    json_t *sorted = json_array();
    add_below(found, root, "", wanted);
    add_below(found, root, "admins/", wanted);
    const size_t count = json_array_size(found);
    rf_autofree json_t **names = rf_alloc((count + 1) * sizeof(json_t *));
    for (size_t i = 0; i < count; i++)
        names[i] = json_array_get(found, i);
    qsort_r(names, count, sizeof(json_t *), by_name, (void *)root);
    for (size_t i = 0; i < count; i++)
        json_array_append(sorted, names[i]);
    return sorted;
}

char *rf_handed_over_path(const char *root, const char *name)
{
    return rf_format("%s" RF_STATE_HANDOVER "/%s" SUFFIX, root, name);
}

int rf_handed_over_remove(const char *root, const char *guest, rf_error **err)
{
    rf_autojson json_t *names = rf_handed_over(root, guest); /* a guest's name has no dot, so none is another guest's */
    for (size_t i = 0; i < json_array_size(names); i++) {
        rf_autofree char *path = rf_handed_over_path(root, json_string_value(json_array_get(names, i)));
        if (rf_remove_file(path, err) < 0)
            return -1;
    }
    return 0;
}
