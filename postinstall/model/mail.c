/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/mail.h"

#include "base/core/config_file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"

enum { LOGIN_MAX = 16384 };

json_t *rf_mail_login(const rf_profile *profile, const char *password)
{
    const struct rf_smtp_address address = rf_smtp_address(profile->mail.server);
    return json_pack("{s:s,s:s,s:s}", "host", address.host, "user", profile->mail.user, "password", password);
}

char *rf_mail_password(const rf_node_model *model)
{
    rf_autofree char *path = rf_node_path(model, RF_STATE_DIR "/" RF_MAIL_LOGIN);
    rf_autojson json_t *stored = model->profile->mail.server ? rf_json_load(path, LOGIN_MAX, NULL) : NULL;
    const char *password = rf_json_string(stored, "password");
    rf_autojson json_t *wanted = password ? rf_mail_login(model->profile, password) : NULL;
    return json_equal(stored, wanted) ? rf_strdup(password) : NULL;
}

int rf_mail_login_store(const char *root, const json_t *login, rf_error **err)
{
    rf_autofree char *directory = rf_format("%s" RF_STATE_DIR "/ca", root);
    rf_autosecret char *text = rf_json_text(login);
    if (rf_make_dirs(directory, 0700, err) < 0)
        return -1;
    return rf_config_file_set(root, RF_STATE_DIR "/" RF_MAIL_LOGIN, text, 0600, err);
}

bool rf_guest_sends_mail(const struct rf_node_guest *guest)
{
    return guest->node->profile->mail.server && json_array_size(guest->recipe->mail);
}

bool rf_mail_awaits_login(const struct rf_node_guest *guest)
{
    rf_autosecret char *password = rf_mail_password(guest->node);
    return rf_guest_sends_mail(guest) && guest->node->profile->mail.user && !password;
}
