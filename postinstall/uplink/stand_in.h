/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Another card for the uplink. Where the profile names the card (`network.uplink.match.mac`), networkd configures that one only: with a new card,
 * or with the disks in another server, the node would have no network, and nobody could tell it the new address. So each start looks whether
 * the named card is there (richtfest-uplink.service). Where it is not, and exactly one other has a carrier, that one stands in; where the kept
 * profile names another by now, that one. With a static address and several carriers, the NIC on which the
 * gateway answers is used.
 *
 * The node can ask nobody then. What is known comes from networkd's own files; what is written lies in /run, so the next start decides anew.
 * A card that any file of networkd names, or that the kept profile gives to a bridge, is the guests' and never taken; nor is one at USB, which
 * is often that of the server's own management.
 */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"

#define RF_STAND_IN_DIR "/run/systemd/network"
#define RF_STAND_IN_CARD RF_STAND_IN_DIR "/18-richtfest-uplink.network" /* behind those of the guests' cards */
#define RF_STAND_IN_BRIDGE RF_STAND_IN_DIR "/18-richtfest-uplink-bridge.network"

struct rf_patience { /* seconds */
    double card;     /* for the named card: its driver may be late */
    double carrier;  /* for the first carrier */
    double others;   /* and from then on for those of the other cards */
};

/* Sees to it. *ret_said is what was done, the caller frees it; NULL: nothing had to be, the named card is there or none is named. RF_FAILED: no
 * card can stand in, or more than one; all are as they were. Of the node only its root counts. Blocks for up to the
 * whole patience. Repeatable; a kill leaves cards up that have no address, or files that the next call lets networkd read. */
int rf_stand_in(rf_runner *runner, const rf_node_model *node, const struct rf_patience *patience, char **ret_said,
                rf_error **err);

/* The hardware address of the card that stands in; NULL: none does. The caller frees it. */
char *rf_stand_in_mac(const rf_node_model *node);

/* Whether a networkd file in /etc names this MAC address. */
bool rf_nic_is_configured(const rf_node_model *node, const char *mac);
