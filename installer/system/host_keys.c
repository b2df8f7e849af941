/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/system/host_keys.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "profiles/values/sshkey.h"

#include <string.h>

json_t *rf_host_keys_read(const char *state)
{
    static const char *const types[] = {RF_HOST_KEY_TYPES};
    json_t *keys = json_array();
    for (size_t i = 0; i < RF_COUNT(types); i++) {
        rf_autofree char *path = rf_format("%s/ssh/ssh_host_%s_key.pub", state, types[i]);
        rf_autofree char *line = rf_read_line(path), *known = line ? rf_ssh_key_fingerprint(line) : NULL;
        if (!known)
            continue;
        char *comment = strchr(strchr(line, ' ') + 1, ' ');
        if (comment)
            *comment = '\0'; /* of no use in known_hosts */
        json_array_append_new(keys, json_string(line));
    }
    return keys;
}

char *rf_host_keys_text(const json_t *keys)
{
    char *text = NULL;
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const char *line = json_string_value(json_array_get(keys, i));
        rf_autofree char *fingerprint = rf_ssh_key_fingerprint(line);
        rf_append(&text, "%sSSH host key %s (%.*s)", text ? "\n" : "", fingerprint, (int)strcspn(line, " "), line);
    }
    return text;
}
