// SPDX-License-Identifier: GPL-3.0-or-later
// All guests, or one with its console, probes, load, snapshots and backups.

import { loadCharts, spanButtons } from "../lib/chart.js";
import { h } from "../lib/dom.js";
import { _, dateTime, memorySize, size } from "../lib/format.js";
import { allGuests, hostStatus, powerState, verdict } from "../lib/health.js";
import { sizeOf, snapshotsOf } from "../lib/lookup.js";
import { current, mayRead, store } from "../lib/store.js";
import { adminButton, age, alert, card, externalLink, facts, guestButton, loaded, needsAdmin, row, state, subtle,
    table } from "../lib/widgets.js";
import { guestExposure } from "./exposure.js";
import { backupActions, backupTable } from "./backups.js";
import { applicationLink, guestActions, guestForms, guestHealth, guestRole, guestTable, powerActions }
    from "./guest-table.js";
import { replicationCard } from "./replication.js";

/** @param {Probe} probe */
function probeVerdict(probe) {
    if (probe.state === "unknown")
        return verdict("unknown", _("Not checked"));
    if (probe.state === "ok")
        return probe.stale ? verdict("unknown", _("Passed earlier")) : verdict("success", _("Passed"));
    return probe.booting ? verdict("info", _("Booting")) : verdict("danger", _("Failed"));
}

/** @param {Guest} guest */
const probeTable = guest => table([_("Probe"), _("Result"), _("Checked")], guest.probes.map(probe => [
    [probe.probe, probe.state !== "unknown" && subtle(probe.words),
     probe.state === "ok" && probe.error &&
         subtle(_("Last failure ($0): $1", dateTime(probe.error.at), probe.error.words))],
    state(probeVerdict(probe)),
    probe.checked !== undefined && h("span.rf-nowrap", {}, age(probe.checked)),
]), _("Probes run only while the guest is running."));

/** @param {Guest} guest @param {Snapshot} item */
const snapshotRow = (guest, item) => [
    [item.name, subtle(item.description)],
    dateTime(item.taken),
    h("div.rf-actions", {},
      guestButton(guest.name, _("Roll back"), async () => (await guestActions()).rollback(guest, item),
                  { small: true }),
      adminButton(_("Delete"), async () => (await guestActions()).deleteSnapshot(guest, item),
                  { small: true, kind: "link" })),
];

/** @param {Guest} guest @param {Snapshot[]} snapshots */
const snapshotTable = (guest, snapshots) => table(
    [_("Name"), _("Taken"), ""], snapshots.map(item => snapshotRow(guest, item)).reverse(),
    _("This guest has no snapshots."));

/** @param {Status} status @param {PlacedGuest} guest */
function details(status, guest) {
    const sizes = hostStatus(status, guest) && sizeOf(guest);
    const host = current(store.cluster)?.nodes.find(({ id }) => id === guest.node);
    return facts([
        [_("Health"), guestHealth(guest)],
        [_("State"), [powerState(guest.state), guest.restart_needed && subtle(_("Restart required"))]],
        [_("Waiting for"), guest.waiting?.join("; ")],
        [_("Application"), applicationLink(guest)],
        [_("Certificate"), guest.certificate_warning],
        [_("Recipe"), guest.recipe],
        [_("Role"), guestRole(status, guest)],
        [_("Domain controller"), guest.directory],
        [_("Node"), host ? externalLink(host.cockpit, host.id) : guest.node ?? status.node.id],
        [_("Failover"), guest.ha && (guest.ha.protected ? state(verdict("success", _("Protected"))) : guest.ha.detail)],
        [_("Address"), guest.address && [guest.address, subtle(guest.address6), subtle(guest.fqdn)]],
        [_("Public"), guestExposure(status, guest.name)],
        [_("Size"), sizes && `${sizes.cores} vCPU · ${memorySize(sizes.memory)} RAM · ${size(sizes.disk)}`],
    ]);
}

/** @typedef {Exclude<keyof Awaited<ReturnType<typeof powerActions>>, "deleteDisks" | "powerOffRemoved">} PowerAction */

/** @param {string} label @param {PowerAction} action @param {PlacedGuest} guest @param {string} [kind] */
const editButton = (label, action, guest, kind) =>
    adminButton(label, async () => (await powerActions())[action](guest), { small: true, kind });

/** @param {string} label @param {PowerAction} action @param {PlacedGuest} guest */
const powerButton = (label, action, guest) =>
    guestButton(guest.name, label, async () => (await powerActions())[action](guest), { small: true });

/** @param {PlacedGuest} guest */
const isOn = guest => ["running", "paused"].includes(guest.state);

/** @param {PlacedGuest} guest */
const powerButtons = guest => isOn(guest)
    ? [guest.state === "paused" ? powerButton(_("Resume"), "start", guest) : powerButton(_("Reboot"), "reboot", guest),
       powerButton(_("Shut down"), "shutDown", guest)]
    : [powerButton(_("Start"), "start", guest), !guest.stopped && editButton(_("Keep off"), "keepOff", guest)];

/** @type {typeof import("../actions/console.js") | undefined} */
let consoles;

