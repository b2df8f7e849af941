/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's network cards, as the kernel shows them below the model's root. */
#pragma once

#include "postinstall/model/node.h"

struct rf_card {
    char name[16]; /* "eth1": IFNAMSIZ */
    char mac[18];
};

/* Every card, by name; bridges and guests' ports are none. *ret_cards is the caller's to free, never NULL. */
size_t rf_cards(const rf_node_model *model, struct rf_card **ret_cards);

/* The name of the NIC with that MAC address, or with one of a list of them; or NULL. The caller frees it. */
char *rf_card_named(const rf_node_model *model, const char *mac);

/* "eth0 52:54:00:…, eth1 …" for messages. The caller frees it. */
char *rf_cards_text(const rf_node_model *model);

/* Is a cable in it that leads to something switched on? A card that is down can't tell: no. */
bool rf_card_carrier(const rf_node_model *model, const char *card);

/* A USB NIC is often the virtual one of the server's BMC. */
bool rf_nic_is_usb(const rf_node_model *model, const char *nic);

/* The hardware address by which that file of networkd (a path of the node) matches a card; NULL: it names none, or is not there. The caller
 * frees it. */
char *rf_card_in_file(const rf_node_model *model, const char *file);

/* Does a default route (IPv4 or IPv6) lead out by this card, or by any where `card` is NULL? */
bool rf_way_out(const rf_node_model *model, const char *card);
