/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/trusted_keys.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/printable.h"
#include "installer/run/actor.h"
#include "installer/status/password_readers.h"
#include "installer/status/running_sshd.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/guest/configure.h"
#include "postinstall/guest/untold.h"
#include "postinstall/host/admins.h"
#include "postinstall/model/cluster.h"
#include "postinstall/model/record.h"
#include "profiles/values/sshkey.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>

#define BLANKS " \t\r"

enum { FILE_MAX = 1 << 20, KEYS_MAX = 1000, DOUBTS_MAX = 20, INCLUDE_DEPTH = 4 };

struct search {
    const rf_node_model *model;
    json_t *keys, *unknown;
    json_t *patterns; /* of AuthorizedKeysFile, as a set */
    bool root_refused, root_permitted, pam_enabled, pam_disabled, stale;
};

static json_t *text_json(const char *text)
{
    rf_autofree char *copy = text ? rf_printable(rf_format("%.300s", text)) : NULL;
    return json_pack("s?", copy);
}

static void add_fingerprint(json_t *keys, const char *fingerprint, const char *name, const char *where)
{
    if (fingerprint && json_array_size(keys) < KEYS_MAX)
        json_array_append_new(
            keys, json_pack("{s:s,s:o,s:o}", "key", fingerprint, "name", text_json(name), "where", text_json(where)));
}

static void add_key(json_t *keys, const char *line, const char *name, const char *where)
{
    rf_autofree char *fingerprint = rf_ssh_key_fingerprint(line ?: "");
    add_fingerprint(keys, fingerprint, name, where);
}

static void doubt(const struct search *search, const char *subject, const char *why)
{
    rf_autofree char *text = rf_format("%s %s", subject, why);
    if (json_array_size(search->unknown) < DOUBTS_MAX)
        json_array_append_new(search->unknown, text_json(text));
}

json_t *rf_profile_keys(const rf_profile *profile)
{
    json_t *keys = json_array();
    for (size_t i = 0; i < profile->node.admins_count; i++) {
        const struct rf_admin *admin = &profile->node.admins[i];
        for (size_t k = 0; k < admin->ssh_keys_count; k++)
            add_key(keys, admin->ssh_keys[k], admin->name, RF_KEY_OF_ADMIN);
        for (size_t k = 0; k < admin->recipient_keys_count; k++)
            add_key(keys, admin->recipient_keys[k], admin->name, RF_KEY_OF_ADMIN);
    }
    for (size_t i = 0; i < profile->updates.signers_count; i++)
        add_key(keys, profile->updates.signers[i], NULL, RF_KEY_OF_SIGNER);
    return keys;
}

/* A user may have put a FIFO or a device there; sshd reads neither. */
static char *read_text(const struct search *search, const char *path)
{
    struct stat status;
    char *text = NULL;
    size_t size = 0;
    if (stat(path, &status) < 0 ? errno == ENOENT || errno == ENOTDIR : !S_ISREG(status.st_mode))
        return NULL;
    rf_autofd int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd < 0 || rf_read_fd(fd, path, FILE_MAX, &text, &size, NULL) < 0 || strlen(text) != size)
        doubt(search, path, "cannot be read in full");
    return text;
}

static void read_config(struct search *search, const char *pattern, unsigned depth);

/* Every Match block counts, which `sshd -T` cannot do. */
static void take_setting(struct search *search, const char *name, const char *value, unsigned depth)
{
    if (strcasecmp(name, "Include") == 0)
        read_config(search, value, depth + 1);
    else if (strcasecmp(name, "AuthorizedKeysFile") == 0)
        json_object_set(search->patterns, value, json_true());
    else if (strcasecmp(name, "PermitRootLogin") == 0)
        *(strcasecmp(value, "no") == 0 ? &search->root_refused : &search->root_permitted) = true;
    else if ((!strcasecmp(name, "AuthorizedKeysCommand") || !strcasecmp(name, "TrustedUserCAKeys")) &&
             strcasecmp(value, "none") != 0)
        doubt(search, name, "is set for sshd");
    else if (strcasecmp(name, "PidFile") == 0)
        doubt(search, name, "is set, so the running sshd is not checked");
    else if (strcasecmp(name, "UsePAM") == 0)
        *(strcasecmp(value, "yes") == 0 ? &search->pam_enabled : &search->pam_disabled) = true;
}

