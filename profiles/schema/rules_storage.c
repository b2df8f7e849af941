/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Rules about storage: what a level takes. */
#include "base/core/memory.h"
#include "profiles/schema/level.h"
#include "profiles/schema/rule.h"

#include <ctype.h>
#include <string.h>

static bool level_is_known(const struct rf_rule_run *run)
{
    return !rf_rule_broken(run, "storage.level") && !rf_rule_broken(run, "storage.disks.count");
}

/* What to write instead: another level where one fits the count, else the least that this one takes. */
static void check_count(const struct rf_rule_run *run, const char *key, enum rf_level level, unsigned count)
{
    const struct rf_level_limits *limits = rf_level_limits(level);
    const char *other = count == 1 ? "single" : count == 2 ? "raid1" : count == 3 ? "raid5" : NULL;
    if (count >= limits->disks_min && count <= limits->disks_max)
        return;
    if (level == RF_LEVEL_SINGLE)
        rf_rule_report(run, key, "`single` is one disk, not %u; write 1, or `level: raid1`", count);
    else if (other)
        rf_rule_report(run, key, "`%s` needs %u to %u disks, not %u; write %u, or `level: %s`", limits->name,
                       limits->disks_min, limits->disks_max, count, limits->disks_min, other);
    else
        rf_rule_report(run, key, "`%s` needs %u to %u disks, not %u; write %u", limits->name, limits->disks_min,
                       limits->disks_max, count, limits->disks_min);
}

/* Accepting it would suggest that the disks get ZFS. */
static void refuse_raidz(const struct rf_rule_run *run, const char *key, const rf_node *written, enum rf_level level)
{
    if (written && written->kind == RF_NODE_TEXT && strpbrk(written->text, "zZ"))
        rf_rule_report(run, key, "only a pool of kind `zfs` has RAIDZ; write `%s`, which survives as many failed disks",
                       rf_level_name(level));
}

void rf_rule_level(const struct rf_rule_run *run)
{
    const rf_node *storage = rf_node_child(run->root, "storage");
    if (storage && level_is_known(run) && !rf_node_child(run->root, "proxmox"))
        refuse_raidz(run, "storage.level", rf_node_child(storage, "level"), run->profile->storage.level);
    if (level_is_known(run))
        check_count(run, "storage.disks.count", run->profile->storage.level, run->profile->storage.count);
}

void rf_rule_spares(const struct rf_rule_run *run)
{
    static const char key[] = "storage.disks.spares";
    if (!run->profile->storage.spares || !level_is_known(run))
        return;
    if (run->profile->storage.level == RF_LEVEL_SINGLE)
        rf_rule_report(run, key,
                       "`single` has no redundancy to rebuild a spare from; remove this key, or write `level: raid1`");
    else if (run->profile->storage.missing)
        rf_rule_report(run, key, "a spare would immediately replace the missing member; write 0");
}

void rf_rule_missing(const struct rf_rule_run *run)
{
    static const char key[] = "storage.missing";
    enum rf_level level = run->profile->storage.level;
    unsigned missing = run->profile->storage.missing, count = run->profile->storage.count;
    if (!missing || !level_is_known(run))
        return;
    unsigned copes = rf_level_copes(level, count);
    if (level == RF_LEVEL_SINGLE)
        rf_rule_report(run, key, "`single` cannot run with a missing member; remove this key");
    else if (missing > copes)
        rf_rule_report(run, key, "`%s` with %u disks tolerates %u missing, not %u; write at most %u",
                       rf_level_name(level), count, copes, missing, copes);
}

void rf_rule_layout(const struct rf_rule_run *run)
{
    const rf_node *storage = rf_node_child(run->root, "storage");
    bool written = storage && rf_node_child(storage, "layout");
    if (written && level_is_known(run) && run->profile->storage.level != RF_LEVEL_RAID10)
        rf_rule_report(run, "storage.layout", "only `raid10` has a layout; remove this key, or write `level: raid10`");
}

