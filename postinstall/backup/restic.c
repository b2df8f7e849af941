/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/restic.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/run/command.h"
#include "postinstall/backup/keys.h"
#include "postinstall/probe/probe.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { EXIT_NO_REPOSITORY = 10, EXIT_PASSWORD = 12, EXIT_NOT_STARTED = 127 };
enum { OPEN_RETRIES = 3, POLL_MS = 200, LIST_SECONDS = 900, LOCK_SECONDS = 60, SPARE_THREADS = 3 };
enum { MESSAGE_BYTES = 500, SSH_SECONDS = 40 };

#define RETRYING "retrying after"
#define SSH_OPTIONS "--option=sftp.args="
#define NO_SESSION "unable to start the sftp session"
#define SSH_MESSAGE "subprocess ssh: "
#define DAMAGED                                                                                                        \
    "the repository is damaged; use another backup, and see " RF_DOCS "/how-to/backup.md#repair-a-repository"
#define FULL "the repository is full; free space there or remove old backups"
#define REFUSED "the server refuses the credentials; store the right ones with 'richtfest backup login'"
#define SFTP                                                                                                           \
    "cannot log in by SFTP; add the key that 'richtfest backup login' prints to the account's authorized_keys, "       \
    "check the server, and try again"
#define HOST_KEY                                                                                                       \
    "the SFTP server's host key has changed, so it may be another machine, and nothing was sent to it; see " RF_DOCS   \
    "/how-to/backup.md#a-changed-host-key"
#define UNREACHABLE "the repository is unreachable; check its server and the network"

struct list {
    char **items; /* NULL-terminated */
    size_t count;
};

struct rf_restic {
    char *repository, *cache;
    struct list argv, env;
    bool read_only, copy;
};

/* The commands that write nothing once they have --no-lock. */
static const char *const readers[] = {"cat", "check", "diff",    "dump",      "find",  "help",   "list",
                                      "ls",  "mount", "restore", "snapshots", "stats", "version"};

/* The first match in restic's messages names the cause. */
static const struct {
    const char *text, *cause;
} causes[] = {
    {"Host key verification failed", HOST_KEY},
    {"HOST IDENTIFICATION HAS CHANGED", HOST_KEY},
    {"no space left", FULL},
    {"Insufficient Storage", FULL},
    {"quota exceeded", FULL},
    {"401 Unauthorized", REFUSED},
    {"(401)", REFUSED},
    {"Permission denied (", SFTP},
    {"Access Denied", REFUSED},
    {"Access Key", REFUSED},
    {"request signature", REFUSED},
    {"x509: ", "the server's TLS certificate is not valid or not trusted by this node; store a private CA as "
               "RESTIC_CACERT with 'richtfest backup login'"},
    {"(403)", "the server forbids this; if it is append-only, set `backup.prune: elsewhere`"},
    {"dial tcp", UNREACHABLE},
    {"ssh: connect to", UNREACHABLE},
    {NO_SESSION, SFTP},
    {"ciphertext verification failed", DAMAGED},
    {"repository contains errors", DAMAGED},
    {"not found in repository", DAMAGED},
    {"Unknown blob", DAMAGED},
    {"<data/", DAMAGED},
};

static void add(struct list *list, char *item)
{
    if (!list->count)
        rf_array_add(&list->items, &list->count, sizeof(char *));
    list->items[list->count - 1] = item;
    rf_array_add(&list->items, &list->count, sizeof(char *));
}

static void list_clear(struct list *list)
{
    for (size_t i = 0; i < list->count; i++)
        rf_free_secret(list->items[i]);
    free(list->items);
}

static void add_proxy(struct list *env, const rf_profile *profile)
{
    if (!profile->network.proxy)
        return;
    char *direct = rf_strdup("NO_PROXY=localhost");
    for (size_t i = 0; i < profile->network.no_proxy.count; i++)
        rf_append(&direct, ",%s", profile->network.no_proxy.items[i]);
    add(env, direct);
    add(env, rf_format("HTTP_PROXY=%s", profile->network.proxy));
    add(env, rf_format("HTTPS_PROXY=%s", profile->network.proxy));
}

