/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/uplink/uplink_files.h"

#include "base/core/config_file.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/uplink/bridge.h"
#include "postinstall/uplink/stand_in.h"

#include <string.h>

enum { TEXT_MAX = 65536 };

#define LINK(index, kind, suffix)                                                                                      \
    [RF_FILE_LINKS + index * RF_LINK_FILES + kind] = RF_NETWORKD_DIR "/14-richtfest-link" #index suffix
#define LINK_PATHS(index)                                                                                              \
    LINK(index, RF_LINK_NETDEV, "-vlan.netdev"), LINK(index, RF_LINK_VLAN, "-vlan.network"),                           \
        LINK(index, RF_LINK_NIC, ".network")
static_assert(RF_LINKS_MAX == 4, "each link needs its paths");

/* networkd uses the first file, in lexical order, that matches an interface. */
static const char *const paths[RF_UPLINK_FILES] = {
    [RF_FILE_BRIDGE_NETDEV] = RF_UPLINK_NETDEV,
    [RF_FILE_BOND_NETDEV] = RF_NETWORKD_DIR "/19-uplink-bond.netdev",
    [RF_FILE_VLAN_NETDEV] = RF_NETWORKD_DIR "/19-uplink-vlan.netdev",
    [RF_FILE_BRIDGE] = RF_UPLINK_BRIDGE,
    [RF_FILE_BOND] = RF_NETWORKD_DIR "/19-uplink-bond.network",
    [RF_FILE_VLAN] = RF_NETWORKD_DIR "/19-uplink-vlan.network",
    LINK_PATHS(0),
    LINK_PATHS(1),
    LINK_PATHS(2),
    LINK_PATHS(3),
    [RF_FILE_OTHER_NICS] = RF_NETWORKD_DIR "/79-other-nics.network",
    [RF_FILE_NIC] = RF_UPLINK_NETWORK,
    [RF_FILE_FALLBACK_BRIDGE] = RF_STAND_IN_BRIDGE,
    [RF_FILE_FALLBACK_NIC] = RF_STAND_IN_CARD,
    [RF_FILE_LIVE] = "/run/systemd/network/20-live.network",
    [RF_FILE_BOOT_ARGS] = RF_CONFIG_DIR "/uplink-boot-args",
    [RF_FILE_EXCLUDED_NICS] = RF_CONFIG_DIR "/uplink-excluded-nics",
    [RF_FILE_SETTINGS] = RF_CONFIG_DIR "/uplink-settings",
};

void rf_uplink_files_set(struct rf_uplink_files *files, enum rf_uplink_file file, char *text)
{
    free(files->text[file]);
    files->text[file] = text;
}

void rf_uplink_files_clear(struct rf_uplink_files *files)
{
    for (unsigned i = 0; i < RF_UPLINK_FILES; i++)
        rf_uplink_files_set(files, i, NULL);
}

struct rf_uplink_files rf_uplink_files_read(const char *root)
{
    struct rf_uplink_files files = {0};
    for (unsigned i = 0; i < RF_UPLINK_FILES; i++) {
        rf_autofree char *path = rf_format("%s%s", root, paths[i]);
        rf_read_file(path, TEXT_MAX, &files.text[i], NULL, NULL);
    }
    return files;
}

struct rf_uplink_files rf_uplink_files_copy(const struct rf_uplink_files *files)
{
    struct rf_uplink_files copy = {0};
    for (unsigned i = 0; i < RF_UPLINK_FILES; i++)
        copy.text[i] = rf_strdup(files->text[i]);
    return copy;
}

bool rf_uplink_file_equal(const struct rf_uplink_files *a, const struct rf_uplink_files *b, enum rf_uplink_file file)
{
    return a->text[file] && b->text[file] ? strcmp(a->text[file], b->text[file]) == 0 : a->text[file] == b->text[file];
}

bool rf_uplink_files_equal(const struct rf_uplink_files *a, const struct rf_uplink_files *b)
{
    for (unsigned i = 0; i < RF_UPLINK_FILES; i++)
        if (!rf_uplink_file_equal(a, b, i))
            return false;
    return true;
}

int rf_uplink_files_write(const char *root, const struct rf_uplink_files *files, rf_error **err)
{
    for (unsigned i = 0; i < RF_UPLINK_FILES; i++)
        if (rf_config_file_set(root, paths[i], files->text[i], 0644, err) < 0)
            return -1;
    return 0;
}

json_t *rf_uplink_files_to_json(const struct rf_uplink_files *files)
{
    json_t *json = json_object();
    for (unsigned i = 0; i < RF_UPLINK_FILES; i++)
        if (files->text[i] && json_object_set_new(json, paths[i], json_string(files->text[i])) < 0) {
            json_decref(json);
            return NULL;
        }
    return json;
}

struct rf_uplink_files rf_uplink_files_from_json(const json_t *json)
{
    struct rf_uplink_files files = {0};
    for (unsigned i = 0; i < RF_UPLINK_FILES; i++)
        files.text[i] = rf_strdup(rf_json_string(json, paths[i]));
    return files;
}

const char *rf_uplink_files_top(const struct rf_uplink_files *files)
{
    static const enum rf_uplink_file layers[] = {RF_FILE_VLAN, RF_FILE_BOND, RF_FILE_BRIDGE, RF_FILE_FALLBACK_NIC};
    for (size_t i = 0; i < RF_COUNT(layers); i++)
        if (files->text[layers[i]])
            return files->text[layers[i]];
    return files->text[RF_FILE_NIC];
}

char *rf_uplink_files_macs(const struct rf_uplink_files *files)
{
    return rf_config_value(files->text[RF_FILE_NIC], "PermanentMACAddress");
}
