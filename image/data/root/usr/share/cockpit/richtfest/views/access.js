// SPDX-License-Identifier: GPL-3.0-or-later
// VPN peers and administrative access.

import { newPassword, showPeer } from "../actions/access.js";
import { h } from "../lib/dom.js";
import { _ } from "../lib/format.js";
import { roleName } from "../lib/health.js";
import { lookup } from "../lib/lookup.js";
import { store } from "../lib/store.js";
import { adminButton, card, facts, loaded, needsAdmin, subtle, table } from "../lib/widgets.js";
import { auditCard } from "./audit.js";
import { exposureCards } from "./exposure.js";

const forms = () => import("../actions/node-forms.js");

/** @param {string} list @param {string} name */
const removeButton = (list, name) =>
    adminButton(_("Remove"), async () => (await forms()).removeEntry(list, name), { small: true, kind: "link" });

/** @param {string} peer @returns {Child[]} */
const peerRow = peer => [peer, h("div.rf-actions", {},
    adminButton(_("Show QR code"), () => showPeer(peer), { small: true }), removeButton("access.vpn.peers", peer))];

/** @param {StoredProfile} profile */
const adminTable = ({ values }) => table([_("Name"), ""], (values?.node?.admins ?? []).map(
    (/** @type {{name: string}} */ { name }) => [name, h("div.rf-actions", {}, removeButton("node.admins", name))]),
_("None"));

/** @param {StoredProfile} profile */
const staffTable = ({ values }) => table([_("Name"), _("Role"), ""], (values?.access?.staff ?? []).map(
    (/** @type {Staff} */ { name, role, guests = [] }) => [
        name, [roleName(role), subtle([guests].flat().join(", "))],
        h("div.rf-actions", {}, adminButton(_("New password"), () => newPassword(name), { small: true }),
          adminButton(_("Edit"), async () => (await forms()).editStaff(name), { small: true }),
          removeButton("access.staff", name))]), _("None"));

/** @param {(profile: StoredProfile) => Child} content */
const fromProfile = content => store.admin ? loaded(lookup(["profile", "show", "--json"], 60), content) : needsAdmin();

/** @param {Status} status */
const accountCards = ({ vpn, security }) => h(
    "div.rf-columns", {},
    card("vpn", "VPN", table([_("Device"), ""], vpn.peers.map(peerRow), _("The profile has no VPN peers.")),
         adminButton(_("Add device"), async () => (await forms()).addPeer(), { small: true })),
    card("admins", _("Admins"), fromProfile(adminTable),
         adminButton(_("Add admin"), async () => (await forms()).addAdmin(), { small: true })),
    card("staff", _("Staff with limited rights"), fromProfile(staffTable),
         adminButton(_("Add account"), async () => (await forms()).addStaff(), { small: true })),
    card("security", _("Administration"), facts([
        [_("SSH from"), security.ssh_from?.join(", ") ?? _("Everywhere")],
        [_("Cockpit from"), security.cockpit_from?.join(", ") ?? _("Everywhere")],
        [_("One-time codes"), security.totp ? _("Yes") : _("No")],
    ])));

/** @param {Status} status */
export const view = status => [accountCards(status), exposureCards(status), auditCard()];
