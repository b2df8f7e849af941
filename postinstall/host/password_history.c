/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/host/password_history.h"

#include "base/core/config_file.h"
#include "base/core/digest.h"
#include "base/core/memory.h"
#include "base/core/paths.h"

#include <shadow.h>
#include <string.h>

#define HISTORY RF_STATE_DIR "/admin-%s.passwords" /* a digest a line, the newest first */

enum { FILE_MAX = 1 << 20 };

static bool present_digest(const struct rf_node_admin *admin, char ret_hex[RF_SHA256_HEX])
{
    rf_autofree char *path = rf_node_path(admin->node, "/etc/shadow");
    rf_autofile FILE *file = fopen(path, "re");
    for (const struct spwd *entry; file && (entry = fgetspent(file));) {
        const char *hash = entry->sp_pwdp + strspn(entry->sp_pwdp, "!");
        if (strcmp(entry->sp_namp, admin->asked->name) != 0)
            continue;
        rf_sha256(hash, strlen(hash), ret_hex);
        return *hash == '$';
    }
    return false;
}

static char *history_of(const struct rf_node_admin *admin)
{
    rf_autofree char *path = rf_node_path(admin->node, HISTORY, admin->asked->name);
    char *text = NULL;
    rf_read_file(path, FILE_MAX, &text, NULL, NULL);
    return text;
}

enum rf_password_origin rf_password_origin(const struct rf_node_admin *admin)
{
    rf_autofree char *history = history_of(admin);
    char digest[RF_SHA256_HEX];
    if (!present_digest(admin, digest))
        return RF_PASSWORD_NONE;
    const char *found = history ? strstr(history, digest) : NULL;
    return found == history ? RF_PASSWORD_GENERATED : found ? RF_PASSWORD_RETIRED : RF_PASSWORD_CHOSEN;
}

int rf_password_record(const struct rf_node_admin *admin, rf_error **err)
{
    rf_autofree char *history = history_of(admin), *path = rf_format(HISTORY, admin->asked->name);
    char digest[RF_SHA256_HEX];
    if (!present_digest(admin, digest))
        return 0;
    rf_autofree char *text = rf_format("%s\n%.*s", digest, FILE_MAX / 2, history ?: "");
    return rf_config_file_set(admin->node->root, path, text, 0600, err);
}
