/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/directories.h"

#include "base/core/memory.h"

#include <string.h>

enum { NETBIOS_MAX = 15, PEM_COLUMNS = 64 };

static struct rf_node_guest model_of(const rf_node_model *model, const struct rf_directory *directory)
{
    static rf_recipe recipe = {.serves_directory = true, .own_probe_account = true};
    struct rf_guest *asked = rf_alloc(sizeof(*asked));
    const int length = (int)strcspn(directory->realm, ".");
    rf_autofree char *label = rf_format("%.*s", length < NETBIOS_MAX ? length : NETBIOS_MAX, directory->realm);
    asked->name = directory->name;
    return (struct rf_node_guest){.node = model,
                                  .asked = asked,
                                  .recipe = &recipe,
                                  .existing = directory,
                                  .address = directory->address,
                                  .fqdn = directory->server,
                                  .zone = directory->realm,
                                  .settings = json_pack("{s:s}", "domain", directory->domain ?: label)};
}

/* A profile from rf_profile_glean may have incomplete entries. */
void rf_directories_add(rf_node_model *model)
{
    model->directories = rf_alloc((model->profile->directories_count + 1) * sizeof(*model->directories));
    for (size_t i = 0; i < model->profile->directories_count; i++) {
        const struct rf_directory *entry = &model->profile->directories[i];
        if (entry->name && entry->realm && entry->server && entry->address && entry->ca && entry->user && entry->ou)
            model->directories[model->directories_count++] = model_of(model, entry);
    }
}

void rf_directories_free(rf_node_model *model)
{
    for (size_t i = 0; i < model->directories_count; i++) {
        free((void *)model->directories[i].asked);
        json_decref(model->directories[i].settings);
    }
    free(model->directories);
}

const struct rf_node_guest *rf_directory_named(const rf_node_model *model, const char *name)
{
    for (size_t i = 0; i < model->directories_count; i++)
        if (strcasecmp(model->directories[i].asked->name, name) == 0)
            return &model->directories[i];
    return NULL;
}

const struct rf_node_guest *rf_own_controller(const struct rf_node_guest *guest)
{
    return guest->directory && !guest->directory->existing ? guest->directory : NULL;
}

const struct rf_node_guest *rf_controller_of(const struct rf_node_guest *guest)
{
    return guest->recipe->serves_directory ? guest : guest->directory;
}

char *rf_domain_base_dn(const struct rf_node_guest *controller)
{
    rf_autofree char *labels = rf_replace(controller->zone, ".", ",DC=");
    return rf_format("DC=%s", labels);
}

char *rf_domain_unit_dn(const struct rf_node_guest *controller)
{
    rf_autofree char *path = rf_strdup(controller->existing ? controller->existing->ou : "Richtfest");
    rf_autofree char *base = rf_domain_base_dn(controller);
    char *dn = NULL;
    for (char *slash; (slash = strrchr(path, '/')); *slash = '\0')
        rf_append(&dn, "OU=%s,", slash + 1);
    rf_append(&dn, "OU=%s,%s", path, base);
    return dn;
}

char *rf_domain_member_addresses(const struct rf_node_guest *controller)
{
    const rf_node_model *model = controller->node;
    char *list = NULL;
    for (size_t i = 0; i < model->guests_count; i++)
        if (model->guests[i].directory == controller)
            rf_append(&list, "%s%s", list ? ", " : "", model->guests[i].address);
    return list;
}

const char *rf_domain_portal(const struct rf_node_guest *controller)
{
    const rf_node_model *model = controller->node;
    for (size_t i = 0; i < model->guests_count; i++)
        if (model->guests[i].directory == controller && model->guests[i].recipe->serves_passwords)
            return model->guests[i].published;
    return NULL;
}

char *rf_directory_ca(const struct rf_directory *directory)
{
    char *pem = rf_strdup("-----BEGIN CERTIFICATE-----\n");
    for (size_t at = 0, length = strlen(directory->ca); at < length; at += PEM_COLUMNS)
        rf_append(&pem, "%.*s\n", PEM_COLUMNS, directory->ca + at);
    rf_append(&pem, "-----END CERTIFICATE-----\n");
    return pem;
}
