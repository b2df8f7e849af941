/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/mail.h"

#include "base/core/json.h"
#include "base/core/memory.h"

json_t *rf_mail_account(const rf_profile *profile)
{
    const struct rf_smtp_address address = rf_smtp_address(profile->mail.server);
    return json_pack("{s:s,s:s}", "host", address.host, "user", profile->mail.user);
}

char *rf_mail_password(const rf_node_model *model)
{
    rf_autojson json_t *account = model->profile->mail.server ? rf_mail_account(model->profile) : NULL;
    return rf_login_password(model, RF_MAIL_LOGIN, account);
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
