/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/alert_secrets.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/sections.h"

#include <string.h>

enum { SECRET_MAX = 4096 };

static int install(const char *root, const char *channel, const json_t *entry, rf_error **err)
{
    const char *secret = rf_json_string(entry, "secret"), *login = rf_json_string(entry, "login");
    rf_autofree char *directory = rf_format("%s" RF_ALERT_SECRETS, root);
    rf_autofree char *path = rf_format("%s/%s", directory, channel);
    rf_autofree char *mark = rf_format(RF_ALERT_SECRETS "/%s.login", channel);
    if (!secret || strpbrk(channel, "./") || (rf_exists(path) && (!login || rf_config_file_is(root, mark, login))))
        return 0;
    if (rf_make_dirs(directory, 0700, err) < 0 || rf_write_file(path, secret, strlen(secret), 0600, err) < 0)
        return -1;
    rf_append(&path, RF_ALERT_ACCOUNT);
    return rf_remove_file(path, err) < 0 ? -1 : rf_config_file_set(root, mark, login, 0600, err);
}

int rf_alert_secrets_install(const char *root, const json_t *bundle, rf_error **err)
{
    const char *channel;
    json_t *entry;
    if (!rf_sections_followed(root, "monitoring")) /* its own section may name another mail server */
        return 0;
    json_object_foreach(rf_bundle_entry(bundle, "secrets", "alerts"), channel, entry)
    {
        if (install(root, channel, entry, err) < 0)
            return -1;
    }
    return 0;
}

static void offer(const char *root, const char *channel, const json_t *bundle, json_t *patch)
{
    rf_autofree char *path = channel ? rf_format("%s" RF_ALERT_SECRETS "/%s", root, channel) : NULL;
    rf_autosecret char *secret = NULL;
    if (path && !json_object_get(rf_bundle_entry(bundle, "secrets", "alerts"), channel) &&
        rf_read_file(path, SECRET_MAX, &secret, NULL, NULL) == 0)
        json_object_set_new(patch, channel, json_pack("{s:s}", "secret", secret));
}

json_t *rf_alert_secrets_offered(const char *root, const rf_profile *profile, const json_t *bundle)
{
    json_t *patch = json_object();
    if (!rf_sections_followed(root, "monitoring"))
        return patch;
    offer(root, profile->monitoring.email.user ? RF_ALERT_EMAIL : NULL, bundle, patch);
    for (size_t i = 0; i < profile->monitoring.webhooks_count; i++)
        offer(root, profile->monitoring.webhooks[i].name, bundle, patch);
    return patch;
}