/* restic has one pair of variables for both ends of a copy, so the source's login is part of its URL. restic masks the
 * password in its messages. */
static void add_source(struct list *env, const char *repository, const json_t *credentials, const char *password)
{
    const struct rf_rest_login login = rf_backup_rest_login(credentials, repository);
    const char *host = rf_starts_with(repository, "rest:") ? strstr(repository, "//") + 2 : repository;
    char *entry = rf_format("RESTIC_FROM_REPOSITORY=%.*s", (int)(host - repository), repository);
    const char *const parts[] = {login.user ?: "", login.password ?: ""};
    for (size_t i = 0; host != repository && i < RF_COUNT(parts); i++) {
        for (const char *at = parts[i]; *at; at++)
            rf_append(&entry, "%%%02X", (unsigned char)*at);
        rf_append(&entry, "%c", ":@"[i]);
    }
    rf_append(&entry, "%s", host);
    add(env, entry);
    add(env, rf_format("RESTIC_FROM_PASSWORD_FILE=%s", password));
}

static void add_credentials(struct list *env, const char *repository, json_t *credentials)
{
    const struct rf_rest_login login = rf_backup_rest_login(credentials, repository);
    const char *name;
    json_t *value;
    json_object_foreach(credentials, name, value)
    {
        if (!strstr(name, "_REST_"))
            add(env, rf_format("%s=%s", name, json_string_value(value)));
    }
    if (login.user)
        add(env, rf_format("RESTIC_REST_USERNAME=%s", login.user));
    if (login.password)
        add(env, rf_format("RESTIC_REST_PASSWORD=%s", login.password));
}

static rf_restic *prepare(const rf_profile *profile, bool copy, const char *keys, const char *cache, rf_error **err)
{
    rf_autofree char *password = rf_format("%s/password", keys), *authority = rf_format("%s/" RF_BACKUP_CA, keys);
    if (!rf_exists(password)) {
        rf_fail(err, RF_FAILED,
                "this node has no backup password yet; run 'richtfest backup login', with RESTIC_PASSWORD if the "
                "repository exists already");
        return NULL;
    }
    rf_autojson json_t *credentials = rf_backup_credentials(keys, err);
    if (!credentials)
        return NULL;
    rf_restic *restic = rf_alloc(sizeof(*restic));
    restic->repository = rf_strdup(copy ? profile->backup.copy.repository : profile->backup.repository);
    restic->cache = cache ? rf_strdup(cache) : NULL;
    restic->copy = copy;
    restic->read_only = profile->backup.read_only;
    add_credentials(&restic->env, restic->repository, credentials);
    if (copy)
        add_source(&restic->env, profile->backup.repository, credentials, password);
    add(&restic->env, rf_format("RESTIC_REPOSITORY=%s", restic->repository));
    add(&restic->env, rf_format("RESTIC_PASSWORD_FILE=%s", password));
    add(&restic->env, rf_strdup("GOMEMLIMIT=768MiB"));
    if (cache) /* /tmp is memory on a node */
        add(&restic->env, rf_format("TMPDIR=%s", cache));
    if (rf_exists(authority))
        add(&restic->env, rf_format("RESTIC_CACERT=%s", authority));
    add_proxy(&restic->env, profile);
    add(&restic->argv, rf_strdup("restic"));
    if (restic->read_only)
        add(&restic->argv, rf_strdup("--no-lock"));
    add(&restic->argv, cache ? rf_format("--cache-dir=%s", cache) : rf_strdup("--no-cache"));
    add(&restic->argv,
        rf_format(SSH_OPTIONS "-i %s/ssh_key -o UserKnownHostsFile=%s/known_hosts -o BatchMode=yes "
                              "-o StrictHostKeyChecking=accept-new -o ConnectTimeout=30 -o ServerAliveInterval=60",
                  keys, keys));
    return restic;
}

