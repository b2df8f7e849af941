/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/system/identity.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/backup_keys.h"
#include "postinstall/cluster/recovery.h"
#include "postinstall/model/logins.h"

#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <string.h>

enum { FORMAT = 1, FILE_MAX = 65536 };

/* Below the state. Whatever a document names beyond these is not written. */
static const struct {
    const char *pattern;
    unsigned mode, directory;
} rows[] = {
    {"machine-id", 0644, 0755},
    {"ssh/ssh_host_*_key", 0600, 0755},
    {"ssh/ssh_host_*_key.pub", 0644, 0755},
    {"ca/key.pem", 0600, 0700},
    {"ca/ca.pem", 0644, 0700},
    {"ca/backup/password", 0600, 0700},
    {"ca/backup/password.before-*", 0600, 0700}, /* a repository that missed a change of the password needs them */
    {"ca/backup/credentials", 0600, 0700},
    {"ca/backup/ssh_key", 0600, 0700},
    {"ca/backup/ssh_key.pub", 0600, 0700},
    {"ca/backup/known_hosts", 0600, 0700},
    {"ca/backup/cacert.pem", 0600, 0700},
    {RF_MAIL_LOGIN, 0600, 0700},
    {RF_DIRECTORY_LOGINS, 0600, 0700},
    {RF_POOL_LOGINS, 0600, 0700},
    {RF_OWN_POOL_LOGINS, 0600, 0700},
    {"vpn/node.key", 0640,
     0750}, /* networkd reads it, once the node has given it to its group (postinstall/network/vpn.c) */
    {"vpn/*.peer", 0600, 0750},
    {"vpn/*.address", 0600, 0750},
};

#define HOST_KEY "ssh/ssh_host_ed25519_key"

static int row_of(const char *file)
{
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (fnmatch(rows[i].pattern, file, FNM_PATHNAME | FNM_PERIOD) == 0)
            return (int)i;
    return -1;
}

/* What can't be kept as text is damaged, and a backup without it would be found wanting when it is too late. */
static int read_one(const char *path, const char *name, json_t *files, rf_error **err)
{
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(path, FILE_MAX, &text, &size, err) < 0)
        return -1;
    if (strlen(text) != size || json_object_set_new(files, name, json_string(text)) < 0)
        return rf_fail(err, RF_FAILED, "%s is damaged: it is not a text file", path);
    return 0;
}

/* glob(3) would pass over a folder that can't be read; one that is not there is fine. */
static int stop_at(const char *path, int why)
{
    (void)path;
    return why != ENOENT;
}

static int read_row(const char *state, const char *pattern, json_t *files, rf_error **err)
{
    RF_CLEANUP(globfree) glob_t found = {0};
    rf_autofree char *whole = rf_format("%s/%s", state, pattern);
    const int outcome = glob(whole, 0, stop_at, &found);
    if (outcome != 0 && outcome != GLOB_NOMATCH)
        return rf_fail(err, RF_FAILED, "cannot read %s (root is required)", whole);
    for (size_t i = 0; i < found.gl_pathc; i++)
        if (read_one(found.gl_pathv[i], found.gl_pathv[i] + strlen(state) + 1, files, err) < 0)
            return -1;
    return 0;
}

/* A member with keys of its own exports those, because they open its repository. */
static int read_own_backup_keys(const char *state, const rf_profile *profile, json_t *files, rf_error **err)
{
    rf_autofree char *own = rf_format("%s%s", state, &RF_BACKUP_OWN_KEYS[strlen(RF_STATE_DIR)]);
    rf_autofree char *mark = rf_format("%s/repository", own), *repository = rf_read_line(mark);
    if (!repository || !profile->backup.repository ||
        (strcmp(repository, profile->backup.repository) != 0 &&
         strcmp(repository, profile->backup.copy.repository ?: "") != 0))
        return 0;
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        const char *name = rows[i].pattern;
        if (strncmp(name, RF_BACKUP_KEYS_NAME "/", sizeof(RF_BACKUP_KEYS_NAME)) != 0)
            continue;
        rf_autofree char *path = rf_format("%s%s", own, name + strlen(RF_BACKUP_KEYS_NAME));
        json_object_del(files, name);
        if (rf_exists(path) && read_one(path, name, files, err) < 0)
            return -1;
    }
    return 0;
}

