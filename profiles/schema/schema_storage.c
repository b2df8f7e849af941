/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The schema of pools, and the values that they share with the system disks. */
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "profiles/schema/schema_lists.h"
#include "profiles/values/storage_names.h"
#include "profiles/yaml/lookalike.h"
#include "profiles/yaml/text.h"

#include <string.h>

#define POOL(member) offsetof(struct rf_pool, member)

const struct rf_choice rf_level_choices[] = {{"single", RF_LEVEL_SINGLE}, {"raid1", RF_LEVEL_RAID1},
                                             {"raid5", RF_LEVEL_RAID5},   {"raid6", RF_LEVEL_RAID6},
                                             {"raid10", RF_LEVEL_RAID10}, {NULL, 0}};
/* The hyphen admits "raidz2", "RAIDZ-2" and "RAID-Z2". */
const struct rf_choice rf_level_aliases[] = {{"mirror", RF_LEVEL_RAID1},
                                             {"raid-z", RF_LEVEL_RAID5},
                                             {"raid-z1", RF_LEVEL_RAID5},
                                             {"raid-z2", RF_LEVEL_RAID6},
                                             {NULL, 0}};
/* As `lsblk -o TRAN` names them, and the paravirtual ones. */
const struct rf_choice rf_transport_choices[] = {{"ata", 0},  {"fc", 0},     {"iscsi", 0}, {"mmc", 0},
                                                 {"nvme", 0}, {"sas", 0},    {"sata", 0},  {"scsi", 0},
                                                 {"usb", 0},  {"virtio", 0}, {"xen", 0},   {NULL, 0}};

static char *path_mistake(const char *text)
{
    rf_autofree char *path = rf_spell_bus_path(text), *shown = rf_shown(text);
    if (*path != '/' && strchr(path, '-'))
        return NULL;
    return rf_format("\"%s\" is not a bus path, and kernel names change between boots; write the disk's name in "
                     "/dev/disk/by-path, or use `serial` or `wwn`",
                     shown);
}

const struct rf_pattern rf_pattern_bus_path = {
    .name = "bus path",
    .regex = "^[^*/]+[*]?$",
    .max = 256,
    .wants = "the disk's name in /dev/disk/by-path, optionally ending with the wildcard \"*\"",
    .mistake = path_mistake,
    .respell = rf_spell_bus_path,
    .spellings = "^[^*]+[*]?$",
};

static char *check_servers(const char *text)
{
    rf_autofree char *copy = rf_strdup(text);
    for (char *rest = copy, *server; (server = strsep(&rest, ","));) {
        const char *untyped = rf_monitor_server(server);
        rf_autofree char *host = rf_server_host(untyped);
        const unsigned port = rf_server_port(untyped, 1);
        if (port < 1 || port > UINT16_MAX)
            return rf_strdup("the port must be between 1 and 65535");
        if (*untyped == '[' && rf_ip_family(host) != RF_IPV6)
            return rf_format("\"%s\" is not an IPv6 address", host);
    }
    return NULL;
}

/* Asks for the spelling that rf_pattern_read then stores. */
static char *monitors_mistake(const char *text)
{
    rf_autofree char *canonical = rf_spell_monitors(text), *lower = rf_spell_lower(text);
    const bool has_port = strchr(text, ':');
    return has_port && strcmp(canonical, text) != 0 && strcmp(canonical, lower) != 0
               ? rf_format("write \"%s\"", canonical)
               : NULL;
}

#define OCTET "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])"
#define HOST "((" OCTET "[.]){3}" OCTET "|([0-9][0-9.-]*)?[A-Za-z]([A-Za-z0-9.-]*[A-Za-z0-9])?|\\[[0-9A-Fa-f:.]+\\])"
#define PORT ":[0-9]{1,5}"
#define MONITOR "(" HOST "(" PORT ")?|v[12]:" HOST PORT ")"

static const struct rf_pattern server = {
    .name = "host name or IP address",
    .regex = "^" HOST "(" PORT ")?$",
    .max = 261,
    .wants = "the server without a path, for example \"192.0.2.50\" or \"nas.example:2049\"",
    .check = check_servers,
    .respell = rf_spell_server,
    .spellings = "^[^/\\\\ ]+$",
};
static const struct rf_pattern monitors = {
    .name = "monitor address",
    .regex = "^" MONITOR "(," MONITOR ")*$",
    .max = 2048,
    .wants = "for example \"192.0.2.61\", or the value of `mon_host` in ceph.conf",
    .mistake = monitors_mistake,
    .check = check_servers,
    .respell = rf_spell_monitors,
    .spellings = "^.+$",
};

static char *pasted(const char *text)
{
    rf_autofree char *why = rf_lookalike_pasted(text, true), *shown = rf_shown(text);
    return why ? rf_format("\"%s\" %s", shown, why) : NULL;
}

static char *advise_split(const char *host, size_t length, const char *key, const char *place)
{
    rf_autofree char *shown = rf_shown(place);
    return rf_format("the server has its own key; write `server: %.*s` and `%s: \"%s\"`", (int)length, host, key,
                     shown);
}

