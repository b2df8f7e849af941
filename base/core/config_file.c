/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/config_file.h"

#include "base/core/memory.h"

#include <string.h>

bool rf_config_file_is(const char *root, const char *path, const char *text)
{
    rf_autofree char *full = rf_format("%s%s", root, path);
    rf_autosecret char *found = NULL;
    if (!text)
        return !rf_exists(full);
    return rf_read_file(full, strlen(text) + 1, &found, NULL, NULL) == 0 && strcmp(found, text) == 0;
}

int rf_config_file_set(const char *root, const char *path, const char *text, mode_t mode, rf_error **err)
{
    rf_autofree char *full = rf_format("%s%s", root, path), *directory = rf_strdup(full);
    if (rf_config_file_is(root, path, text))
        return 0;
    if (!text)
        return rf_remove_file(full, err);
    *strrchr(directory, '/') = '\0';
    return rf_make_dirs(directory, 0755, err) < 0 ? -1 : rf_write_file(full, text, strlen(text), mode, err);
}

char *rf_config_next(const char **cursor, const char *key)
{
    rf_autofree char *start = rf_format("\n%s=", key);
    const char *found = *cursor ? strstr(*cursor, start) : NULL;
    if (!found)
        return NULL;
    *cursor = found + strlen(start);
    return rf_format("%.*s", (int)strcspn(*cursor, "\n"), *cursor);
}

char *rf_config_value(const char *text, const char *key)
{
    return rf_config_next(&text, key);
}
