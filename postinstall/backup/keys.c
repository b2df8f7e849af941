/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/keys.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/lock.h"
#include "base/core/memory.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/cluster/share.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#define PASSWORD "RESTIC_PASSWORD"
#define AUTHORITY "RESTIC_CACERT"
#define BLANKS " \t"

enum { PASSWORD_LENGTH = 40, FILE_MAX = 65536, MARK_DIGITS = 4 };

static const char *const names[] = {PASSWORD,
                                    AUTHORITY,
                                    "RESTIC_REST_USERNAME",
                                    "RESTIC_REST_PASSWORD",
                                    "AWS_ACCESS_KEY_ID",
                                    "AWS_SECRET_ACCESS_KEY",
                                    "AWS_DEFAULT_REGION",
                                    "COPY_REST_USERNAME",
                                    "COPY_REST_PASSWORD",
                                    "COPY_REST_REPOSITORY"};

char *rf_backup_keys_path(const rf_node_model *model, const char *file)
{
    const bool own = rf_backup_keys_own(model->root, model->profile);
    return rf_node_path(model, "%s%s%s", own ? RF_BACKUP_OWN_KEYS : RF_BACKUP_KEYS, *file ? "/" : "", file);
}

bool rf_backup_keys_writable(const rf_node_model *model)
{
    return !model->cluster || model->cluster->leader == model->cluster->self ||
           rf_backup_keys_own(model->root, model->profile);
}

/* While the cluster has no `backup` section, the shared keys are those of the leader's repository. */
int rf_backup_keys_separate(const rf_node_model *model, rf_error **err)
{
    const rf_cluster *cluster = model->cluster;
    if (!cluster || cluster->state != RF_CLUSTER_MEMBER || !rf_cluster_all_support(cluster, RF_CLUSTER_LEVEL_1))
        return 0;
    rf_autojson json_t *bundle = rf_cluster_bundle_read(model->root, err);
    rf_autofree char *shared = rf_sections_repository(bundle);
    const char *own = model->profile->backup.repository;
    if (!bundle)
        return -1;
    if (shared ? strcmp(shared, own) == 0 : cluster->leader == cluster->self || *own != '/')
        return 0;
    return rf_backup_keys_make_own(model->root, model->profile, err);
}

int rf_backup_keys_need_leader(const rf_node_model *model, rf_error **err)
{
    const struct rf_cluster_member *leader = model->cluster ? model->cluster->leader : NULL;
    if (rf_backup_keys_writable(model) || (leader && leader->level >= RF_CLUSTER_LEVEL_1))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "the cluster's leader distributes the backup keys; run 'richtfest backup login' on %s",
                   leader ? leader->id : "the leader");
}

int rf_backup_generate_ssh_key(rf_runner *runner, const rf_node_model *model, const char *key, rf_error **err)
{
    rf_autofree char *public = rf_format("%s.pub", key);
    if (rf_remove_file(key, err) < 0 ||
        rf_run_argv(runner,
                    RF_ARGV("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", model->profile->node.id, "-f", key),
                    err) < 0)
        return -1;
    return rf_disk_flush(key, err) < 0 ? -1 : rf_disk_flush(public, err);
}

static bool lacks(const char *keys, const char *file)
{
    rf_autofree char *path = rf_format("%s/%s", keys, file);
    return !rf_exists(path);
}

bool rf_backup_uses_sftp(const rf_node_model *model)
{
    return rf_starts_with(model->profile->backup.repository, "sftp:") ||
           rf_starts_with(model->profile->backup.copy.repository ?: "", "sftp:");
}

static bool lacks_ssh_key(const rf_node_model *model, const char *keys)
{
    return rf_backup_uses_sftp(model) && lacks(keys, "ssh_key.pub");
}

static int generate(rf_runner *runner, const rf_node_model *model, const char *keys, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/password", keys), *key = rf_format("%s/ssh_key", keys);
    rf_autosecret char *password = rf_password(PASSWORD_LENGTH);
    if (rf_make_dirs(keys, 0700, err) < 0 ||
        (!rf_exists(path) && rf_write_file(path, password, strlen(password), 0600, err) < 0))
        return -1;
    return lacks_ssh_key(model, keys) ? rf_backup_generate_ssh_key(runner, model, key, err) : 0;
}

/* The leader keeps the first proposal, so members that start together end up with one password. */
static int propose(rf_runner *runner, const rf_node_model *model, rf_error **err)
{
    rf_autofree char *draft = rf_node_path(model, RF_RUN_DIR "/backup-keys");
    const bool failed = rf_remove_tree(draft, err) < 0 || generate(runner, model, draft, err) < 0 ||
                        rf_backup_keys_submit(model->cluster, runner, draft, false, err) < 0;
    rf_remove_tree(draft, NULL);
    return failed ? -1 : 0;
}

