/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/storage/pool.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/lock.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/tools/pool_mount.h"

#include <errno.h>
#include <mntent.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

/* A failure lasts longer, because finding it may take RF_POOL_ANSWER_SECONDS. */
enum { SUCCESS_SECONDS = 5, FAILURE_SECONDS = 30, ANSWER_MAX = 1 << 16 };

typedef json_t *question(const json_t *pool, rf_error **err);

char *rf_pool_directory(const char *root, const char *pool)
{
    return strcmp(pool, RF_MAIN_POOL) == 0 ? rf_format("%s" RF_POOL_DIR, root)
                                           : rf_format("%s" RF_POOLS_DIR "/%s/" RF_POOL_IMAGES, root, pool);
}

char *rf_pool_of_path(const char *path)
{
    const char *found = strstr(path, RF_POOLS_DIR "/"), *name = found ? found + strlen(RF_POOLS_DIR "/") : RF_MAIN_POOL;
    return rf_format("%.*s", (int)strcspn(name, "/"), name);
}

json_t *rf_pool_at(const char *path)
{
    const char *found = strstr(path, RF_POOLS_DIR "/");
    if (!found)
        return NULL;
    rf_autofree char *root = rf_format("%.*s", (int)(found - path), path), *name = rf_pool_of_path(path);
    return rf_pool_load(root, name);
}

static char *answer_path(const char *pool, const char *topic)
{
    return rf_format(RF_POOL_RUN_DIR "/%s.%s", pool, topic);
}

void rf_pool_changed(const char *pool)
{
    rf_autofree char *token = answer_path(pool, "token"), *usage = answer_path(pool, "usage");
    rf_remove_file(token, NULL);
    rf_remove_file(usage, NULL);
}

static json_t *ask_anew(const json_t *pool, question *ask, const char *path)
{
    rf_autoerror rf_error *error = NULL;
    json_t *value = ask(pool, &error);
    rf_autofree char *why = rf_error_text(error);
    json_t *answer = json_pack("{s:f,s:o*,s:o*}", "time", rf_now(), "value", value, "error", json_string(why));
    rf_json_save(path, answer, NULL);
    return answer;
}

/* A success from before this process's first question does not count: the outage may have begun since. */
static bool is_current(const json_t *answer)
{
    static _Atomic double first_question;
    const double now = rf_now(), given = json_number_value(json_object_get(answer, "time"));
    if (!first_question)
        first_question = now;
    if (json_object_get(answer, "value"))
        return given >= first_question && now < given + SUCCESS_SECONDS;
    return answer && now < given + FAILURE_SECONDS;
}

/* One process asks, and the others wait for its answer. */
static json_t *ask_shared(const json_t *pool, const char *topic, question *ask, rf_error **err)
{
    rf_autofree char *path = answer_path(rf_json_field(pool, "name"), topic), *turn = rf_format("%s.lock", path);
    rf_autolock struct rf_lock lock = {0};
    if (rf_make_dirs(RF_POOL_RUN_DIR, 0755, err) < 0 ||
        rf_lock_take(turn, "richtfest", NULL, NULL, &lock, NULL, err) < 0)
        return NULL;
    rf_autojson json_t *known = rf_json_load(path, ANSWER_MAX, NULL);
    rf_autojson json_t *answer = is_current(known) ? json_incref(known) : ask_anew(pool, ask, path);
    if (!json_object_get(answer, "value"))
        rf_fail(err, RF_FAILED, "%s", rf_json_field(answer, "error"));
    return json_incref(json_object_get(answer, "value"));
}

int rf_pool_check_token(const json_t *pool, const char *found, rf_error **err)
{
    const char *name = rf_json_field(pool, "name");
    if (!*found)
        return rf_fail(err, RF_FAILED,
                       "the storage on %s no longer holds this pool, and it is not created empty; repair the "
                       "server or its token (" RF_DOCS
                       "/reference/operations.md#pools), or run 'richtfest pool forget %s' if "
                       "the data is lost",
                       rf_json_field(pool, "server"), name);
    if (strcmp(found, rf_json_field(pool, "token")) != 0)
        return rf_fail(err, RF_FAILED,
                       "the storage on %s belongs to another pool, node or installation; if that one is gone for "
                       "good, run 'richtfest pool start %s --adopt'",
                       rf_json_field(pool, "server"), name);
    return 0;
}

static json_t *ask_token(const json_t *pool, rf_error **err)
{
    rf_autofree char *found = rf_pool_ops_of(pool)->remote->token(pool, err);
    if (!found)
        rf_wrap(err, "cannot reach %s", rf_json_field(pool, "server"));
    if (!found || rf_pool_check_token(pool, found, err) < 0)
        return NULL;
    return rf_pool_fences_nodes(pool) && rf_pool_ops_of(pool)->sharing->keep_access(pool, err) < 0 ? NULL : json_true();
}

