// SPDX-License-Identifier: GPL-3.0-or-later
// The list of guests.

import { latestLoad, sparkline } from "../lib/chart.js";
import { h } from "../lib/dom.js";
import { _, memorySize } from "../lib/format.js";
import { allGuests, guestVerdict, hostStatus, powerState } from "../lib/health.js";
import { current, store } from "../lib/store.js";
import { adminButton, age, bar, externalLink, guestButton, state, subtle, table, tag } from "../lib/widgets.js";
import { copyAge, replicationOf } from "./replication.js";

export const guestActions = () => import("../actions/guest.js");
export const powerActions = () => import("../actions/power.js");
export const guestForms = () => import("../actions/guest-forms.js");

/** @param {Guest} guest */
export const applicationLink = ({ published }) => published && externalLink(`https://${published}/`, published);

/** @param {Guest} guest */
export const guestHealth = guest => [
    state(guestVerdict(guest)),
    guest.checked !== undefined && subtle(_("checked"), " ", age(guest.checked)),
];

/** @param {Status} status @param {Guest} guest */
export function guestRole(status, guest) {
    const workers = allGuests(status).filter(({ joins }) => joins === guest.name).map(({ name }) => name);
    return [guest.joins && _("Worker of $0", guest.joins), workers.length && _("Manager of $0", workers.join(", ")),
            guest.router && _("LAN router"), guest.application && _("Shows only $0", guest.application)]
        .filter(Boolean).join(", ") || undefined;
}

/** @param {Status} status @param {PlacedGuest} guest */
function location(status, guest) {
    const move = current(store.cluster)?.guests.find(({ name }) => name === guest.name)?.move;
    const copy = replicationOf(status, guest.name);
    return [move ? `${move.from} → ${move.to}` : guest.node ?? status.node.id, copy && copyAge(copy)];
}

/** @param {string} name */
function memory(name) {
    const load = latestLoad(name);
    return load
        ? [_("$0 of $1", memorySize(load.memory), memorySize(load.memory_total)),
           bar(100 * load.memory / load.memory_total, _("Memory"))]
        : "–";
}

/** @param {Status} status @param {PlacedGuest} guest @returns {Child[]} */
const guestRow = (status, guest) => [
    [h("a.rf-name", { href: `#/guests/${guest.name}` }, guest.name), " ", guest.ha && tag("HA"), " ",
     guest.trial && tag(_("Trial")), " ", guest.restart_needed && tag(_("Restart required")),
     subtle([guest.recipe, guestRole(status, guest)].filter(Boolean).join(" · "))],
    guestHealth(guest),
    ...status.cluster ? [location(status, guest)] : [],
    [applicationLink(guest), subtle(guest.address)],
    guest.node ? "–" : sparkline(guest.name),
    guest.node ? "–" : memory(guest.name),
    h("div.rf-actions", {}, hostStatus(status, guest) &&
        guestButton(guest.name, _("Snapshot"), async () => (await guestActions()).snapshot(guest), { small: true })),
];

/** @param {Status} status @param {{name: string, state: string, node?: string}} kept @returns {Child[]} */
const keptRow = (status, { name, state, node }) => [
    [name, subtle(_("Not in the profile"))], powerState(state), ...status.cluster ? [node ?? status.node.id] : [],
    "", "", "", h("div.rf-actions", {}, adminButton(
        state === "shut off" ? _("Delete") : _("Power off"),
        async () => (await powerActions())[state === "shut off" ? "deleteDisks" : "powerOffRemoved"](name, node),
        { small: true, kind: "link" })),
];

/** @param {Status} status */
const keptGuests = status => [...status.guests.kept, ...(current(store.cluster)?.nodes ?? [])
    .filter(({ id }) => id !== status.node.id)
    .flatMap(member => member.status?.guests.kept.map(kept => ({ ...kept, node: member.id })) ?? [])];

/** @param {Status} status */
export const guestTable = status => table(
    [_("Name"), _("Health"), ...status.cluster ? [_("Node")] : [], _("Application"), _("CPU"), _("Memory"), ""],
    [...allGuests(status).map(guest => guestRow(status, guest)),
     ...keptGuests(status).map(kept => keptRow(status, kept))],
    _("The profile has no guests."));
