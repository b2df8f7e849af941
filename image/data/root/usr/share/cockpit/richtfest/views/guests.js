// SPDX-License-Identifier: GPL-3.0-or-later
// All guests, or one with its probes, load and snapshots.

import { loadCharts, spanButtons } from "../lib/chart.js";
import { h } from "../lib/dom.js";
import { _, dateTime, memorySize, size } from "../lib/format.js";
import { allGuests, powerState, verdict } from "../lib/health.js";
import { snapshotsOf } from "../lib/lookup.js";
import { current, store } from "../lib/store.js";
import { adminButton, age, alert, button, card, externalLink, facts, loaded, needsAdmin, state, subtle, table }
    from "../lib/widgets.js";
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

/** @param {Status} status @param {Guest} guest @param {Snapshot} item */
const snapshotRow = (status, guest, item) => [
    [item.name, subtle(item.description)],
    dateTime(item.taken),
    h("div.rf-actions", {},
      adminButton(_("Roll back"), async () => (await guestActions()).rollback(status, guest, item), { small: true }),
      adminButton(_("Delete"), async () => (await guestActions()).deleteSnapshot(guest, item),
                  { small: true, kind: "link" })),
];

/** @param {Status} status @param {Guest} guest @param {Snapshot[]} snapshots */
const snapshotTable = (status, guest, snapshots) => table(
    [_("Name"), _("Taken"), ""], snapshots.map(item => snapshotRow(status, guest, item)).reverse(),
    _("This guest has no snapshots."));

/** @param {Status} status @param {PlacedGuest} guest */
function details(status, guest) {
    const sizes = store.sizes.data?.find(({ name }) => name === guest.name);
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
        [_("Trial"), guest.trial && [_("An isolated copy is running. To discard it:"),
                                     subtle(`sudo richtfest guest delete ${guest.name}.trial --with-its-disk`)]],
        [_("Node"), host ? externalLink(host.cockpit, host.id) : guest.node ?? status.node.id],
        [_("Failover"), guest.ha && (guest.ha.protected ? state(verdict("success", _("Protected"))) : guest.ha.detail)],
        [_("Address"), guest.address && [guest.address, subtle(guest.fqdn)]],
        [_("Size"), sizes && `${sizes.cores} vCPU · ${memorySize(sizes.memory)} RAM · ${size(sizes.disk)}`],
    ]);
}

/**
 * @param {string} label @param {Exclude<keyof Awaited<ReturnType<typeof powerActions>>, "deleteDisks">} action
 * @param {Guest} guest @param {string} [kind]
 */
const powerButton = (label, action, guest, kind) =>
    adminButton(label, async () => (await powerActions())[action](guest), { small: true, kind });

/** @param {Guest} guest */
const powerButtons = guest => ["running", "paused"].includes(guest.state)
    ? [guest.state === "paused" ? powerButton(_("Resume"), "start", guest) : powerButton(_("Reboot"), "reboot", guest),
       powerButton(_("Shut down"), "shutDown", guest)]
    : [powerButton(_("Start"), "start", guest), !guest.stopped && powerButton(_("Keep off"), "keepOff", guest)];

/** @param {Status} status @param {PlacedGuest} guest */
const toolbar = (status, guest) => h("div.rf-row", { id: "guest-actions" },
    adminButton(_("Edit"), async () => (await guestForms()).editGuest(status, guest.name),
                { small: true, kind: "primary" }),
    !guest.node && [powerButtons(guest), button(_("Serial console"), () => cockpit.jump(
        `/machines#/vm/console?name=${encodeURIComponent(guest.name)}&connection=system`), { small: true })],
    status.cluster && adminButton(_("Move"), async () => (await guestActions()).move(status, guest), { small: true }),
    !guest.node && ["custom", "image"].includes(guest.recipe) && powerButton(_("Clone"), "clone", guest),
    powerButton(_("Remove"), "remove", guest, "link"));

/** @param {PlacedGuest} guest */
const driftNotice = guest => guest.drift && alert(
    "warning", _("$0 was changed outside the profile", guest.name),
    Object.entries(guest.drift).map(([key, { actual, profile }]) =>
        h("div", {}, h("code", {}, key), `: ${actual} (${_("Profile")}: ${profile})`)),
    h("div.rf-row", {}, powerButton(_("Keep"), "keepDrift", guest),
      !guest.node && powerButton(_("Undo"), "undoDrift", guest)));

/** @param {Status} status @param {Guest} guest */
const localCards = (status, guest) => [
    card("load", _("Load"), loadCharts(guest.name), spanButtons()),
    card("snapshots", _("Snapshots"),
         store.admin ? loaded(snapshotsOf(guest.name), list => snapshotTable(status, guest, list)) : needsAdmin(),
         adminButton(_("Take snapshot"), async () => (await guestActions()).snapshot(guest), { small: true })),
    status.backup && card("backups", _("Backups"), backupTable(status, guest.name),
                          adminButton(_("Back up now"), async () => (await backupActions()).backUp(guest.name),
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
    return [
        driftNotice(guest),
        toolbar(status, guest),
        h("div.rf-columns", {},
          card("details", guest.name, details(status, guest)),
          card("probes", _("Probes"), probeTable(guest))),
        replicationCard(status, guest.name),
        guest.node ? subtle(_("Load, snapshots and backups are on the page of node $0.", guest.node))
            : localCards(status, guest),
    ];
}