rf_restic *rf_restic_new(const rf_profile *profile, const char *keys, const char *cache, rf_error **err)
{
    return prepare(profile, false, keys, cache, err);
}

rf_restic *rf_restic_new_copy(const rf_profile *profile, const char *keys, const char *cache, rf_error **err)
{
    return prepare(profile, true, keys, cache, err);
}

void rf_restic_free(rf_restic *restic)
{
    if (!restic)
        return;
    list_clear(&restic->argv);
    list_clear(&restic->env);
    free(restic->repository);
    free(restic->cache);
    free(restic);
}

static struct list command_line(const rf_restic *restic, const char *const *arguments)
{
    struct list argv = {0};
    for (char **word = restic->argv.items; *word; word++)
        add(&argv, rf_strdup(*word));
    for (; *arguments; arguments++)
        add(&argv, rf_strdup(*arguments));
    return argv;
}

static int permit(const rf_restic *restic, const char *command, rf_error **err)
{
    for (size_t i = 0; i < RF_COUNT(readers); i++)
        if (strcmp(command, readers[i]) == 0)
            return 0;
    return restic->read_only ? rf_fail(err, RF_FAILED, RF_RESTIC_READ_ONLY) : 0;
}

rf_restic *rf_restic_for_bulk(const rf_restic *restic)
{
    rf_restic *bulk = rf_alloc(sizeof(*bulk));
    *bulk = (rf_restic){rf_strdup(restic->repository), .read_only = restic->read_only, .copy = restic->copy};
    for (char **word = restic->argv.items; *word; word++)
        add(&bulk->argv, rf_strdup(*word));
    for (char **entry = restic->env.items; *entry; entry++)
        add(&bulk->env, rf_strdup(*entry));
    /* A thread that waits for FUSE keeps its place in Go's scheduler for a while, which would leave a core idle. */
    add(&bulk->env, rf_format("GOMAXPROCS=%ld", sysconf(_SC_NPROCESSORS_ONLN) + SPARE_THREADS));
    return bulk;
}

int rf_restic_start(const rf_restic *restic, const char *const *arguments, const char *cwd, bool stream,
                    struct rf_child *ret_child, rf_error **err)
{
    RF_CLEANUP(list_clear) struct list argv = command_line(restic, arguments);
    const struct rf_child_command command = {.argv = (const char *const *)argv.items,
                                             .env = (const char *const *)restic->env.items,
                                             .without = "RESTIC_", /* an admin's own must not redirect a backup */
                                             .cwd = cwd,
                                             .stream = stream};
    return permit(restic, arguments[0], err) < 0 ? -1 : rf_child_start(&command, ret_child, err);
}

int rf_restic_exec(const rf_restic *restic, const char *const *arguments, rf_error **err)
{
    RF_CLEANUP(list_clear) struct list argv = command_line(restic, arguments);
    if (permit(restic, arguments[0], err) < 0)
        return -1;
    for (char **entry = restic->env.items; *entry; entry++)
        putenv(rf_strdup(*entry));
    signal(SIGHUP, SIG_IGN); /* a repair must outlive its SSH session */
    execvp(argv.items[0], argv.items);
    return rf_fail_errno(err, RF_FAILED, errno, "cannot start restic");
}

/* The line of `log` that contains `at`, else the last one. With --json, restic wraps messages in objects. */
static char *message_at(const char *log, const char *at)
{
    if (!at)
        for (at = log + strlen(log); at > log && strchr("\n", *at);)
            at--;
    while (at > log && at[-1] != '\n')
        at--;
    rf_autofree char *line = rf_format("%.*s", (int)strcspn(at, "\n"), at);
    rf_autojson json_t *object = json_loads(line, 0, NULL);
    const char *message = rf_json_string(object, "message");
    rf_autofree char *flat = rf_replace(message ? message : line, "\n", " ");
    return rf_probe_last_line_within(flat, MESSAGE_BYTES);
}