int rf_identity_read(const char *state, const rf_profile *profile, char **ret_text, rf_error **err)
{
    rf_autojson json_t *files = json_object();
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (read_row(state, rows[i].pattern, files, err) < 0)
            return -1;
    if (!rf_json_string(files, HOST_KEY))
        return rf_fail(err, RF_FAILED, "%s/%s is missing or unreadable (root is required)", state, HOST_KEY);
    if (read_own_backup_keys(state, profile, files, err) < 0)
        return -1;
    rf_autojson json_t *identity =
        json_pack("{s:i,s:s,s:s,s:O,s:o*}", "richtfest_identity", FORMAT, "node", profile->node.id, "profile",
                  profile->text, "files", files, "cluster", rf_recovery_record(state));
    *ret_text = rf_json_text(identity);
    return 0;
}

static int check_files(const json_t *files, rf_error **err)
{
    const char *file;
    json_t *text;
    json_object_foreach((json_t *)files, file, text)
    {
        if (row_of(file) < 0 || !json_is_string(text))
            return rf_fail(err, RF_BAD_PROFILE,
                           "the identity backup contains %s, which this version does not support; use the ISO of the "
                           "version that wrote it, or a newer one",
                           file);
    }
    if (!rf_json_string(files, HOST_KEY))
        return rf_fail(err, RF_BAD_PROFILE, "the identity backup contains no host key");
    return 0;
}

int rf_identity_parse(const char *text, const char *node_id, json_t **ret_identity, rf_error **err)
{
    rf_autojson json_t *identity = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    const char *node = rf_json_string(identity, "node");
    if (!node || rf_json_integer(identity, "richtfest_identity", 0) != FORMAT)
        return rf_fail(err, RF_BAD_PROFILE,
                       "the file is not an identity backup that this version can read (see `richtfest state export`)");
    if (strcmp(node, node_id) != 0)
        return rf_fail(err, RF_BAD_PROFILE, "the identity backup belongs to node %s, but the profile is for %s", node,
                       node_id);
    if (check_files(json_object_get(identity, "files"), err) < 0)
        return -1;
    *ret_identity = RF_STEAL(identity);
    return 0;
}

int rf_identity_parse_for(const char *text, const rf_profile *profile, json_t **ret_identity, rf_error **err)
{
    rf_autojson json_t *document = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    const char *node = rf_json_string(document, "node"), *name;
    json_t *content;
    void *next;
    if (!node || strcmp(node, profile->node.id) == 0 || !rf_profile_cluster_node(profile, node))
        return rf_identity_parse(text, profile->node.id, ret_identity, err);
    if (rf_identity_parse(text, node, ret_identity, err) < 0)
        return -1;
    json_t *files = json_object_get(*ret_identity, "files");
    json_object_foreach_safe(files, next, name, content)
    {
        if (!rf_starts_with(name, "ca/") && !rf_starts_with(name, "vpn/"))
            json_object_del(files, name);
    }
    json_object_del(json_object_get(*ret_identity, "cluster"), "mesh_key");
    return 0;
}

int rf_identity_write(const json_t *identity, const char *state, rf_error **err)
{
    const char *file;
    json_t *text;
    json_object_foreach(json_object_get(identity, "files"), file, text)
    {
        const int row = row_of(file);
        rf_autofree char *path = rf_format("%s/%s", state, file), *directory = rf_strdup(path);
        *strrchr(directory, '/') = '\0';
        if (rf_make_dirs(directory, rows[row].directory, err) < 0 ||
            rf_write_file(path, json_string_value(text), json_string_length(text), rows[row].mode, err) < 0)
            return -1;
    }
    return 0;
}

bool rf_identity_written(const json_t *identity, const char *state)
{
    const char *file;
    json_t *text;
    json_object_foreach(json_object_get(identity, "files"), file, text)
    {
        rf_autofree char *path = rf_format("%s/%s", state, file);
        rf_autosecret char *found = NULL;
        if (!rf_exists(path) || rf_read_file(path, FILE_MAX, &found, NULL, NULL) < 0 ||
            strcmp(found, json_string_value(text)) != 0)
            return false;
    }
    return true;
}