static void read_config(struct search *search, const char *pattern, unsigned depth)
{
    rf_autofree char *full = rf_node_path(search->model, "%s%s", *pattern == '/' ? "" : "/etc/ssh/", pattern);
    RF_CLEANUP(globfree) glob_t found = {0};
    if (depth > INCLUDE_DEPTH)
        doubt(search, pattern, "is included too deeply");
    else
        glob(full, 0, NULL, &found);
    if (strpbrk(pattern, "*?[")) /* for deleted files */
        search->stale |= rf_sshd_predates(search->model, dirname(full));
    for (size_t i = 0; i < found.gl_pathc; i++) {
        search->stale |= rf_sshd_predates(search->model, found.gl_pathv[i]);
        rf_autofree char *text = read_text(search, found.gl_pathv[i]);
        for (char *rest = text, *line, *words; (line = strsep(&rest, "\n"));) {
            const char *name = strtok_r(line, BLANKS "=\"", &words), *value;
            while (name && (value = strtok_r(NULL, BLANKS "=\"'", &words)) && *value != '#')
                take_setting(search, name, value, depth);
        }
    }
}

static void read_sshd(struct search *search)
{
    read_config(search, "sshd_config", 0);
    if (!json_object_get(search->patterns, RF_SSH_KEYS_DIR "/%u"))
        doubt(search, RF_SSHD_CONFIG, "is not in effect");
    if (!search->pam_enabled || search->pam_disabled)
        doubt(search, "UsePAM", "is off, so sessions are not recorded");
    if (search->stale)
        doubt(search, "sshd", "has not read its changed configuration (run 'sudo systemctl reload ssh')");
    if (rf_sshd_has_overrides(search->model))
        doubt(search, "sshd",
              "is started with -o or -f (move those settings to /etc/ssh/sshd_config.d, and restart it)");
}

/* Options may precede the key, and may quote another one, so every pair of words is tried. */
static void read_key_line(const struct search *search, char *line, const char *user, const char *path)
{
    const bool authority = strcasestr(line, "cert-authority");
    char *words;
    const char *type = strtok_r(line, BLANKS, &words);
    if (!type || *type == '#')
        return;
    if (authority)
        doubt(search, path, "trusts a certificate authority");
    for (const char *blob; (blob = strtok_r(NULL, BLANKS, &words)); type = blob) {
        rf_autofree char *key =
            rf_format("%s %s", strncmp(type, "rsa-sha2-", strlen("rsa-sha2-")) ? type : "ssh-rsa", blob);
        add_key(search->keys, key, user, path);
    }
}

static void read_keys(const struct search *search, const char *path, const char *user)
{
    rf_autofree char *full = rf_node_path(search->model, "%s", path), *text = read_text(search, full);
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
        read_key_line(search, line, user, path);
}

/* sshd_config(5), TOKENS */
static char *expand(const char *pattern, const struct passwd *user)
{
    rf_autofree char *uid = rf_format("%u", user->pw_uid), *home = rf_replace(pattern, "%h", user->pw_dir);
    rf_autofree char *named = rf_replace(home, "%u", user->pw_name), *path = rf_replace(named, "%U", uid);
    return *path == '/' ? RF_STEAL(path) : rf_format("%s/%s", user->pw_dir, path);
}

