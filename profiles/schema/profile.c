/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The profile as an object: from a file, freed, and asked where something stands. */
#include "profiles/schema/profile.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "profiles/schema/schema.h"
#include "profiles/values/sshkey.h"
#include "profiles/yaml/yaml.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <string.h>

/* Reads up to one byte more than allowed, so that the parser says what is too large. */
static int read_bounded(int fd, const char *name, char *text, size_t *ret_size, rf_error **err)
{
    size_t size = 0;
    while (size < RF_PROFILE_MAX + 1) {
        ssize_t got = read(fd, text + size, RF_PROFILE_MAX + 1 - size);
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            return rf_fail_errno(err, RF_BAD_PROFILE, errno, "cannot read %s", name);
        if (got == 0)
            break;
        size += (size_t)got;
    }
    *ret_size = size;
    return 0;
}

int rf_profile_load(const char *path, rf_profile **ret_profile, rf_problems *problems, rf_error **err)
{
    bool standard = !strcmp(path, "-");
    const char *name = standard ? "<stdin>" : path;
    rf_autofd int opened = standard ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    if (!standard && opened < 0)
        return rf_fail_errno(err, RF_BAD_PROFILE, errno, "cannot open %s", path);
    rf_autofree char *text = rf_alloc(RF_PROFILE_MAX + 1);
    size_t size = 0;
    if (read_bounded(standard ? STDIN_FILENO : opened, name, text, &size, err))
        return -1;
    const bool flat = standard || strcmp(path, RF_STATE_PROFILE) == 0;
    *ret_profile = (flat ? rf_profile_parse : rf_profile_parse_file)(name, text, size, problems);
    return 0;
}

bool rf_profile_is_shared_file(const char *path)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(path, RF_PROFILE_MAX, &text, &size, NULL) < 0)
        return false;
    rf_autonode rf_node *root = rf_yaml_read(path, text, size, &ignored);
    const rf_node *node = root ? rf_node_child(root, "node") : NULL;
    return root && root->kind == RF_NODE_MAP && !rf_node_child(root, "richtfest") &&
           !(node && rf_node_child(node, "id"));
}

void rf_profile_free(rf_profile *profile)
{
    if (!profile)
        return;
    rf_table_release(&rf_profile_table, profile);
    rf_node_free(profile->document);
    rf_problems_clear(&profile->deprecated);
    rf_included_clear(&profile->included);
    free(profile->file);
    rf_free_secret(profile->text); /* report.url may hold a token */
    free(profile);
}

typedef void locate_function(const rf_node *root, const char *path, unsigned *ret_line, unsigned *ret_column);

static void add_problem(const rf_profile *profile, rf_problems *problems, locate_function *locate, const char *key,
                        const char *format, va_list args)
{
    rf_autofree char *text = rf_format_list(format, args);
    unsigned line = 0, column = 0;
    if (profile->document)
        locate(profile->document, key, &line, &column);
    rf_problem_at(problems, profile->file, line, column, key, "%s", text);
    rf_include_locate(&profile->included, problems, problems->count - 1);
}

void rf_profile_problem(const rf_profile *profile, rf_problems *problems, const char *key, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    add_problem(profile, problems, rf_node_locate, key, format, args);
    va_end(args);
}

void rf_profile_problem_key(const rf_profile *profile, rf_problems *problems, const char *key, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    add_problem(profile, problems, rf_node_locate_key, key, format, args);
    va_end(args);
}

const struct rf_admin *rf_profile_example_admin(const rf_profile *profile)
{
    for (size_t i = 0; i < profile->node.admins_count; i++)
        for (size_t j = 0; j < profile->node.admins[i].ssh_keys_count; j++)
            if (strstr(profile->node.admins[i].ssh_keys[j], RF_EXAMPLE_KEY))
                return &profile->node.admins[i];
    return NULL;
}

static void append_keys(char **text, const struct rf_admin *admin)
{
    for (size_t i = 0; i < admin->ssh_keys_count; i++)
        if (rf_ssh_key_for_age(admin->ssh_keys[i]))
            rf_append(text, "%s\n", admin->ssh_keys[i]);
    for (size_t i = 0; i < admin->recipient_keys_count; i++)
        if (rf_ssh_key_for_age(admin->recipient_keys[i]))
            rf_append(text, "%s\n", admin->recipient_keys[i]);
}

char *rf_profile_recipients(const rf_profile *profile, const struct rf_admin *admin)
{
    char *text = NULL;
    if (admin)
        append_keys(&text, admin);
    const bool all = !text;
    for (size_t i = 0; all && i < profile->node.admins_count; i++)
        append_keys(&text, &profile->node.admins[i]);
    return text;
}

