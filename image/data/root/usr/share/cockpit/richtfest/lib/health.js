// SPDX-License-Identifier: GPL-3.0-or-later
// Labels for the states of guests, arrays, jobs, updates and cluster members.

import { _ } from "./format.js";
import { current, store } from "./store.js";

/** @param {Tone} tone @param {string} text @returns {Verdict} */
export const verdict = (tone, text) => ({ tone, text });

/** @param {string} state libvirt's */
export const powerState = state => ({
    running: _("Running"), "shut off": _("Shut off"), paused: _("Paused"), crashed: _("Crashed"),
    "not defined": _("Not created"), locked: _("Locked"), unknown: _("Unknown"), lost: _("Lost"),
})[state] ?? state;

/** @param {string} role */
export const roleName = role => role === "operator" ? _("Operator") : _("Viewer");

/** @param {Guest} guest */
export function guestVerdict(guest) {
    if (guest.healthy)
        return verdict("success", _("Healthy"));
    if (guest.stopped)
        return verdict("unknown", _("Stopped"));
    if (guest.stale)
        return verdict("unknown", _("Not checked"));
    if (guest.state !== "running")
        return verdict(guest.state === "unknown" ? "unknown" : "danger", powerState(guest.state));
    if (guest.probes.some(probe => probe.booting))
        return verdict("info", _("Booting"));
    return verdict("danger", _("Unhealthy"));
}

/** @param {RaidArray} array */
export function arrayVerdict(array) {
    if (array.resync?.action === "frozen")
        return verdict("danger", _("Rebuild frozen"));
    if (array.state === "clean" && (array.failed.length || array.patchy))
        return verdict("warning", _("Faulty disk"));
    return {
        clean: verdict("success", _("In sync")),
        growing: verdict("info", _("Growing")),
        "degraded on purpose": verdict("info", _("Degraded on purpose")),
        rebuilding: verdict("warning", _("Rebuilding")),
        degraded: verdict("danger", _("Degraded")),
    }[array.state] ?? verdict("danger", _("Failed"));
}

/** @param {Job} job */
export function jobVerdict(job) {
    if (job.running)
        return verdict("info", _("Running"));
    if (job.failure || job.overdue)
        return verdict("danger", job.failure ? _("Failed") : _("Overdue"));
    if (job.skipped && job.skipped.time > (job.success?.time ?? 0))
        return verdict("warning", _("Skipped"));
    return job.success ? verdict("success", _("Succeeded")) : verdict("unknown", _("None yet"));
}

/** @param {Updates} updates */
export function updateVerdict(updates) {
    if (updates.error || updates.overdue)
        return verdict("warning", updates.error ? _("Failed") : _("Overdue"));
    if (updates.check_error)
        return verdict("warning", _("Cannot check"));
    if (updates.paused)
        return verdict("warning", _("Paused"));
    if (updates.reboot_required.length)
        return verdict("warning", _("Reboot required"));
    if (updates.pending?.length)
        return verdict("warning", _("Updates pending"));
    if (!updates.automatic)
        return verdict("info", _("Manual"));
    return updates.succeeded ? verdict("success", _("Up to date")) : verdict("unknown", _("Not run yet"));
}

/** @param {Member} node */
export function memberVerdict(node) {
    if (!node.member)
        return verdict("unknown", _("Not joined"));
    if (!node.status)
        return verdict("danger", node.state === "unreachable" ? _("Unreachable") : _("Being replaced"));
    if (node.healthy)
        return verdict("success", _("Healthy"));
    return node.status.unhealthy ? verdict("danger", _("Unhealthy")) : verdict("unknown", _("Not checked"));
}

/**
 * This node's guests, then those of the other members.
 * @param {Status} status @returns {PlacedGuest[]}
 */
export function allGuests(status) {
    const cluster = current(store.cluster);
    return [...status.guests.guests, ...(status.guests.elsewhere ?? []).map(entry => {
        const placed = cluster?.guests.find(guest => guest.name === entry.name);
        const node = placed?.node ?? entry.node;
        const report = cluster?.nodes.find(member => member.id === node)?.status?.guests.guests
            .find(guest => guest.name === entry.name);
        const state = placed?.state === "lost" ? "lost" : "unknown";
        return { ...entry, state, healthy: false, probes: [], ...report, node };
    })];
}

/**
 * The status of the guest's node; nothing if that does not answer.
 * @param {Status} status @param {{node?: string}} guest
 */
export const hostStatus = (status, { node }) =>
    node ? current(store.cluster)?.nodes.find(({ id }) => id === node)?.status : status;
