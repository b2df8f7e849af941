/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/schema/patterns_proxmox.h"

#include "profiles/values/spelling.h"

const struct rf_pattern rf_pattern_country = {
    .name = "country code",
    .regex = "^[a-z]{2}$",
    .max = 2,
    .wants = "two letters (ISO 3166), for example \"de\"",
    .respell = rf_spell_lower,
    .spellings = "^[A-Za-z]{2}$",
};

const struct rf_choice rf_proxmox_filesystems[] = {{"zfs", RF_PROXMOX_ZFS},
                                                   {"ext4", RF_PROXMOX_EXT4},
                                                   {"xfs", RF_PROXMOX_XFS},
                                                   {NULL, 0}};

/* The layouts of pve-installer 9.2. */
const struct rf_choice rf_proxmox_keyboards[] = {
    {"de", 0},     {"de-ch", 1}, {"dk", 2},    {"en-gb", 3},  {"en-us", 4}, {"es", 5},  {"fi", 6},
    {"fr", 7},     {"fr-be", 8}, {"fr-ca", 9}, {"fr-ch", 10}, {"hu", 11},   {"is", 12}, {"it", 13},
    {"jp", 14},    {"lt", 15},   {"mk", 16},   {"nl", 17},    {"no", 18},   {"pl", 19}, {"pt", 20},
    {"pt-br", 21}, {"se", 22},   {"si", 23},   {"tr", 24},    {NULL, 0}};