const char *rf_profile_identity(const rf_profile *profile)
{
    return profile->cluster.id ? profile->cluster.id : profile->node.id;
}

const struct rf_cluster_node *rf_profile_cluster_node(const rf_profile *profile, const char *id)
{
    for (size_t i = 0; id && i < profile->cluster.nodes_count; i++)
        if (profile->cluster.nodes[i].id && strcmp(profile->cluster.nodes[i].id, id) == 0)
            return &profile->cluster.nodes[i];
    return NULL;
}

const char *rf_profile_home(const rf_profile *profile, const struct rf_guest *guest)
{
    if (!profile->cluster.id)
        return profile->node.id;
    if (guest->node)
        return guest->node;
    const char *first = profile->cluster.nodes_count ? profile->cluster.nodes[0].id : NULL;
    return first && !rf_profile_cluster_node(profile, profile->cluster.id) ? first : profile->cluster.id;
}

const struct rf_guest *rf_profile_guest(const rf_profile *profile, const char *name)
{
    for (size_t i = 0; i < profile->guests_count; i++)
        if (rf_same(profile->guests[i].name, name))
            return &profile->guests[i];
    return NULL;
}

struct rf_backup_policy rf_profile_backup_policy(const rf_profile *profile, const struct rf_guest *guest)
{
    const struct rf_backup_policy own = guest ? guest->own_backup : (struct rf_backup_policy){0};
    return (struct rf_backup_policy){own.at ?: profile->backup.at, own.every ?: profile->backup.every,
                                     own.keep.daily ? own.keep : profile->backup.keep};
}

bool rf_guest_has_backup_policy(const struct rf_guest *guest)
{
    return guest->own_backup.at || guest->own_backup.every || guest->own_backup.keep.daily;
}

unsigned rf_profile_disks(const rf_profile *profile)
{
    return profile->storage.count - profile->storage.missing + profile->storage.spares;
}

const struct rf_pool *rf_profile_pool(const rf_profile *profile, const char *name)
{
    for (size_t i = 0; i < profile->storage.pools_count; i++)
        if (profile->storage.pools[i].name && strcmp(profile->storage.pools[i].name, name) == 0)
            return &profile->storage.pools[i];
    return NULL;
}

bool rf_profile_guest_shared(const rf_profile *profile, const struct rf_guest *guest)
{
    const struct rf_pool *pool = rf_profile_pool(profile, rf_profile_disk_pool(guest, 0));
    return pool && pool->shared;
}

const char *rf_profile_disk_pool(const struct rf_guest *guest, size_t index)
{
    const char *own = index && index <= guest->data_disks_count ? guest->data_disks[index - 1].pool : NULL;
    return own ?: guest->pool ?: RF_MAIN_POOL;
}

bool rf_pool_is_local(const struct rf_pool *pool)
{
    return rf_pool_is_array(pool) || pool->kind == RF_POOL_ZFS;
}

bool rf_pool_is_own_ceph(const struct rf_pool *pool)
{
    return pool->kind == RF_POOL_CEPH && pool->shared && !pool->monitors_count && !pool->ceph_pool && !pool->user;
}

bool rf_pool_has_disks(const struct rf_pool *pool)
{
    return rf_pool_is_local(pool) || rf_pool_is_own_ceph(pool);
}

const struct rf_pool *rf_profile_own_ceph(const rf_profile *profile)
{
    for (size_t i = 0; i < profile->storage.pools_count; i++)
        if (profile->storage.pools[i].name && rf_pool_is_own_ceph(&profile->storage.pools[i]))
            return &profile->storage.pools[i];
    return NULL;
}

bool rf_pool_is_array(const struct rf_pool *pool)
{
    return pool->kind == RF_POOL_XFS || pool->kind == RF_POOL_LVM_THIN;
}

char *rf_pool_key(const rf_profile *profile, const struct rf_pool *pool)
{
    size_t index = 0;
    for (const struct rf_pool *other = profile->storage.pools; other < pool; other++)
        index += other->shared == pool->shared;
    return rf_format("%s.pools[%zu]", pool->shared ? "cluster" : "storage", index);
}

char *rf_pool_server(const struct rf_pool *pool)
{
    char *text = rf_strdup(pool->server);
    for (size_t i = 0; i < pool->monitors_count; i++)
        rf_append(&text, "%s%s", text ? "," : "", pool->monitors[i]);
    return text;
}

char *rf_pool_source(const struct rf_pool *pool)
{
    rf_autofree char *server = rf_pool_server(pool);
    const char *place = pool->path ?: pool->share ?: pool->target ?: pool->ceph_pool;
    return server && place ? rf_format("%s%c%s", server, pool->path ? ':' : '/', place) : NULL;
}
