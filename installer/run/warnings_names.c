/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/warnings_names.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "profiles/values/system_names.h"

#include <string.h>

/* They exist only on the controller, so no Kerberos ticket for a member has them. */
static void warn_local_group(const struct rf_node_guest *guest, const char *key, const json_t *group,
                             rf_problems *warnings)
{
    static const char *const local[] = {"Account Operators", "Administrators",       "Backup Operators",
                                        "Print Operators",   "Remote Desktop Users", "Server Operators"};
    for (size_t i = 0; i < RF_COUNT(local); i++)
        if (strcasecmp(json_string_value(group) ?: "", local[i]) == 0)
            rf_profile_problem(guest->node->profile, warnings, key,
                               "%s is a built-in local group, which %s cannot resolve, so its members get no access; "
                               "use a group of your own",
                               local[i], guest->asked->name);
}

static void warn_share_groups(const struct rf_node_guest *guest, const char *key, rf_problems *warnings)
{
    const json_t *shares = json_object_get(guest->settings, "shares");
    rf_autojson json_t *groups = json_array();
    json_array_extend(groups, json_object_get(guest->settings, "admins"));
    for (size_t i = 0; i < json_array_size(shares); i++) {
        json_array_extend(groups, json_object_get(json_array_get(shares, i), "write"));
        json_array_extend(groups, json_object_get(json_array_get(shares, i), "read"));
    }
    for (size_t i = 0; i < json_array_size(groups); i++)
        warn_local_group(guest, key, json_array_get(groups, i), warnings);
}

static void warn_system_users(const struct rf_node_guest *controller, const char *key, rf_problems *warnings)
{
    const json_t *users = json_object_get(controller->settings, "users");
    for (size_t i = 0; i < json_array_size(users); i++) {
        rf_autofree char *name = rf_spell_lower(rf_json_string(json_array_get(users, i), "name") ?: "");
        if (rf_is_system_account(name))
            rf_profile_problem(controller->node->profile, warnings, key,
                               "%s is also a system account of Debian, and gets no desktop; choose another name", name);
    }
}

void rf_warn_unusable_names(const rf_node_model *model, rf_problems *warnings)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        rf_autofree char *key = rf_format("guests[%zu].settings", i);
        if (guest->recipe->serves_directory)
            warn_system_users(guest, key, warnings);
        if (guest->recipe->serves_drives)
            warn_share_groups(guest, key, warnings);
        if (strcmp(guest->recipe->name, "terminal-server") == 0)
            warn_local_group(guest, key, json_object_get(guest->settings, "group"), warnings);
    }
}