/* A group that is written without its one word would silently leave the data as it is. */
void rf_rule_encryption(const struct rf_rule_run *run)
{
    static const char unlock[] = "storage.encryption.unlock", tang[] = "storage.encryption.tang";
    const rf_node *storage = rf_node_child(run->root, "storage");
    const rf_node *written = storage ? rf_node_child(storage, "encryption") : NULL;
    const rf_node *server = written ? rf_node_child(written, "tang") : NULL;
    if (!written || rf_rule_broken(run, "storage.encryption") || rf_rule_broken(run, unlock))
        return;
    if (run->profile->storage.encryption.unlock == RF_UNLOCK_NONE)
        rf_rule_report(run, unlock, "is missing; write `tpm2`, `tang` or `passphrase`, or remove `encryption`");
    else if (run->profile->storage.encryption.unlock != RF_UNLOCK_TANG && server)
        rf_rule_report(run, tang, "requires `unlock: tang`; set that, or remove this key");
    else if (run->profile->storage.encryption.unlock == RF_UNLOCK_TANG &&
             (!server || !rf_node_child(server, "url") || !rf_node_child(server, "thumbprint")))
        rf_rule_report(run, tang,
                       "needs the server's `url` and its key's `thumbprint` (run `tang-show-keys` on the server)");
}

/* Each list has a blank before and after every key. */
static const struct pool_keys {
    const char *required, *optional;
} pool_keys[] = {
    [RF_POOL_XFS] = {" level ", " disks "},
    [RF_POOL_LVM_THIN] = {" level ", " disks "},
    [RF_POOL_NFS] = {" server path ", " encrypted "},
    [RF_POOL_SMB] = {" server share ", " user encrypted "},
    [RF_POOL_ISCSI] = {" server target wwn ", " user encrypted "},
    [RF_POOL_CEPH] = {" monitors ceph_pool user ", " encrypted "},
    [RF_POOL_ZFS] = {" level ", " disks "},
};
static const struct pool_keys own_ceph_keys = {" disks ", ""};

/* Returns the section that lists the pool, and makes *index its position there. */
static const char *pool_section(const rf_profile *profile, size_t *index)
{
    const struct rf_pool *pools = profile->storage.pools;
    if (!pools[*index].shared)
        return "storage";
    for (size_t i = 0; !pools[i].shared; i++)
        --*index;
    return "cluster";
}

/* `key` may be NULL. */
static char *pool_path(const struct rf_rule_run *run, size_t index, const char *key)
{
    rf_autofree char *entry = rf_pool_key(run->profile, &run->profile->storage.pools[index]);
    return rf_format("%s%s%s", entry, key ? "." : "", key ?: "");
}

static const rf_node *pool_node(const struct rf_rule_run *run, size_t index)
{
    const rf_node *pools = rf_node_child(rf_node_child(run->root, pool_section(run->profile, &index)), "pools");
    return pools->kind == RF_NODE_LIST && index < pools->count ? &pools->children[index] : pools;
}

static void check_pool_keys(const struct rf_rule_run *run, size_t index)
{
    const struct rf_pool *pool = &run->profile->storage.pools[index];
    const rf_node *node = pool_node(run, index), *level = rf_node_child(node, "level");
    const rf_node *monitors = rf_node_child(node, "monitors");
    const struct {
        const char *name;
        bool given;
    } keys[] = {
        {"disks", rf_node_child(node, "disks")},
        {"level", level && !rf_node_empty(level)},
        {"server", pool->server},
        {"path", pool->path},
        {"share", pool->share},
        {"target", pool->target},
        {"wwn", pool->wwn},
        {"monitors", monitors && !rf_node_empty(monitors) && (monitors->kind != RF_NODE_LIST || monitors->count)},
        {"ceph_pool", pool->ceph_pool},
        {"user", pool->user},
        {"encrypted", pool->encrypted}};
    const struct pool_keys *valid = rf_pool_is_own_ceph(pool) ? &own_ceph_keys : &pool_keys[pool->kind];
    for (size_t i = 0; i < RF_COUNT(keys); i++) {
        rf_autofree char *path = pool_path(run, index, keys[i].name), *word = rf_format(" %s ", keys[i].name);
        const bool required = strstr(valid->required, word);
        if (required && !keys[i].given && !rf_rule_broken(run, path))
            rf_rule_report(run, path, "is required for a pool of kind `%s`", rf_pool_kind_name(pool->kind));
        else if (!required && keys[i].given && !strstr(valid->optional, word))
            rf_rule_report(run, path, "does not apply to a pool of kind `%s`; remove it",
                           rf_pool_kind_name(pool->kind));
    }
}

