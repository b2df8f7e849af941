/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The tables of what a profile has lists of. Only the files of the schema include this. */
#pragma once

#include "profiles/schema/schema.h"

extern const struct rf_table rf_admin_table;       /* node.admins */
extern const struct rf_table rf_guest_table;       /* guests */
extern const struct rf_table rf_peer_table;        /* access.vpn.peers */
extern const struct rf_table rf_staff_table;       /* access.staff */
extern const struct rf_table rf_bridge_table;      /* network.bridges */
extern const struct rf_table rf_link_table;        /* network.links */
extern const struct rf_table rf_public_port_table; /* guests[].public.ports (public.c) */
extern const struct rf_table rf_member_table;      /* cluster.nodes */
extern const struct rf_table rf_directory_table;   /* directories (directories.c) */
extern const struct rf_table rf_pool_table;        /* storage.pools (schema_storage.c) */

extern const struct rf_choice rf_level_choices[], rf_level_aliases[], rf_transport_choices[];
extern const struct rf_pattern rf_pattern_bus_path;

/* A row for one text or a list of alternatives, which is the struct rf_texts MEMBER of TYPE. */
#define RF_DISK_TEXTS_ROW(NAME, TYPE, MEMBER, PATTERN, HELP, EXAMPLE)                                                  \
    {                                                                                                                  \
        .name = NAME, .type = &rf_type_texts, .offset = offsetof(TYPE, MEMBER.items),                                  \
        .count_offset = offsetof(TYPE, MEMBER.count), .min = 1, .max = 64, .never_empty = true,                        \
        .fallback_note = "any", .pattern = &PATTERN,                                                                   \
        .help = HELP " One value or a list, each exact or with a trailing `*`.", .example = EXAMPLE                    \
    }

/* The rows of a struct rf_disk_match, which is MEMBER of TYPE. */
#define RF_DISK_MATCH_ROWS(PREFIX, TYPE, MEMBER)                                                                       \
    {.name = PREFIX "disks.match.size",                                                                                \
     .type = &rf_type_band,                                                                                            \
     .offset = offsetof(TYPE, MEMBER.size),                                                                            \
     .fallback_note = "any",                                                                                           \
     .help =                                                                                                           \
         "The disk's size: `\">= 1 TB\"`, `\"<= 5 TB\"`, `1 TB .. 5 TB` (inclusive), or a nominal size such as `4 "    \
         "TB` (within 1 %). If too few disks match, bounds get 1 % tolerance too, and a size such as `3.6T` that of "  \
         "its rounding.",                                                                                              \
     .example = "\">= 1 TB\""},                                                                                        \
        {.name = PREFIX "disks.match.rotational",                                                                      \
         .type = &rf_type_tristate,                                                                                    \
         .offset = offsetof(TYPE, MEMBER.rotational),                                                                  \
         .fallback_note = "any",                                                                                       \
         .help = "Whether the disk is an HDD (true) or an SSD (false).",                                               \
         .example = "false"},                                                                                          \
        RF_DISK_TEXTS_ROW(PREFIX "disks.match.model", TYPE, MEMBER.model, rf_pattern_glob, "The disk's model.",        \
                          "\"SAMSUNG MZ*\""),                                                                          \
        RF_DISK_TEXTS_ROW(PREFIX "disks.match.serial", TYPE, MEMBER.serial, rf_pattern_glob,                           \
                          "The disk's serial number.", "[S4EVNF0M512340, S4EVNF0M598761]"),                            \
        RF_DISK_TEXTS_ROW(PREFIX "disks.match.wwn", TYPE, MEMBER.wwn, rf_pattern_glob, "The disk's World Wide Name.",  \
                          "\"0x5002538*\""),                                                                           \
        RF_DISK_TEXTS_ROW(PREFIX "disks.match.path", TYPE, MEMBER.path, rf_pattern_bus_path,                           \
                          "The disk's slot, as named in `/dev/disk/by-path`.", "\"pci-0000:00:17.0-ata-*\""),          \
    {                                                                                                                  \
        .name = PREFIX "disks.match.transport", .type = &rf_type_word, .offset = offsetof(TYPE, MEMBER.transport),     \
        .fallback_note = "any", .choices = rf_transport_choices, .help = "The bus that the disk is attached to.",      \
        .example = "nvme"                                                                                              \
    }
