/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/warnings.h"

#include "base/core/ip.h"
#include "base/core/memory.h"
#include "installer/run/deprecated.h"
#include "installer/run/inputs.h"

#include <string.h>

static void warn_without_directory(const struct rf_node_guest *guest, size_t index, rf_problems *warnings)
{
    const rf_profile *profile = guest->node->profile;
    rf_autofree char *group = rf_format("guests[%zu].settings.group", index);
    if (guest->recipe->wants_directory == RF_DIRECTORY_OPTIONAL && json_object_get(guest->asked->settings, "group"))
        rf_profile_problem(profile, warnings, group,
                           "is ignored without a domain controller; set `directory`, or remove this key");
    for (size_t i = 0; i < guest->recipe->settings_count; i++) {
        const struct rf_recipe_setting *setting = &guest->recipe->settings[i];
        if (setting->type != &rf_setting_accounts || !setting->without_directory ||
            json_array_size(json_object_get(guest->settings, setting->name)))
            continue;
        rf_autofree char *key = rf_format("guests[%zu].settings.%s", index, setting->name);
        rf_profile_problem(profile, warnings, key,
                           "no user can log in to %s; list local users here, or set `directory`", guest->asked->name);
    }
}

static void warn_plain_repository(const rf_profile *profile, rf_problems *warnings)
{
    static const char plain[] = "rest:http://";
    const char *repository = profile->backup.repository;
    if (repository && strncmp(repository, plain, strlen(plain)) == 0)
        rf_profile_problem(profile, warnings, "backup.repository",
                           "HTTP sends the backup server's credentials unencrypted; use `rest:https://` unless the "
                           "network is trusted");
}

/* The firewall cannot match a host name. */
static void warn_named_members(const rf_profile *profile, rf_problems *warnings)
{
    for (size_t i = 0; profile->cluster.from.count && i < profile->cluster.nodes_count; i++) {
        const struct rf_cluster_node *node = &profile->cluster.nodes[i];
        if (!rf_ip_family(node->endpoint))
            rf_profile_problem(profile, warnings, "cluster.from",
                               "must include the address of %s, because its endpoint is a host name", node->id);
    }
}

static void warn_unprotected_directory(const struct rf_node_guest *guest, size_t index, rf_problems *warnings)
{
    rf_autofree char *key = rf_format("guests[%zu].ha", index);
    if (guest->asked->ha && !guest->directory->existing && !guest->directory->asked->ha)
        rf_profile_problem(
            guest->node->profile, warnings, key,
            "nobody can log in to %s while the node of its domain controller is down; set `ha` on %s too",
            guest->asked->name, guest->directory->asked->name);
}

/* Nextcloud accepts an invitation that it cannot send; the CRMs show their users an error. */
static void warn_without_mail(const rf_profile *profile, rf_problems *warnings)
{
    for (size_t i = 0; !profile->mail.server && i < profile->guests_count; i++) {
        rf_autofree char *key = rf_format("guests[%zu].recipe", i);
        if (strcmp(profile->guests[i].recipe, "nextcloud") == 0)
            rf_profile_problem(profile, warnings, key, "%s sends no invitations or notifications; add `mail`",
                               profile->guests[i].name);
    }
}

void rf_check_warnings(const rf_node_model *model, rf_problems *warnings)
{
    rf_deprecated_warn(model->profile, warnings);
    rf_check_example_key(model->profile, warnings);
    warn_plain_repository(model->profile, warnings);
    warn_named_members(model->profile, warnings);
    warn_without_mail(model->profile, warnings);
    for (size_t i = 0; i < model->guests_count; i++)
        if (!model->guests[i].directory)
            warn_without_directory(&model->guests[i], i, warnings);
        else
            warn_unprotected_directory(&model->guests[i], i, warnings);
}
