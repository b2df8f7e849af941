/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The rows of the NICs beside the uplink. Included inside the table in schema.c, and nowhere else. */
/* clang-format off */
    {.name = "network.bridges",
     .type = &rf_type_objects,
     .offset = PROFILE(network.bridges),
     .count_offset = PROFILE(network.bridges_count),
     .min = 0,
     .max = 16,
     .element = &rf_bridge_table,
     .fallback_note = "none",
     .help = "Bridges that connect guests to the customer's own networks, untagged or tagged (`guests[].vlan`).",
     .example = "{name: lan, mac: \"52:54:00:12:34:57\"}"},

    {.name = "network.links",
     .type = &rf_type_objects,
     .offset = PROFILE(network.links),
     .count_offset = PROFILE(network.links_count),
     .max = RF_LINKS_MAX,
     .element = &rf_link_table,
     .fallback_note = "none",
     .help = "Storage networks in which this node has a static address and no gateway. Guests cannot reach them.",
     .example = "{name: san, vlan: 40, address: 192.168.40.11/24}"},

    {.name = "network.second_link", .type = &rf_type_group, .help = "A dedicated NIC for the cluster's second link."},
    {.name = "network.second_link.mac",
     .type = &rf_type_text,
     .offset = PROFILE(network.second_link.mac),
     .required = true,
     .pattern = &rf_pattern_mac,
     .help = "The NIC that gets this node's `cluster.nodes[].second_address`. The other nodes' second addresses must "
             "be on the same link.",
     .example = "\"52:54:00:12:34:58\""},
