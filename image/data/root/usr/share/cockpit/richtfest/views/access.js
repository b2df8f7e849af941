// SPDX-License-Identifier: GPL-3.0-or-later
// VPN peers and administrative access.

import { showPeer } from "../actions/access.js";
import { h } from "../lib/dom.js";
import { _ } from "../lib/format.js";
import { adminButton, card, facts, table } from "../lib/widgets.js";
import { auditCard } from "./audit.js";

/** @param {string} peer @returns {Child[]} */
const peerRow = peer =>
    [peer, h("div.rf-actions", {}, adminButton(_("Show QR code"), () => showPeer(peer), { small: true }))];

/** @param {Status} status */
export const view = ({ vpn, security }) => [h(
    "div.rf-columns", {},
    card("vpn", "VPN", table([_("Device"), ""], vpn.peers.map(peerRow), _("The profile has no VPN peers."))),
    card("security", _("Administration"), facts([
        [_("SSH from"), security.ssh_from?.join(", ") ?? _("Everywhere")],
        [_("Cockpit from"), security.cockpit_from?.join(", ") ?? _("Everywhere")],
        [_("One-time codes"), security.totp ? _("Yes") : _("No")],
    ]))), auditCard()];