int rf_backup_keys_ensure(rf_runner *runner, const rf_node_model *model, rf_error **err)
{
    rf_autofree char *keys = rf_backup_keys_path(model, "");
    rf_autofree char *run = rf_node_path(model, RF_RUN_DIR), *lock_path = rf_node_path(model, RF_BACKUP_KEYS_LOCK);
    rf_autolock struct rf_lock lock = {0};
    if (rf_make_dirs(run, 0700, err) < 0 ||
        rf_lock_take(lock_path, "richtfest backup", NULL, NULL, &lock, NULL, err) < 0)
        return -1;
    if (!lacks(keys, "password") && !lacks_ssh_key(model, keys))
        return 0;
    if (rf_backup_keys_need_leader(model, err) < 0)
        return -1;
    return rf_backup_keys_writable(model) ? generate(runner, model, keys, err) : propose(runner, model, err);
}

/* The shell word that starts with a quote at `text`, without expansions. NULL if `text` is anything else, such as a
 * password that happens to start with one. */
static char *unquote(const char *text)
{
    rf_autosecret char *word = rf_alloc(strlen(text) + 1);
    char *out = word, quote = 0;
    if (*text != '"' && *text != '\'')
        return NULL;
    for (; *text && (quote || !isblank((unsigned char)*text)); text++) {
        if (quote ? *text == quote : *text == '"' || *text == '\'')
            quote = quote ? 0 : *text;
        else if (*text == '\\' && text[1] && (!quote || (quote == '"' && strchr("\"\\$`", text[1]))))
            *out++ = *++text;
        else
            *out++ = *text;
    }
    text += strspn(text, BLANKS);
    return quote || (*text && *text != '#') ? NULL : RF_STEAL(word);
}

static const char *value_of(const char *line, const char *name)
{
    return rf_starts_with(line, name) && line[strlen(name)] == '=' ? line + strlen(name) + 1 : NULL;
}

static int parse_line(json_t *credentials, const char *line, enum rf_quotes quotes, unsigned number, rf_error **err)
{
    rf_autofree char *known = NULL;
    for (size_t i = 0; i <= RF_COUNT(names); i++) {
        const char *name = i < RF_COUNT(names) ? names[i] : RF_BACKUP_REPOSITORY_VARIABLE,
                   *value = value_of(line, name);
        rf_append(&known, "%s%s", i ? ", " : "", name);
        if (!value)
            continue;
        rf_autosecret char *bare = quotes == RF_QUOTES_REMOVE ? unquote(value) : NULL;
        if (json_object_set_new(credentials, name, json_string(bare ?: value)) < 0)
            return rf_fail(err, RF_USAGE, "the value in line %u is not UTF-8", number);
        return 0;
    }
    return rf_fail(err, RF_USAGE, "line %u is not NAME=VALUE with one of these names: %s", number, known);
}

/* Windows editors write a byte order mark. */
static const char *skip_prefixes(const char *line)
{
    static const char mark[] = "\xEF\xBB\xBF", export[] = "export";
    line += rf_starts_with(line, mark) ? strlen(mark) : 0;
    line += strspn(line, BLANKS);
    if (rf_starts_with(line, export) && isblank((unsigned char)line[strlen(export)]))
        line += strlen(export);
    return line + strspn(line, BLANKS);
}

json_t *rf_backup_credentials_parse(const char *text, enum rf_quotes quotes, rf_error **err)
{
    rf_autojson json_t *credentials = json_object();
    for (unsigned number = 1; *text; number++) {
        text = skip_prefixes(text);
        rf_autosecret char *line = rf_format("%.*s", (int)strcspn(text, "\r\n"), text);
        if (*line && *line != '#' && parse_line(credentials, line, quotes, number, err) < 0)
            return NULL;
        text = strchrnul(text, '\n');
        text += *text != '\0';
    }
    return RF_STEAL(credentials);
}

json_t *rf_backup_credentials(const char *keys, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/credentials", keys);
    rf_autosecret char *text = NULL;
    if (rf_exists(path) && rf_read_file(path, FILE_MAX, &text, NULL, err) < 0)
        return NULL;
    json_t *credentials = rf_backup_credentials_parse(text ? text : "", RF_QUOTES_KEEP, err);
    if (!credentials)
        rf_wrap(err, "%s is damaged", path);
    return credentials;
}