bool rf_restic_struggles(const struct rf_child *child)
{
    rf_autofree char *log = rf_child_text(child->log);
    size_t count = 0;
    for (const char *at = log; (at = strstr(at, RETRYING)); at++)
        count++;
    return count >= OPEN_RETRIES;
}

/* What ssh says when it connects to an SFTP repository as restic does. */
static char *ssh_messages(const rf_restic *restic)
{
    RF_CLEANUP(list_clear) struct list argv = {0};
    add(&argv, rf_strdup("ssh"));
    for (char **word = restic->argv.items; *word; word++) {
        rf_autofree char *options = rf_starts_with(*word, SSH_OPTIONS) ? rf_strdup(*word + strlen(SSH_OPTIONS)) : NULL;
        for (char *rest = options; rest;)
            add(&argv, rf_strdup(strsep(&rest, " ")));
    }
    const bool url = rf_starts_with(restic->repository, "sftp://");
    const char *server = restic->repository + strlen(url ? "sftp://" : "sftp:");
    rf_autofree char *target = rf_format("%s%.*s", url ? "ssh://" : "", (int)strcspn(server, url ? "/" : ":"), server);
    for (const char *const *word = RF_ARGV("-s", "--", target, "sftp"); *word; word++)
        add(&argv, rf_strdup(*word));
    rf_autochild struct rf_child ssh = {0};
    if (rf_child_start(&(struct rf_child_command){.argv = (const char *const *)argv.items}, &ssh, NULL) < 0)
        return rf_strdup("");
    rf_child_wait(&ssh, SSH_SECONDS * 1000);
    return rf_child_text(ssh.log);
}

/* restic may exit before it has relayed ssh's reason, without which a changed host key looks like a missing key. */
static char *log_of(const rf_restic *restic, const struct rf_child *child)
{
    rf_autofree char *log = rf_child_text(child->log);
    const bool lost =
        rf_starts_with(restic->repository, "sftp:") && strstr(log, NO_SESSION) && !strstr(log, SSH_MESSAGE);
    rf_autofree char *reason = lost ? ssh_messages(restic) : NULL;
    return rf_format("%s%s", reason ?: "", log);
}

int rf_restic_explain(const rf_restic *restic, const struct rf_child *child, rf_error **err)
{
    rf_autofree char *log = log_of(restic, child);
    const char *cause = NULL, *at = NULL;
    if (child->status == EXIT_PASSWORD && restic->copy)
        cause = "wrong repository password; the copy must have that of the first repository, see " RF_DOCS
                "/how-to/people-and-passwords.md#when-an-admin-leaves";
    else if (child->status == EXIT_PASSWORD)
        cause = "wrong repository password; store the right one as RESTIC_PASSWORD with 'richtfest backup login'";
    else if (child->status == EXIT_NO_REPOSITORY)
        cause = "there is no repository; check that its storage is connected ('richtfest backup login' would start an "
                "empty one)";
    else if (child->status == RF_RESTIC_LOCKED)
        cause = "the repository is locked by another restic; try again later";
    else if (child->status == EXIT_NOT_STARTED)
        return rf_fail(err, RF_FAILED, "cannot start restic; install the package restic");
    for (size_t i = 0; !cause && i < RF_COUNT(causes); i++)
        if ((at = strcasestr(log, causes[i].text)))
            cause = causes[i].cause;
    if (!cause && rf_restic_struggles(child))
        cause = "requests keep failing; check the repository's address and its server";
    rf_autofree char *message = message_at(log, at);
    if (cause && strcmp(cause, FULL) == 0 && restic->cache && strstr(message, restic->cache))
        return rf_fail(err, RF_FAILED, "the file system of %s on this node is full; free space there (restic: %s)",
                       restic->cache, message);
    if (!cause)
        return rf_fail(err, RF_FAILED, "%s: restic ended with status %d: %s", restic->repository, child->status,
                       message);
    rf_fail(err, RF_FAILED, "%s: %s (restic: %s)", restic->repository, cause, message);
    return rf_error_mark(err, rf_same(cause, DAMAGED) ? RF_ERROR_DAMAGED : 0);
}