/* With one slash after each part, so that it is a prefix of the directories within it. Only NFS paths have case. */
static char *canonical_source(const struct rf_pool *pool)
{
    rf_autofree char *source = rf_pool_source(pool);
    char *result = NULL;
    for (char *rest = source, *part; (part = strsep(&rest, "/"));) {
        for (char *c = part; *c && (!result || !pool->path); c++)
            *c = (char)tolower((unsigned char)*c);
        char *parent = result && strcmp(part, "..") == 0 ? memrchr(result, '/', strlen(result) - 1) : NULL;
        if (parent)
            parent[1] = '\0';
        else if (*part && strcmp(part, ".") != 0 && strcmp(part, "..") != 0)
            rf_append(&result, "%s/", part);
    }
    return result;
}

static bool share_storage(const struct rf_pool *one, const struct rf_pool *other)
{
    rf_autofree char *first = canonical_source(one), *second = canonical_source(other);
    if (one->wwn && other->wwn)
        return strcasecmp(one->wwn, other->wwn) == 0;
    return one->kind != RF_POOL_CEPH && first && second && strncmp(first, second, strnlen(second, strlen(first))) == 0;
}

static void check_network_pool(const struct rf_rule_run *run, size_t index)
{
    const struct rf_pool *pool = &run->profile->storage.pools[index];
    rf_autofree char *encrypted = pool_path(run, index, "encrypted"), *user = pool_path(run, index, "user");
    if (pool->encrypted == RF_YES ||
        (pool->encrypted == RF_ANY && run->profile->storage.encryption.unlock != RF_UNLOCK_NONE))
        rf_rule_report(run, encrypted,
                       "the node does not encrypt the disks in a network pool; confirm that with `encrypted: false`");
    rf_autofree char *entry = pool_path(run, index, NULL);
    for (size_t i = 0; i < index; i++)
        if (share_storage(pool, &run->profile->storage.pools[i]))
            rf_rule_report(
                run, entry,
                "an earlier pool has the same directory or LUN, or one contains the other; give each its own");
    if (pool->kind == RF_POOL_CEPH && pool->user && rf_starts_with(pool->user, "client."))
        rf_rule_report(run, user, "write the name without `client.`");
}

static void check_own_ceph(const struct rf_rule_run *run, size_t index)
{
    rf_autofree char *entry = pool_path(run, index, NULL);
    if (run->profile->cluster.nodes_count < RF_CEPH_COPIES)
        rf_rule_report(run, entry,
                       "Ceph on the nodes' disks needs %d or more `cluster.nodes`; a witness does not count",
                       RF_CEPH_COPIES);
    else if (rf_profile_own_ceph(run->profile) != &run->profile->storage.pools[index])
        rf_rule_report(run, entry, "the nodes run Ceph for only one pool; give these disks to the first");
}

static void check_disks(const struct rf_rule_run *run, size_t index)
{
    const struct rf_pool *pool = &run->profile->storage.pools[index];
    rf_autofree char *level = pool_path(run, index, "level"), *count = pool_path(run, index, "disks.count");
    rf_autofree char *spares = pool_path(run, index, "disks.spares");
    if (rf_rule_broken(run, level) || rf_rule_broken(run, count))
        return;
    if (rf_pool_is_array(pool))
        refuse_raidz(run, level, rf_node_child(pool_node(run, index), "level"), pool->level);
    if (rf_pool_is_own_ceph(pool))
        check_own_ceph(run, index);
    else if (pool->kind == RF_POOL_ZFS && pool->level == RF_LEVEL_RAID10 && pool->count % 2)
        rf_rule_report(run, count, "ZFS builds `raid10` from pairs of disks; write an even number");
    else
        check_count(run, count, pool->level, pool->count);
    if (pool->spares && !rf_pool_is_array(pool))
        rf_rule_report(run, spares, "only `xfs` and `lvm-thin` have hot spares; remove this key");
    else if (pool->spares && pool->level == RF_LEVEL_SINGLE)
        rf_rule_report(run, spares,
                       "`single` has no redundancy to rebuild a spare from; remove this key, or write `level: raid1`");
}