static void search_account(const struct search *search, const struct passwd *user)
{
    for (void *at = json_object_iter(search->patterns); at; at = json_object_iter_next(search->patterns, at)) {
        rf_autofree char *path = expand(json_object_iter_key(at), user);
        if (strpbrk(path, "*?[%~"))
            doubt(search, json_object_iter_key(at), "in AuthorizedKeysFile is not searched");
        read_keys(search, path, user->pw_name);
    }
}

static void read_former_keys(const struct search *search, json_t *former)
{
    rf_autofree char *directory = rf_node_path(search->model, RF_FORMER_KEYS_DIR);
    for (rf_autolisting entry = rf_list_directory(directory); rf_listing_next(&entry);) {
        rf_autofree char *path = rf_format(RF_FORMER_KEYS_DIR "/%s", entry.name);
        read_keys(search, path, entry.name);
    }
    /* A deployment drops a locked account, but keeps its home. */
    for (void *at = json_object_iter(former); at; at = json_object_iter_next(former, at)) {
        rf_autofree char *path = rf_format("/home/%s/.ssh/authorized_keys", json_object_iter_key(at));
        read_keys(search, path, json_object_iter_key(at));
    }
}

/* Returns the keys of locked accounts and earlier profiles, which tell whose a key elsewhere is. */
static json_t *search_accounts(struct search *search)
{
    rf_autofree char *path = rf_node_path(search->model, "/etc/passwd");
    rf_autojson json_t *locked = rf_admins_locked(search->model);
    rf_autofile FILE *file = fopen(path, "re");
    rf_autojson json_t *former = rf_admins_former(search->model);
    const struct search disabled = {search->model, json_array(), .patterns = search->patterns};
    read_sshd(search);
    if (!file)
        doubt(search, path, "is missing");
    for (const struct passwd *user; file && (user = fgetpwent(file));) {
        const char *name = user->pw_name;
        rf_autofree char *open = rf_format("an unlocked account (lock it with 'sudo usermod --expiredate 1 %s')", name);
        if (json_object_get(locked, name))
            search_account(&disabled, user);
        else if (user->pw_uid || search->root_permitted || !search->root_refused)
            search_account(search, user);
        if (json_object_get(former, name) && !json_object_get(locked, name))
            add_fingerprint(search->keys, "password", name, open);
    }
    read_former_keys(&disabled, former);
    return disabled.keys;
}

/* A session outlives the lock of its account, and may have a root shell. */
static void search_sessions(const struct search *search)
{
    rf_autojson json_t *sessions = rf_actor_sessions(), *former = rf_admins_former(search->model);
    for (size_t i = 0; i < json_array_size(sessions); i++) {
        const json_t *session = json_array_get(sessions, i);
        const char *name = rf_json_string(session, "admin"), *key = rf_json_string(session, "key");
        rf_autofree char *where =
            rf_format("an open session (end it with 'sudo systemctl stop %s')", rf_json_string(session, "unit"));
        rf_autofree char *why = rf_format("has %s", where);
        add_fingerprint(search->keys, key, name, where);
        if (!key && json_object_get(former, name))
            doubt(search, name, why);
    }
    for (void *at = json_object_iter(former); at; at = json_object_iter_next(former, at)) {
        const char *name = json_object_iter_key(at);
        rf_autofree char *linger = rf_node_path(search->model, "/var/lib/systemd/linger/%s", name);
        rf_autofree char *where = rf_format("user services (end them with 'sudo loginctl disable-linger %s')", name);
        add_fingerprint(search->keys, rf_exists(linger) ? "services" : NULL, name, where);
    }
}