/** @param {PlacedGuest} guest @param {string} name of the guest, or of its trial */
function consoleButtons(guest, name = guest.name) {
    const opener = (/** @type {string} */ label, /** @type {"screen" | "console"} */ kind) =>
        guestButton(name, label, async () => (consoles = await import("../actions/console.js")).open(guest, kind, name),
                    { small: true });
    return [(guest.recipe === "custom" || sizeOf(guest)?.screen) && opener(_("Screen"), "screen"),
            opener(_("Serial console"), "console")];
}

/** @param {PlacedGuest} guest */
function mediaButtons(guest) {
    const media = (/** @type {string} */ label, /** @type {"insert" | "eject"} */ action) =>
        adminButton(label, async () => (await import("../actions/media.js"))[action](guest), { small: true });
    return guest.state === "not defined" ? media(_("Install"), "insert")
        : [media(_("Insert ISO"), "insert"), media(_("Eject ISO"), "eject")];
}

/**
 * The page's own node stands in for one that does not answer.
 * @param {Status} status @param {PlacedGuest} guest
 */
function toolbar(status, guest) {
    const host = hostStatus(status, guest);
    const via = host && guest.state !== "lost" ? guest : { ...guest, node: undefined };
    return h("div.rf-row", { id: "guest-actions" },
        adminButton(_("Edit"), async () => (await guestForms()).editGuest(host ?? status, via),
                    { small: true, kind: "primary" }),
        host && [isOn(guest) && consoleButtons(guest), powerButtons(guest),
                 guest.recipe === "custom" && mediaButtons(guest),
                 status.cluster && adminButton(_("Move"), async () => (await guestActions()).move(status, guest),
                                               { small: true }),
                 ["custom", "image"].includes(guest.recipe) && guest.state !== "not defined" &&
                     editButton(_("Clone"), "clone", guest)],
        adminButton(_("Recover"), async () => (await import("../actions/recover.js")).recoverGuest(via.name, via.node),
                    { small: true }),
        editButton(_("Remove"), "remove", via, "link"));
}

/** @param {PlacedGuest} guest */
const trialNotice = guest => guest.trial && alert(
    "info", _("A trial of $0 is running in an isolated network", guest.name),
    h("div.rf-row", { id: "trial" }, consoleButtons(guest, `${guest.name}.trial`),
      adminButton(_("Discard"), async () => (await backupActions()).discardTrial(guest), { small: true })));

/** @param {PlacedGuest} guest */
const deviceNotice = ({ name, node, added_devices: devices }) => devices && alert(
    "warning", _("$0 has devices that are not in the profile", name),
    [h("div", {}, devices), _("The next change of its hardware drops them. An added disk makes its backups fail.")],
    !node && adminButton(_("Manage devices"), () => cockpit.jump(`/machines#/vm?name=${name}&connection=system`),
                         { small: true }));

/** @param {PlacedGuest} guest */
const driftNotice = guest => guest.drift && alert(
    "warning", _("$0 was changed outside the profile", guest.name),
    Object.entries(guest.drift).map(([key, { actual, profile }]) =>
        h("div", {}, h("code", {}, key), `: ${actual} (${_("Profile")}: ${profile})`)),
    row(editButton(_("Keep"), "keepDrift", guest), editButton(_("Undo"), "undoDrift", guest)));

/** @param {Status} status @param {Status} host @param {PlacedGuest} guest */
const hostCards = (status, host, guest) => [
    card("load", _("Load"), !guest.node || mayRead() ? loadCharts(guest.name, guest.node) : needsAdmin(),
         spanButtons()),
    guest.state !== "not defined" && card("snapshots", _("Snapshots"),
         mayRead() ? loaded(snapshotsOf(guest), list => snapshotTable(guest, list)) : needsAdmin(),
         guestButton(guest.name, _("Take snapshot"), async () => (await guestActions()).snapshot(guest),
                     { small: true })),
    host.backup && card("backups", _("Backups"), backupTable(status, guest),
                        guestButton(guest.name, _("Back up now"), async () => (await backupActions()).backUp(guest),
                                    { small: true })),
];

/** @param {Status} status @param {string} name */
export function view(status, name) {
    if (!name)
        return card("guests", _("Guests"), guestTable(status),
                    adminButton(_("New guest"), async () => (await guestForms()).newGuest(status),
                                { small: true, kind: "primary" }));
    const guest = allGuests(status).find(guest => guest.name === name);
    if (!guest)
        return alert("warning", _("The profile has no guest $0", name));
    const host = hostStatus(status, guest);
    return [ // the console's place among these must not change
        h("div.rf-stack", {}, driftNotice(guest), deviceNotice(guest), trialNotice(guest),
          !host && store.cluster.data && alert("warning", _("The node $0 does not answer", guest.node ?? ""))),
        toolbar(status, guest),
        h("div.rf-stack", {}, consoles?.consoleCard(guest)),
        h("div.rf-columns", {},
          card("details", guest.name, details(status, guest)),
          card("probes", _("Probes"), probeTable(guest))),
        replicationCard(status, guest.name),
        host && hostCards(status, host, guest),
    ];
}
