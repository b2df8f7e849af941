/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entries of storage.pools. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "profiles/schema/patterns_cluster.h"
#include "profiles/schema/patterns_uplink.h"
#include "profiles/schema/schema_lists.h"

#define POOL(member) offsetof(struct rf_pool, member)

static const struct rf_pattern host = {
    .name = "host name or IPv4 address",
    .regex = "^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?$",
    .max = 253,
    .wants = "no port or path, for example \"192.0.2.50\"",
};
static const struct rf_pattern export_path = {
    .name = "path",
    .regex = "^/[A-Za-z0-9 _.@+/-]*$",
    .max = 255,
    .wants = "an absolute path, for example \"/export/guests\"",
};
static const struct rf_pattern share = {
    .name = "share name",
    .regex = "^[A-Za-z0-9_][A-Za-z0-9 _.$/-]*$",
    .max = 255,
    .wants = "the name without the server, for example \"guests\" or \"guests/n1\"",
};
static const struct rf_pattern target = {
    .name = "target name",
    .regex = "^(iqn|eui|naa)[.][A-Za-z0-9_.:-]+$",
    .max = 223,
    .wants = "for example \"iqn.2026-01.example.san:guests\"",
};
static const struct rf_pattern wwn = {
    .name = "WWN",
    .regex = "^0x[0-9A-Fa-f]{16,32}$",
    .max = 34,
    .wants = "\"0x\" and 16 to 32 hexadecimal digits, in quotes",
};
static const struct rf_pattern ceph_pool = {
    .name = "Ceph pool name",
    .regex = "^[A-Za-z0-9_][A-Za-z0-9_.-]*$",
    .max = 64,
    .wants = "for example \"guests\"",
};
static const struct rf_pattern user = {
    .name = "user name",
    .regex = "^([A-Za-z0-9][A-Za-z0-9.-]*[\\\\])?[A-Za-z0-9_][A-Za-z0-9_.:@-]*$",
    .max = 128,
    .wants = "for example \"musterkunde\", or DOMAIN\\name for SMB",
};

static const struct rf_choice pool_kinds[] = {{"xfs", RF_POOL_XFS},
                                              {"lvm-thin", RF_POOL_LVM_THIN},
                                              {"nfs", RF_POOL_NFS},
                                              {"smb", RF_POOL_SMB},
                                              {"iscsi", RF_POOL_ISCSI},
                                              {"ceph", RF_POOL_CEPH},
                                              {NULL, 0}};

const char *rf_pool_kind_name(enum rf_pool_kind kind)
{
    return pool_kinds[kind].name;
}

static const struct rf_field pool_rows[] = {
    {.name = "name",
     .type = &rf_type_text,
     .offset = POOL(name),
     .required = true,
     .pattern = &rf_pattern_pool,
     .help = "The pool's name, which is stored on its disks and cannot be changed.",
     .example = "bulk"},
    {.name = "kind",
     .type = &rf_type_choice,
     .offset = POOL(kind),
     .required = true,
     .choices = pool_kinds,
     .help = "`xfs` and `lvm-thin` are on an md array of the node's `disks`, and the others on a server.",
     .example = "xfs"},
    {.name = "disks", .type = &rf_type_group, .help = "Selects exactly `count` plus `spares` disks."},
    {.name = "disks.match",
     .type = &rf_type_group,
     .help =
         "Conditions for the disks that neither `storage.disks` nor an earlier pool matches. Default: all of them."},
    RF_DISK_MATCH_ROWS("", struct rf_pool, match),
    {.name = "disks.count",
     .type = &rf_type_integer,
     .offset = POOL(count),
     .min = 1,
     .max = 24,
     .fallback_note = "as for `storage.disks.count`",
     .help = "The number of array members. Raising it grows the pool.",
     .example = "4"},
    {.name = "disks.spares",
     .type = &rf_type_integer,
     .offset = POOL(spares),
     .max = 8,
     .fallback = "0",
     .help = "The number of hot spares.",
     .example = "1"},
    {.name = "level",
     .type = &rf_type_choice,
     .offset = POOL(level),
     .fallback_note = "none",
     .choices = rf_level_choices,
     .help = "The RAID level. Required for `xfs` and `lvm-thin`.",
     .example = "raid6"},
    {.name = "server",
     .type = &rf_type_text,
     .offset = POOL(server),
     .pattern = &host,
     .fallback_note = "none",
     .help = "For `nfs`, `smb` and `iscsi`: the server.",
     .example = "192.0.2.50"},
    {.name = "path",
     .type = &rf_type_text,
     .offset = POOL(path),
     .pattern = &export_path,
     .fallback_note = "none",
     .help = "For `nfs`: an exported directory for this pool alone.",
     .example = "/export/guests"},
    {.name = "share",
     .type = &rf_type_text,
     .offset = POOL(share),
     .pattern = &share,
     .fallback_note = "none",
     .help = "For `smb`: a share, or a folder in one, for this pool alone.",
     .example = "guests"},
    {.name = "target",
     .type = &rf_type_text,
     .offset = POOL(target),
     .pattern = &target,
     .fallback_note = "none",
     .help = "For `iscsi`: the target's name.",
     .example = "iqn.2026-01.example.san:guests"},
    {.name = "wwn",
     .type = &rf_type_text,
     .offset = POOL(wwn),
     .pattern = &wwn,
     .fallback_note = "none",
     .help = "For `iscsi`: the LUN, which must be blank or listed in `storage.foreign.wipe`.",
     .example = "\"0x60000000000000000e00000000010001\""},
    {.name = "monitors",
     .type = &rf_type_texts,
     .offset = POOL(monitors),
     .count_offset = POOL(monitors_count),
     .max = 9,
     .pattern = &host,
     .fallback_note = "none",
     .help = "For `ceph`: the cluster's monitors.",
     .example = "[192.0.2.61, 192.0.2.62]"},
    {.name = "ceph_pool",
     .type = &rf_type_text,
     .offset = POOL(ceph_pool),
     .pattern = &ceph_pool,
     .fallback_note = "none",
     .help = "For `ceph`: the RBD pool, which several nodes may use.",
     .example = "guests"},
    {.name = "user",
     .type = &rf_type_text,
     .offset = POOL(user),
     .pattern = &user,
     .fallback_note = "`richtfest` for `smb`",
     .help =
         "The SMB user, the CHAP user, or Ceph's client without `client.`. `richtfest pool login` stores its password.",
     .example = "musterkunde"},
    {.name = "encrypted",
     .type = &rf_type_tristate,
     .offset = POOL(encrypted),
     .fallback_note = "none",
     .help =
         "With `storage.encryption`, a network pool needs `false` to confirm that its disks are stored in plain text.",
     .example = "false"},
};

const struct rf_table rf_pool_table = {pool_rows, RF_COUNT(pool_rows), sizeof(struct rf_pool), 0, 0};

bool rf_pool_is_local(const struct rf_pool *pool)
{
    return pool->kind == RF_POOL_XFS || pool->kind == RF_POOL_LVM_THIN;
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
    return server ? rf_format("%s%c%s", server, pool->path ? ':' : '/', place) : NULL;
}