static void check_pool(const struct rf_rule_run *run, size_t index)
{
    const struct rf_pool *pool = &run->profile->storage.pools[index];
    rf_autofree char *name = pool_path(run, index, "name");
    rf_autofree char *kind = pool_path(run, index, "kind");
    if (pool->name && (strcmp(pool->name, RF_MAIN_POOL) == 0 || strcmp(pool->name, "images") == 0))
        rf_rule_report(run, name, "`%s` is the pool on the system disks; choose another name", pool->name);
    else if (pool->name && rf_profile_pool(run->profile, pool->name) != pool)
        rf_rule_report(run, name, "another pool is named `%s`; choose another name", pool->name);
    if (rf_rule_broken(run, kind) || !rf_node_child(pool_node(run, index), "kind"))
        return;
    if (pool->shared && pool->kind != RF_POOL_NFS && pool->kind != RF_POOL_ISCSI && pool->kind != RF_POOL_CEPH)
        rf_rule_report(run, kind,
                       "only `nfs`, `iscsi` and `ceph` can be shared, because they reject a guest's former node; "
                       "list this pool in `storage.pools` of one node");
    if (pool->kind == RF_POOL_CEPH && !pool->shared && rf_node_child(pool_node(run, index), "disks"))
        rf_rule_report(run, kind, "Ceph on the nodes' disks needs a cluster; list this pool in `cluster.pools`");
    else
        check_pool_keys(run, index);
    if (rf_pool_has_disks(pool))
        check_disks(run, index);
    else
        check_network_pool(run, index);
}

void rf_rule_pools(const struct rf_rule_run *run)
{
    for (size_t i = 0; i < run->profile->storage.pools_count; i++)
        check_pool(run, i);
    if (run->profile->cluster.pools_count)
        rf_rule_report(run, "cluster.pools", "a node can have at most %d pools, including `storage.pools`",
                       RF_POOLS_MAX);
}

static void check_shared_guest(const struct rf_rule_run *run, const struct rf_guest *guest, const char *key,
                               const char *pool)
{
    if (strcmp(pool, rf_profile_disk_pool(guest, 0)) != 0)
        rf_rule_report(run, key, "a guest in a shared pool needs all its disks there; set `pool` only on the guest");
    else if (guest->replicate.to)
        rf_rule_report(run, key, "a guest in a shared pool fails over without a copy; remove `replicate`");
}

/* Each cluster member has its own pools, and checks the guests that are created on it. */
static void check_guest_pool(const struct rf_rule_run *run, const struct rf_guest *guest, const char *key,
                             const char *pool)
{
    const rf_profile *profile = run->profile;
    const char *home = profile->cluster.id ? rf_profile_home(profile, guest) : NULL;
    const struct rf_pool *found = pool ? rf_profile_pool(profile, pool) : NULL;
    if (pool && ((found && found->shared) || rf_profile_guest_shared(profile, guest))) {
        check_shared_guest(run, guest, key, pool);
        return;
    }
    if (!pool || strcmp(pool, RF_MAIN_POOL) == 0)
        return;
    if (guest->ha)
        rf_rule_report(run, key,
                       "DRBD replicates only the pool `main`; remove this key, name a pool of `cluster.pools`, or use "
                       "`replicate` for `ha`");
    else if ((!home || !profile->node.id || strcmp(home, profile->node.id) == 0) && !rf_profile_pool(profile, pool))
        rf_rule_report(run, key, "this node has no pool `%s`; add it to `storage.pools`", pool);
}

void rf_rule_guest_pools(const struct rf_rule_run *run)
{
    for (size_t i = 0; i < run->profile->guests_count; i++) {
        const struct rf_guest *guest = &run->profile->guests[i];
        rf_autofree char *key = rf_format("guests[%zu].pool", i);
        check_guest_pool(run, guest, key, guest->pool);
        for (size_t disk = 0; disk < guest->data_disks_count; disk++) {
            rf_autofree char *own = rf_format("guests[%zu].data_disks[%zu].pool", i, disk);
            check_guest_pool(run, guest, own, guest->data_disks[disk].pool);
        }
    }
}