static json_t *ask_usage(const json_t *pool, rf_error **err)
{
    struct rf_pool_usage usage;
    if (rf_pool_ops_of(pool)->usage(pool, &usage, err) < 0)
        return NULL;
    return json_pack("{s:o*,s:I,s:I,s:i,s:b,s:b}", "health", json_string(usage.health), "size", (json_int_t)usage.size,
                     "free", (json_int_t)usage.free, "metadata", (int)usage.metadata_percent, "degraded",
                     usage.degraded, "read_only", usage.read_only);
}

static bool can_hang(const json_t *pool)
{
    return rf_pool_ops_of(pool)->remote || rf_pool_ops_of(pool)->suspends;
}

/* stat(2), unlike access(2), fails once XFS has shut down. */
static bool is_started(const char *root, const char *name, const json_t *pool)
{
    rf_autofree char *images = rf_pool_directory(root, name);
    struct stat status;
    return *name && !strpbrk(name, "./") && (*root || rf_pool_mounted(name)) &&
           (can_hang(pool) || stat(images, &status) == 0);
}

int rf_pool_require(const char *root, const char *name, rf_error **err)
{
    if (strcmp(name, RF_MAIN_POOL) == 0)
        return 0;
    rf_autojson json_t *pool = rf_pool_load(root, name);
    if (!pool)
        return rf_fail(err, RF_FAILED,
                       "this node has no pool %s; once the profile lists it, 'richtfest apply --node' creates it",
                       name);
    if (!is_started(root, name, pool))
        return rf_fail(err, RF_FAILED,
                       "pool %s is unavailable; 'sudo richtfest apply --node' starts it or names the cause", name);
    const struct rf_pool_ops *ops = rf_pool_ops_of(pool);
    if (!can_hang(pool) && !ops->volumes) /* the mount of a pool of volumes has only links */
        return 0;
    rf_autojson json_t *answers =
        ops->remote ? ask_shared(pool, "token", ask_token, err) : ask_shared(pool, "usage", ask_usage, err);
    return answers ? 0 : rf_wrap(err, "pool %s is unavailable", name);
}

bool rf_pool_available(const char *root, const char *pool)
{
    return rf_pool_require(root, pool, NULL) == 0;
}

bool rf_pool_may_hang(const char *path)
{
    rf_autojson json_t *pool = rf_pool_at(path);
    return can_hang(pool) && !rf_pool_available("", rf_json_field(pool, "name"));
}

static int file_system_usage(const char *root, const char *name, struct rf_pool_usage *ret_usage, rf_error **err)
{
    rf_autofree char *directory = rf_pool_directory(root, name);
    struct statvfs space;
    if (statvfs(directory, &space) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "%s", directory);
    *ret_usage =
        (struct rf_pool_usage){.size = space.f_blocks * space.f_frsize, .free = space.f_bavail * space.f_frsize};
    return 0;
}

int rf_pool_usage(const char *root, const char *name, struct rf_pool_usage *ret_usage, rf_error **err)
{
    rf_autojson json_t *pool = rf_pool_load(root, name);
    if (!rf_pool_ops_of(pool)->usage)
        return file_system_usage(root, name, ret_usage, err);
    rf_autojson json_t *usage = ask_shared(pool, "usage", ask_usage, err);
    *ret_usage = (struct rf_pool_usage){(uint64_t)rf_json_integer(usage, "size", 0),
                                        (uint64_t)rf_json_integer(usage, "free", 0),
                                        (unsigned)rf_json_integer(usage, "metadata", 0),
                                        rf_json_true(usage, "degraded"),
                                        rf_json_true(usage, "read_only"),
                                        ""};
    snprintf(ret_usage->health, sizeof(ret_usage->health), "%s", rf_json_field(usage, "health"));
    return usage ? 0 : rf_wrap(err, "cannot read the state of pool %s", name);
}

static void close_table(FILE **table)
{
    if (*table)
        endmntent(*table);
}

/* Does the installation say that the pool is a file system of its own? */
static bool is_volume(const char *root)
{
    struct mntent entry;
    char line[4096];
    rf_autofree char *path = rf_format("%s/etc/fstab", root);
    RF_CLEANUP(close_table) FILE *table = setmntent(path, "re");
    while (table && getmntent_r(table, &entry, line, sizeof(line)))
        if (strcmp(entry.mnt_dir, RF_POOL_DIR) == 0)
            return true;
    return false;
}

bool rf_pool_unmounted(const char *root)
{
    rf_autofree char *path = rf_format("%s" RF_POOL_DIR, root);
    return is_volume(root) && !rf_is_mounted(path);
}