struct rf_rest_login rf_backup_rest_login(const json_t *credentials, const char *repository)
{
    const bool copy = rf_json_is(credentials, "COPY_REST_REPOSITORY", repository);
    return (struct rf_rest_login){rf_json_string(credentials, copy ? "COPY_REST_USERNAME" : "RESTIC_REST_USERNAME"),
                                  rf_json_string(credentials, copy ? "COPY_REST_PASSWORD" : "RESTIC_REST_PASSWORD")};
}

static int replace_password(const char *keys, const char *password, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/password", keys);
    if (!*password)
        return rf_fail(err, RF_USAGE, PASSWORD " must not be empty");
    if (rf_backup_keep_password(keys, password, err) < 0)
        return -1;
    return rf_write_file(path, password, strlen(password), 0600, err);
}

/* A copy, because the other members and a restored node need it too. */
static int replace_authority(const char *keys, const char *file, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/" RF_BACKUP_CA, keys);
    rf_autosecret char *text = NULL;
    size_t size;
    if (!*file)
        return rf_remove_file(path, err);
    if (rf_read_file(file, FILE_MAX, &text, &size, err) < 0)
        return rf_wrap(err, AUTHORITY);
    rf_autojson json_t *utf8 = json_string(text); /* as the identity requires */
    if (!utf8 || strlen(text) != size || !strstr(text, "-----BEGIN CERTIFICATE-----") ||
        strstr(text, "PRIVATE KEY-----"))
        return rf_fail(err, RF_USAGE, AUTHORITY ": %s must hold only PEM certificates", file);
    return rf_write_file(path, text, size, 0600, err);
}

int rf_backup_credentials_store(const char *keys, const json_t *given, rf_error **err)
{
    rf_autojson json_t *stored = rf_backup_credentials(keys, NULL);
    rf_autofree char *path = rf_format("%s/credentials", keys);
    rf_autosecret char *text = rf_strdup("");
    const char *password = rf_json_string(given, PASSWORD), *authority = rf_json_string(given, AUTHORITY);
    for (size_t i = 0; i < RF_COUNT(names); i++) {
        const char *value = rf_json_string(json_object_get(given, names[i]) ? given : stored, names[i]);
        if (value && *value && strcmp(names[i], PASSWORD) != 0 && strcmp(names[i], AUTHORITY) != 0)
            rf_append(&text, "%s=%s\n", names[i], value);
    }
    if (rf_make_dirs(keys, 0700, err) < 0 || (authority && replace_authority(keys, authority, err) < 0) ||
        (password && replace_password(keys, password, err) < 0))
        return -1;
    return rf_write_file(path, text, strlen(text), 0600, err);
}

/* The mark lies on the unencrypted array, so it holds too little of the digest to test a guess against. */
char *rf_backup_password_mark(const char *path)
{
    char digest[RF_SHA256_HEX];
    return rf_sha256_file(path, digest, NULL, NULL, NULL) < 0 ? NULL : rf_format("%.*s", MARK_DIGITS, digest);
}

static char *password_mark(const rf_node_model *model)
{
    rf_autofree char *path = rf_backup_keys_path(model, "password");
    return rf_backup_password_mark(path);
}

int rf_backup_key_mark_exported(const rf_node_model *model, rf_error **err)
{
    rf_autofree char *mark = password_mark(model);
    rf_autofree char *state = rf_node_path(model, RF_BACKUP_STATE), *path = rf_node_path(model, RF_BACKUP_EXPORTED);
    if (!mark)
        return 0;
    return rf_make_dirs(state, 0700, err) < 0 ? -1 : rf_write_file(path, mark, strlen(mark), 0600, err);
}

int rf_backup_key_mark_imported(const char *state, const char *password, rf_error **err)
{
    char digest[RF_SHA256_HEX];
    rf_autofree char *directory = rf_format("%s%s", state, &RF_BACKUP_STATE[strlen(RF_STATE_DIR)]);
    rf_autofree char *path = rf_format("%s%s", state, &RF_BACKUP_EXPORTED[strlen(RF_STATE_DIR)]);
    rf_sha256(password, strlen(password), digest);
    return rf_make_dirs(directory, 0700, err) < 0 ? -1 : rf_write_file(path, digest, MARK_DIGITS, 0600, err);
}

bool rf_backup_key_exported(const rf_node_model *model)
{
    rf_autofree char *mark = password_mark(model), *path = rf_node_path(model, RF_BACKUP_EXPORTED);
    rf_autofree char *stored = rf_read_line(path);
    rf_autojson json_t *wanted = json_string(mark);
    const char *id;
    json_t *member;
    json_object_foreach(model->cluster ? json_object_get(model->cluster->shared, "members") : NULL, id, member)
    {
        if (json_equal(json_object_get(member, "exported"), wanted))
            return true;
    }
    return mark && stored && strcmp(mark, stored) == 0;
}