bool rf_restic_full(const struct rf_child *child)
{
    rf_autofree char *log = rf_child_text(child->log);
    for (size_t i = 0; i < RF_COUNT(causes); i++)
        if (strcmp(causes[i].cause, FULL) == 0 && strcasestr(log, causes[i].text))
            return true;
    return false;
}

int rf_restic_finish(const rf_restic *restic, struct rf_child *child, rf_error **err)
{
    rf_child_wait(child, -1);
    return child->status ? rf_restic_explain(restic, child, err) : 0;
}

int rf_restic_run(const rf_restic *restic, const char *const *arguments, char **ret_out, rf_error **err)
{
    rf_autochild struct rf_child child = {0};
    if (rf_restic_start(restic, arguments, NULL, false, &child, err) < 0 || rf_restic_finish(restic, &child, err) < 0)
        return -1;
    if (ret_out)
        *ret_out = rf_child_text(child.out);
    return 0;
}

json_t *rf_restic_identity(const rf_restic *restic, rf_error **err)
{
    rf_autofree char *text = NULL;
    if (rf_restic_run(restic, RF_ARGV("cat", "--quiet", "--no-lock", "config"), &text, err) < 0)
        return NULL;
    rf_autojson json_t *config = json_loads(text, 0, NULL);
    json_t *identity = json_pack("{s:s,s:s}", "id", rf_json_string(config, "id"), "repository", restic->repository);
    if (!identity)
        rf_fail(err, RF_FAILED, "cannot read the id of a repository");
    return identity;
}

/* restic would retry for a quarter of an hour. That suits a transfer, but not the first contact. */
static int run_briefly(const rf_restic *restic, const char *const *arguments, unsigned seconds, struct rf_child *child,
                       rf_error **err)
{
    const double deadline = rf_now() + seconds;
    if (rf_restic_start(restic, arguments, NULL, false, child, err) < 0)
        return -1;
    while (!rf_child_wait(child, POLL_MS)) {
        if (rf_now() > deadline)
            return rf_fail(err, RF_FAILED, "%s: " UNREACHABLE, restic->repository);
        if (rf_restic_struggles(child))
            rf_child_kill(child);
    }
    return 0;
}

bool rf_restic_unlock(const rf_restic *restic)
{
    rf_autochild struct rf_child child = {0};
    return run_briefly(restic, RF_ARGV("unlock"), LOCK_SECONDS, &child, NULL) == 0 && child.status == 0;
}

static int list(const rf_restic *restic, struct rf_child *child, rf_error **err)
{
    if (run_briefly(restic, RF_ARGV("snapshots", "--no-lock", "--json", "--tag", RF_RESTIC_TAG), LIST_SECONDS, child,
                    err) < 0)
        return -1;
    /* restic takes a missing S3 bucket for a temporary error, although its `init` creates one. */
    rf_autofree char *log = rf_child_text(child->log);
    if (child->status && strstr(log, "bucket does not exist"))
        child->status = EXIT_NO_REPOSITORY;
    return 0;
}

/* restic skips these with a warning, and exits with 0. It does the same for one that is pruned meanwhile. */
static void add_unreadable(const struct rf_child *child, json_t *ids)
{
    rf_autofree char *log = rf_child_text(child->log);
    char id[65];
    for (char *rest = log, *line; ids && (line = strsep(&rest, "\n"));)
        if (sscanf(line, "Ignoring \"%64[0-9a-f]", id) == 1 && !strstr(line, "not exist") &&
            !strstr(line, "no such file"))
            json_array_append_new(ids, json_string(id));
}

