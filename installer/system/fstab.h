/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What people wrote into /etc/fstab: lines of their own (a backup disk, a network share), and other options for the node's. Both outlive a repair by an
 * ISO, and come along into a new root. */
#pragma once

#define RF_FSTAB_FILE "/etc/fstab"

/* Mount points, "/backup, /srv/share", without devices and options, which may hold passwords; NULL: there is none. */
struct rf_fstab_kept {
    char *mounts;  /* that people added */
    char *options; /* of the node's own, that people changed */
    char *refused; /* of the node's own, with options that can't be mounted and were not kept */
};

void rf_fstab_kept_clear(struct rf_fstab_kept *kept);

/* Can `device` ("UUID=...") be mounted with these options? */
typedef bool rf_fstab_mounts(void *data, const char *device, const char *type, const char *options);

/* The node's `own` lines, and behind them what `former` (or NULL) says of other places. Those get `nofail`: a node may be under repair because its boot
 * waits for just such a device. Where `former` has an own line with the same device, place and type, its options count, but for the subvolume, an own `nofail` and own
 * `x-systemd.requires-mounts-for`, and unless `mounts` (NULL: not asked) says no to them and yes to the own ones: a node that was sent here by a mistyped option would
 * stay down. The caller frees the text and clears *ret_kept. Pure but for `mounts`; made from its own result it is the same again. */
char *rf_fstab_text(const char *own, const char *former, rf_fstab_mounts *mounts, void *data,
                    struct rf_fstab_kept *ret_kept);
