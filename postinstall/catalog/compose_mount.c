/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/catalog/compose_mount.h"

#include "base/core/memory.h"

#include <ctype.h>
#include <string.h>

/* Includes those for which compose_files.py of the recipe refuses to start. */
#define FILE_TYPES                                                                                                     \
    " cfg cnf conf crt db env htaccess htpasswd ini js json key pem php properties py sh sql template toml txt xml "   \
    "yaml yml "
#define FILE_NAMES " authorized_keys known_hosts "
/* conf.d, Meilisearch's data.ms, and directories that are named after a domain */
#define DIRECTORY_TYPES " d ms com de net org "
#define CONFIGURATION_NAMES " cfg conf config configs configuration etc provisioning "
/* Directories that their usual images fill at the first start. */
#define SELF_FILLED " /config /etc/dnsmasq.d /etc/gitlab /etc/letsencrypt /etc/pihole /etc/wireguard "

static bool listed(const char *list, const char *word)
{
    rf_autofree char *padded = rf_format(" %s ", word);
    return strstr(list, padded);
}

static const char *last_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

static const char *extension(const char *path)
{
    const char *dot = strrchr(last_name(path), '.');
    return dot ? dot + 1 : "";
}

/* Also Caddyfile, .npmrc and the like; but .config is usually a directory. */
static bool has_known_type(const char *path)
{
    const char *name = last_name(path);
    const bool hidden = *name == '.';
    return listed(FILE_TYPES, extension(path)) || listed(FILE_NAMES, name) ||
           (hidden ? strcmp(strrchr(name, 'r') ?: "", "rc") == 0 : strcmp(extension(path), "config") == 0) ||
           (isupper((unsigned char)*name) && strcmp(strstr(name, "file") ?: "", "file") == 0 &&
            strcmp(name, "Profile") != 0);
}

/* Not a hidden directory or a version number. */
static bool has_any_type(const char *path)
{
    const char *type = extension(path);
    return isalpha((unsigned char)*type) && type != last_name(path) + 1 && !listed(DIRECTORY_TYPES, type);
}

static bool has_configuration_name(const char *path)
{
    rf_autofree char *names = rf_strdup(path);
    for (char *rest = names, *name; (name = strsep(&rest, "/"));)
        if (listed(CONFIGURATION_NAMES, name) || strcmp(extension(name), "d") == 0)
            return true;
    return false;
}

enum rf_compose_mount rf_compose_mount_kind(const char *source, const char *target, bool read_only)
{
    if (has_known_type(source) || has_known_type(target) || (has_any_type(source) && has_any_type(target)))
        return RF_COMPOSE_FILE;
    rf_autofree char *directory = rf_strdup(target);
    if (*directory && !*last_name(directory))
        directory[strlen(directory) - 1] = '\0';
    if (!read_only && (listed(SELF_FILLED, directory) || strcmp(last_name(source), "data") == 0))
        return RF_COMPOSE_DATA;
    return has_configuration_name(source) || has_configuration_name(target) ? RF_COMPOSE_CONFIGURATION
                                                                            : RF_COMPOSE_DATA;
}