json_t *rf_restic_snapshots(const rf_restic *restic, bool create, rf_error **err)
{
    return rf_restic_survey(restic, create, NULL, err);
}

json_t *rf_restic_survey(const rf_restic *restic, bool create, json_t *unreadable, rf_error **err)
{
    rf_autochild struct rf_child child = {0};
    if (list(restic, &child, err) < 0)
        return NULL;
    const char *const *init = RF_ARGV("init", restic->copy ? "--copy-chunker-params" : NULL);
    if (create && !restic->read_only && child.status == EXIT_NO_REPOSITORY)
        return rf_restic_run(restic, init, NULL, err) < 0 ? NULL : json_array();
    if (rf_restic_finish(restic, &child, err) < 0)
        return NULL;
    add_unreadable(&child, unreadable);
    rf_autofree char *text = rf_child_text(child.out);
    json_t *snapshots = rf_restic_snapshots_parse(text);
    if (!snapshots)
        rf_fail(err, RF_FAILED, "%s: restic's list of snapshots is not JSON", restic->repository);
    return snapshots;
}

/* RFC 3339 with any fraction of a second; 0 if it is something else. */
static time_t parse_timestamp(const char *text)
{
    struct tm parts = {0};
    const char *rest = text ? strptime(text, "%Y-%m-%dT%H:%M:%S", &parts) : NULL;
    if (!rest || !strptime(rest + strspn(rest, ".0123456789"), "%z", &parts))
        return 0;
    const long offset = parts.tm_gmtoff;
    return timegm(&parts) - offset;
}

static json_t *split_pools(const char *joined)
{
    rf_autofree char *copy = rf_strdup(joined);
    json_t *pools = json_array();
    for (char *rest = copy, *pool; (pool = strsep(&rest, "+"));)
        json_array_append_new(pools, json_string(pool));
    return pools;
}

static json_t *describe(const json_t *snapshot)
{
    static const char *const keys[] = {"guest",   "node",  "address", "lineage", "by",
                                       "cluster", "epoch", "term",    "pools"};
    static const char *const numbers[] = {"epoch", "term"};
    const json_t *tags = json_object_get(snapshot, "tags");
    json_t *entry = json_pack("{s:s,s:I,s:I}", "id", rf_json_string(snapshot, "id"), "time",
                              (json_int_t)parse_timestamp(rf_json_string(snapshot, "time")), "size",
                              rf_json_integer(json_object_get(snapshot, "summary"), "total_bytes_processed", 0));
    json_object_set(entry, "original", json_object_get(snapshot, "original"));
    for (size_t i = 0; entry && i < json_array_size(tags); i++) {
        const char *tag = json_string_value(json_array_get(tags, i));
        for (size_t k = 0; tag && k < RF_COUNT(keys); k++)
            if (rf_starts_with(tag, keys[k]) && tag[strlen(keys[k])] == '=')
                json_object_set_new(entry, keys[k], json_string(tag + strlen(keys[k]) + 1));
    }
    for (size_t i = 0; i < RF_COUNT(numbers); i++)
        if (rf_json_string(entry, numbers[i]))
            json_object_set_new(entry, numbers[i], json_integer(strtoll(rf_json_string(entry, numbers[i]), NULL, 10)));
    if (rf_json_string(entry, "pools"))
        json_object_set_new(entry, "pools", split_pools(rf_json_string(entry, "pools")));
    return entry;
}

json_t *rf_restic_snapshots_parse(const char *text)
{
    rf_autojson json_t *listed = json_loads(text, 0, NULL);
    json_t *snapshots = json_is_array(listed) ? json_array() : NULL;
    for (size_t i = 0; i < json_array_size(listed); i++) /* restic sorts them by time */
        json_array_append_new(snapshots, describe(json_array_get(listed, i)));
    return snapshots;
}
