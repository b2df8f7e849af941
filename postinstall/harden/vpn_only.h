/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * VPN-only SSH is closed to the internet only while the profile has a peer that is known to work: one that has reached
 * the SSH port through the VPN with its current configuration.
 */
#pragma once

#include "base/run/command.h"
#include "profiles/schema/profile.h"

/* Such peers, one per line as rf_vpn_peer_in_force names them. Absent if there is none. Earlier releases wrote an empty
 * file, which stands for all peers. */
#define RF_ACCESS_VPN_USED RF_STATE_DIR "/vpn-used"

#define RF_VPN_SSH_SET "vpn_ssh" /* in the table `inet richtfest_access`: VPN addresses that have connected to SSH */

/* What the file holds once `profile` is applied, or NULL. The caller frees it. `root` is "" on a node. Sets *ret_stale
 * (may be NULL) if the set holds the address of a peer that `profile` does not keep. */
char *rf_vpn_proven_peers(const char *root, const rf_profile *profile, rf_runner *runner, bool *ret_stale);
