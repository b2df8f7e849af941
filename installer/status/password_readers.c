/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/password_readers.h"

#include "base/core/base64.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/host/password_history.h"

#include <string.h>

enum { FILE_MAX = 1 << 20 };

/* The header is text, up to the first NUL of the binary rest. */
static char *dearmor(const char *path)
{
    rf_autofree char *text = NULL, *encoded = NULL;
    size_t length = 0, size;
    rf_read_file(path, FILE_MAX, &text, NULL, NULL);
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
        if (*line != '-')
            rf_append_at(&encoded, &length, "%s", line);
    return encoded ? rf_base64_decode(encoded, &size) : NULL;
}

/* age tags a recipient with the first 32 bits of its key's SHA-256, so five characters equal the fingerprint's. */
static void add_readers(json_t *readers, const char *name, const char *path, char *header)
{
    rf_autofree char *where = rf_format(
        "the recipients of the password of %s (for a new one, delete %s and run 'sudo richtfest apply --node')", name,
        path);
    char tag[6];
    if (!header)
        json_array_append_new(readers, json_pack("{s:s,s:s}", "prefix", "", "where", where));
    for (char *rest = header, *line; (line = strsep(&rest, "\n")) && strncmp(line, "---", 3) != 0;)
        if (sscanf(line, "-> ssh-%*s %5[A-Za-z0-9+/]", tag) == 1)
            json_array_append_new(readers, json_pack("{s:s+,s:s}", "prefix", "SHA256:", tag, "where", where));
}

json_t *rf_password_readers(const rf_node_model *model)
{
    json_t *readers = json_array();
    for (size_t i = 0; i < model->admins_count; i++) {
        const char *name = model->admins[i].asked->name;
        const enum rf_password_origin origin = rf_password_origin(&model->admins[i]);
        rf_autofree char *path = rf_node_path(model, RF_STATE_HANDOVER "/admins/%s.age", name);
        rf_autofree char *header = origin == RF_PASSWORD_GENERATED ? dearmor(path) : NULL;
        if (origin == RF_PASSWORD_GENERATED || origin == RF_PASSWORD_RETIRED)
            add_readers(readers, name, path, header);
    }
    return readers;
}
