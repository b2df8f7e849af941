// SPDX-License-Identifier: GPL-3.0-or-later
// This node, and the cluster's members and quorum.

import { loadCharts, spanButtons } from "../lib/chart.js";
import { h } from "../lib/dom.js";
import { _, duration } from "../lib/format.js";
import { memberVerdict, verdict } from "../lib/health.js";
import { current, store } from "../lib/store.js";
import { adminButton, card, empty, externalLink, facts, loaded, state, subtle, table, tag } from "../lib/widgets.js";

/** @param {Cluster} cluster @param {Member} node @returns {Child[]} */
const memberRow = (cluster, node) => [
    [h("span.rf-name", {}, node.id === cluster.node ? node.id : externalLink(node.cockpit, node.id)), " ",
     node.leader && tag(_("Leader")), " ", node.drained && tag(_("Drained")), subtle(node.endpoint)],
    [state(memberVerdict(node)), subtle(node.error ?? node.status?.unhealthy)],
    cluster.guests.filter(guest => guest.node === node.id).map(guest => guest.name).join(", ") || "–",
    node.status?.node.version ?? "–",
    node.status ? duration(node.status.node.uptime) : "–",
    h("div.rf-actions", {}, node.state === "unreachable" && adminButton(
        _("Recover its guests"), async () => (await import("../actions/recover.js")).recoverNode(node.id),
        { small: true })),
];

/** @param {Cluster} cluster */
function quorum(cluster) {
    const members = cluster.nodes.filter(node => node.member);
    return [state(cluster.majority ? verdict("success", _("Quorum")) : verdict("danger", _("No quorum"))),
            subtle(_("$0 of $1 nodes online", members.filter(node => node.status).length, members.length))];
}

/** @param {Status} status */
function clusterCard(status) {
    if (!status.cluster)
        return card("cluster", _("Cluster"), empty(_("This node is not part of a cluster.")));
    const data = current(store.cluster);
    return card("cluster", `${_("Cluster")} ${status.cluster.id}`, loaded({ ...store.cluster, data }, cluster =>
        table([_("Node"), _("Health"), _("Guests"), _("Version"), _("Uptime"), ""],
              cluster.nodes.map(node => memberRow(cluster, node)), _("None"))), data && quorum(data));
}

/** @param {Status} status */
const nodeFacts = ({ node, network }) => facts([
    [_("Hostname"), node.hostname],
    [_("Address"), node.addresses],
    [_("Network"), [state(network.healthy ? verdict("success", _("Healthy")) : verdict("danger", _("Unhealthy"))),
                    [network.problem, ...network.warnings].map(text => subtle(text))]],
    [_("Storage links"), network.links?.length
        ? network.links.map(link => [`${link.name}: ${link.address}`, subtle(link.problem ?? link.interface)])
        : undefined],
    [_("Version"), node.version],
    [_("Uptime"), duration(node.uptime)],
]);

/** @param {Status} status */
export const view = status => [
    clusterCard(status),
    h("div.rf-columns", {},
      card("node", _("This node"), nodeFacts(status)),
      card("load", _("Node load"), loadCharts(null), spanButtons())),
];