static void read_guest_record(const struct search *search, const struct rf_node_guest *guest, enum rf_record_kind kind)
{
    rf_autofree char *path = rf_record_path(rf_guest_record(guest, kind)),
                     *where = rf_format("guest %s", guest->asked->name);
    rf_autojson json_t *record = rf_record_load(rf_guest_record(guest, kind));
    const json_t *admins = json_object_get(record, "admins");
    if (kind == RF_REC_FORMER_ADMINS)
        rf_append(&where, " (remove former admins' keys there, then delete %s)", path);
    for (size_t i = 0; i < json_array_size(admins); i++) {
        const json_t *admin = json_array_get(admins, i), *keys = json_object_get(admin, "ssh_keys");
        for (size_t k = 0; k < json_array_size(keys); k++)
            add_key(search->keys, json_string_value(json_array_get(keys, k)), rf_json_string(admin, "name"), where);
    }
}

static void search_guest(const struct search *search, const struct rf_node_guest *guest)
{
    if (!guest->recipe || !rf_guest_is_local(guest))
        return;
    if (!json_array_size(guest->recipe->configure)) {
        read_guest_record(search, guest, RF_REC_UNTOLD);
        read_guest_record(search, guest, RF_REC_FORMER_ADMINS);
        return;
    }
    rf_autofree char *known = rf_record_string(rf_guest_record(guest, RF_REC_CONFIGURED), "digest");
    rf_autofree char *subject = rf_format("guest %s", guest->asked->name);
    char digest[RF_SHA256_HEX];
    rf_configure_digest(guest, digest);
    if (rf_guest_settled(guest) && strcmp(known ?: "", digest) != 0)
        doubt(search, subject, "has not been reconfigured with the current profile");
}

static bool has_own_repository(const rf_node_model *model)
{
    const char *own = model->cluster ? model->profile->backup.repository : NULL;
    rf_autojson json_t *bundle = own ? rf_cluster_bundle_read(model->root, NULL) : NULL;
    rf_autofree char *shared = bundle ? rf_sections_repository(bundle) : NULL;
    return own && strcmp(own, shared ?: "") != 0;
}

static json_t *own_key_peers(const rf_profile *profile)
{
    json_t *names = json_array();
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++)
        if (profile->access.vpn.peers[i].public_key)
            json_array_append_new(names, json_string(profile->access.vpn.peers[i].name));
    return names;
}

json_t *rf_trusted_keys(const rf_node_model *model)
{
    rf_autojson json_t *patterns = json_pack("{s:b}", ".ssh/authorized_keys", true);
    struct search search = {model, rf_profile_keys(model->profile), json_array(), .patterns = patterns};
    json_t *disabled = search_accounts(&search);
    read_keys(&search, RF_STATE_CLUSTER "/authorized_keys", "root");
    search_sessions(&search);
    for (size_t i = 0; i < model->guests_count; i++)
        search_guest(&search, &model->guests[i]);
    if (json_array_size(search.keys) == KEYS_MAX)
        doubt(&search, "the node", "has too many keys to list");
    json_t *members = json_array();
    for (size_t i = 0; model->cluster && i < model->cluster->members_count; i++)
        json_array_append_new(members, json_pack("{s:s}", "node", model->cluster->members[i].id));
    return json_pack("{s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:b}", "keys", search.keys, "own_key_peers",
                     own_key_peers(model->profile), "disabled", disabled, "unknown", search.unknown, "former",
                     rf_admins_former(model), "members", members, "readers", rf_password_readers(model),
                     "own_repository", has_own_repository(model));
}

json_t *rf_keys_without_admin(const json_t *trusted)
{
    const json_t *listed = json_object_get(trusted, "keys");
    rf_autojson json_t *owned = json_object();
    json_t *entries = json_array();
    for (size_t i = 0; i < json_array_size(listed); i++) { /* the admins' own come first */
        json_t *entry = json_array_get(listed, i);
        const char *key = rf_json_string(entry, "key"), *where = rf_json_string(entry, "where");
        if (!key || !where || strstr(where, RF_STATE_CLUSTER))
            continue;
        if (strcmp(where, RF_KEY_OF_ADMIN) == 0)
            json_object_set(owned, key, json_true());
        else if (!json_object_get(owned, key))
            json_array_append(entries, entry);
    }
    return entries;
}
