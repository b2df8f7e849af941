/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/password_readers.h"

#include "base/core/base64.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"

#include <shadow.h>
#include <string.h>
#include <sys/stat.h>

enum { FILE_MAX = 1 << 20, DAY = 24 * 3600 };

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
static void add_readers(json_t *readers, const char *name, const char *path)
{
    rf_autofree char *header = dearmor(path);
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

/* shadow(5) has only the day of the last change. */
static bool may_be_generated(const struct spwd *account, const char *path)
{
    struct stat status;
    return *account->sp_pwdp == '$' && (stat(path, &status) < 0 || account->sp_lstchg <= status.st_mtime / DAY);
}

json_t *rf_password_readers(const rf_node_model *model)
{
    rf_autofree char *shadow = rf_node_path(model, "/etc/shadow");
    rf_autofile FILE *file = fopen(shadow, "re");
    json_t *readers = json_array();
    for (const struct spwd *account; file && (account = fgetspent(file));) {
        rf_autofree char *path = rf_node_path(model, RF_STATE_HANDOVER "/admins/%s.age", account->sp_namp);
        for (size_t i = 0; i < model->admins_count; i++)
            if (strcmp(model->admins[i].asked->name, account->sp_namp) == 0 && may_be_generated(account, path))
                add_readers(readers, account->sp_namp, path);
    }
    return readers;
}