static char *export_mistake(const char *text)
{
    const char *colon = *text != '/' && !strstr(text, "://") ? strstr(text, ":/") : NULL;
    return colon ? advise_split(text, (size_t)(colon - text), "path", colon + 1) : pasted(text);
}

static char *share_mistake(const char *text)
{
    const char *slashes = strstr(text, "//"), *host = slashes ? slashes + 2 : NULL;
    const bool unc = slashes && (slashes == text || slashes[-1] == ':') && strchr(host, '/');
    return unc ? advise_split(host, strcspn(host, "/"), "share", strchr(host, '/') + 1) : pasted(text);
}

static const struct rf_pattern export_path = {
    .name = "path",
    .regex = "^/.*$",
    .max = 255,
    .wants = "an absolute path, for example \"/export/guests\"",
    .mistake = export_mistake,
    .external = true,
};
/* A comma would end mount.cifs's option; Windows forbids the other characters. */
static const struct rf_pattern share = {
    .name = "share name",
    .regex = "^[^ /\\\\,:*?\"<>|][^\\\\,:*?\"<>|]*$",
    .max = 255,
    .wants = "the name without the server, for example \"guests\" or \"guests/n1\"; it cannot contain a comma",
    .mistake = share_mistake,
    .respell = rf_spell_share,
    .spellings = "^[^/\\\\,:*?\"<>|][^,:*?\"<>|]*$",
    .external = true,
};
static const struct rf_pattern target = {
    .name = "target name",
    .regex = "^(iqn|eui|naa)[.][A-Za-z0-9_.:-]+$",
    .max = 223,
    .wants = "for example \"iqn.2026-01.example.san:guests\"",
    .external = true,
};
static const struct rf_pattern wwn = {
    .name = "WWN",
    .regex = "^0x[0-9A-Fa-f]{16,32}$",
    .max = 34,
    .wants = "\"0x\" and 16 to 32 hexadecimal digits, in quotes",
    .respell = rf_spell_lun_wwn,
    .spellings = "^[A-Za-z0-9/.: -]{16,}$",
};
static const struct rf_pattern ceph_pool = {
    .name = "Ceph pool name",
    .regex = "^[A-Za-z0-9_][A-Za-z0-9_.-]*$",
    .max = 64,
    .wants = "for example \"guests\"",
    .external = true,
};
#define LETTER "[A-Za-z0-9_]|[^ -~]"
static const struct rf_pattern user = {
    .name = "user name",
    .regex = "^([A-Za-z0-9][A-Za-z0-9.-]*[\\\\])?(" LETTER ")( ?(" LETTER "|[.:@$-]))*$",
    .max = 128,
    .wants = "for example \"musterkunde\", or DOMAIN\\name for SMB",
    .mistake = pasted,
    .external = true,
};

/* As Proxmox VE's storage.cfg names them. */
static const struct rf_choice kind_aliases[] = {{"cifs", RF_POOL_SMB},
                                                {"rbd", RF_POOL_CEPH},
                                                {"zfs-pool", RF_POOL_ZFS},
                                                {NULL, 0}};
static const struct rf_choice pool_kinds[] = {
    {"xfs", RF_POOL_XFS},     {"lvm-thin", RF_POOL_LVM_THIN}, {"nfs", RF_POOL_NFS}, {"smb", RF_POOL_SMB},
    {"iscsi", RF_POOL_ISCSI}, {"ceph", RF_POOL_CEPH},         {"zfs", RF_POOL_ZFS}, {NULL, 0}};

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
     .aliases = kind_aliases,
     .help = "`xfs`, `lvm-thin` and `zfs` are on the node's `disks`, and the others on a server. "
             "In `cluster.pools`, `ceph` with `disks` runs on the members.",
     .example = "xfs"},
    {.name = "disks", .type = &rf_type_group, .help = "Selects exactly `count` plus `spares` disks."},
    {.name = "disks.match",
     .type = &rf_type_group,
     .help = "Conditions for the pool's disks. Default: any disk. Equal disks that also match `storage.disks` or "
             "another pool are divided by `count`."},
    RF_DISK_MATCH_ROWS("", struct rf_pool, match),
    {.name = "disks.count",
     .type = &rf_type_integer,
     .offset = POOL(count),
     .min = 1,
     .max = 24,
     .fallback_note = "as for `storage.disks.count`",
     .help = "The number of disks; for `ceph`, on each node. Raising it grows the pool, except for `zfs`.",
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
     .aliases = rf_level_aliases,
     .help =
         "The RAID level. Required for `xfs`, `lvm-thin` and `zfs`, which also takes `mirror`, `raidz1` and `raidz2`.",
     .example = "raid6"},
    {.name = "server",
     .type = &rf_type_text,
     .offset = POOL(server),
     .pattern = &server,
     .fallback_note = "none",
     .help = "For `nfs`, `smb` and `iscsi`: the server, optionally with `:PORT`.",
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
     .pattern = &monitors,
     .fallback_note = "none",
     .help = "For `ceph`: the cluster's monitors, or the value of `mon_host` in quotes.",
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
