/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The tables of what a profile has lists of. Only profiles/schema/schema.c includes this. */
#pragma once

#include "profiles/schema/schema.h"

extern const struct rf_table rf_admin_table;     /* node.admins */
extern const struct rf_table rf_guest_table;     /* guests */
extern const struct rf_table rf_peer_table;      /* access.vpn.peers */
extern const struct rf_table rf_bridge_table;    /* network.bridges */
extern const struct rf_table rf_member_table;    /* cluster.nodes */
extern const struct rf_table rf_directory_table; /* directories (directories.c) */
extern const struct rf_table rf_pool_table;      /* storage.pools */

extern const struct rf_choice rf_level_choices[], rf_transport_choices[];

/* The rows of a struct rf_disk_match, which is MEMBER of TYPE. */
#define RF_DISK_MATCH_ROWS(PREFIX, TYPE, MEMBER)                                                                       \
    {.name = PREFIX "disks.match.size",                                                                                \
     .type = &rf_type_band,                                                                                            \
     .offset = offsetof(TYPE, MEMBER.size),                                                                            \
     .fallback_note = "any",                                                                                           \
     .help =                                                                                                           \
         "The disk's size: `\">= 1 TB\"`, `\"<= 5 TB\"`, `1 TB .. 5 TB` (inclusive), or a nominal size such as `4 "    \
         "TB` (within 1 %). If too few disks match a bound exactly, it gets 1 % tolerance too.",                       \
     .example = "\">= 1 TB\""},                                                                                        \
        {.name = PREFIX "disks.match.rotational",                                                                      \
         .type = &rf_type_tristate,                                                                                    \
         .offset = offsetof(TYPE, MEMBER.rotational),                                                                  \
         .fallback_note = "any",                                                                                       \
         .help = "Whether the disk is an HDD (true) or an SSD (false).",                                               \
         .example = "false"},                                                                                          \
        {.name = PREFIX "disks.match.model",                                                                           \
         .type = &rf_type_text,                                                                                        \
         .offset = offsetof(TYPE, MEMBER.model),                                                                       \
         .fallback_note = "any",                                                                                       \
         .pattern = &rf_pattern_glob,                                                                                  \
         .help = "The disk's model, exact or with a trailing `*`.",                                                    \
         .example = "\"SAMSUNG MZ*\""},                                                                                \
        {.name = PREFIX "disks.match.serial",                                                                          \
         .type = &rf_type_text,                                                                                        \
         .offset = offsetof(TYPE, MEMBER.serial),                                                                      \
         .fallback_note = "any",                                                                                       \
         .pattern = &rf_pattern_glob,                                                                                  \
         .help = "The disk's serial number, exact or with a trailing `*`.",                                            \
         .example = "S4EVNF0M*"},                                                                                      \
        {.name = PREFIX "disks.match.wwn",                                                                             \
         .type = &rf_type_text,                                                                                        \
         .offset = offsetof(TYPE, MEMBER.wwn),                                                                         \
         .fallback_note = "any",                                                                                       \
         .pattern = &rf_pattern_glob,                                                                                  \
         .help = "The disk's World Wide Name, exact or with a trailing `*`.",                                          \
         .example = "\"0x5002538*\""},                                                                                 \
    {                                                                                                                  \
        .name = PREFIX "disks.match.transport", .type = &rf_type_word, .offset = offsetof(TYPE, MEMBER.transport),     \
        .fallback_note = "any", .choices = rf_transport_choices, .help = "The bus that the disk is attached to.",      \
        .example = "nvme"                                                                                              \
    }
