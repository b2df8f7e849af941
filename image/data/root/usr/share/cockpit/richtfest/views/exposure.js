// SPDX-License-Identifier: GPL-3.0-or-later
// What the internet can reach, and the DNS records for it.

import { h } from "../lib/dom.js";
import { _ } from "../lib/format.js";
import { alert, card, subtle, table } from "../lib/widgets.js";

/** @param {Exposed} row */
const portsOf = ({ ports, to }) => ports.join(", ") + (to ? ` → ${to}` : "");

/** @param {Exposed} row */
const sourcesOf = ({ from }) => from.join(", ") || _("Everywhere");

/** @param {Exposed} row @returns {Child[]} */
const exposedRow = row => [
    row.service, row.guest ? h("a", { href: `#/guests/${row.guest}` }, row.guest) : "–", portsOf(row),
    row.addresses.join(", ") || _("The node's"), sourcesOf(row)];

/** @param {Status} status @param {string} name @returns {Child[] | undefined} */
export function guestExposure({ network }, name) {
    const rows = (network.exposed ?? []).filter(({ guest }) => guest === name);
    return rows.length ? rows.map(row => [
        [...row.addresses, portsOf(row)].join(" "), subtle(_("From: $0", sourcesOf(row)))]) : undefined;
}

/** @param {Status} status */
export const exposureCards = ({ network }) => network.exposed && [
    card("exposed", _("Reachable from the internet"), [
        network.exposed_applied === false && alert("warning", _("The firewall or proxy differs from this list"),
                                                   _("Apply the profile to put it into effect.")),
        table([_("Service"), _("Guest"), _("Ports"), _("Address"), _("Allowed sources")],
              network.exposed.map(exposedRow), _("None"))]),
    card("dns", _("DNS records to create"),
         table([_("Name"), _("Type"), _("Value")],
               (network.dns ?? []).map(({ name, type, value }) => [name, type, value ?? _("Not known on this node")]),
               _("None")))];
