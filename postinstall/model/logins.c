/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/logins.h"

#include "base/core/config_file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/model/record.h"

#include <fnmatch.h>
#include <string.h>

bool rf_is_login_file(const char *file)
{
    return strcmp(file, RF_MAIL_LOGIN) == 0 || fnmatch(RF_DIRECTORY_LOGINS, file, FNM_PATHNAME) == 0 ||
           fnmatch(RF_POOL_LOGINS, file, FNM_PATHNAME) == 0;
}

char *rf_login_password(const rf_node_model *model, const char *file, const json_t *account)
{
    rf_autofree char *path = rf_node_path(model, RF_STATE_DIR "/%s", file);
    rf_autojson json_t *stored = account ? rf_record_load_from(RF_REC_LOGIN, path, NULL) : NULL;
    rf_autosecret char *password = rf_strdup(rf_json_string(stored, "password"));
    json_object_del(stored, "password");
    return json_equal(stored, account) ? RF_STEAL(password) : NULL;
}

int rf_login_store(const char *root, const char *file, const json_t *login, rf_error **err)
{
    if (!rf_is_login_file(file) || !rf_json_string(login, "password"))
        return rf_fail(err, RF_USAGE, "invalid login");
    return rf_record_save(rf_record(root, RF_REC_LOGIN, strchr(file, '/') + 1), login, err);
}
