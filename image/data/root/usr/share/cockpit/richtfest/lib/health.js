// SPDX-License-Identifier: GPL-3.0-or-later
// Turns status documents into verdicts and problems.

import { _ } from "./format.js";
import { current, store } from "./store.js";

/** @param {Tone} tone @param {string} text @returns {Verdict} */
export const verdict = (tone, text) => ({ tone, text });

/** @param {string} state libvirt's */
export const powerState = state => ({
    running: _("Running"), "shut off": _("Shut off"), paused: _("Paused"), crashed: _("Crashed"),
    "not defined": _("Not created"), locked: _("Locked"), unknown: _("Unknown"), lost: _("Lost"),
})[state] ?? state;

/** @param {Guest} guest */
export function guestVerdict(guest) {
    if (guest.healthy)
        return verdict("success", _("Healthy"));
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

/** @param {string} tab @param {Tone} tone @param {string} text @param {string | null} [detail] @returns {Problem} */
const problem = (tab, tone, text, detail) => ({ tab, tone, text, detail });

/** @param {Status} status */
export function* storageProblems(status) {
    for (const array of status.arrays) {
        const { tone, text } = arrayVerdict(array);
        if (tone === "danger" || tone === "warning")
            yield problem("storage", tone, _("Array $0: $1", array.name, text),
                          _("$0 of $1 disks working", array.working, array.members));
    }
    for (const name of status.arrays.length < 2 ? ["system", "data"] : [])
        if (!status.arrays.some(array => array.name === name))
            yield problem("storage", "danger", _("Array $0 is missing", name));
    for (const disk of status.disks.filter(disk => !disk.well)) {
        if (!disk.name)
            yield problem("storage", "danger", _("Disk $0 is missing", disk.member));
        else if (disk.roles.system !== "rebuilding")
            yield problem("storage", "danger", _("Disk $0 needs attention", disk.member), disk.why);
    }
    for (const { name, passed, warning } of status.smart)
        if (warning || passed === false)
            yield problem("storage", passed === false ? "danger" : "warning", _("Replace disk $0", name), warning);
    if (status.old_disk)
        yield problem("storage", "danger", _("The node booted from an outdated disk"), status.old_disk);
    if (status.encryption && (!status.encryption.open || status.encryption.missing))
        yield problem("storage", "danger", _("The encrypted volumes are not available"),
                      status.encryption.why ?? status.encryption.missing);
    const pool = status.guests.pool;
    if (pool && pool.free < pool.size / 10)
        yield problem("storage", "warning", _("The guests' volume is more than 90 % full"));
}

/** @param {Status} status */
function* guestProblems(status) {
    if (status.guests.libvirt !== "reachable")
        yield problem("guests", "danger", _("libvirt does not answer"), status.guests.libvirt);
    for (const guest of status.guests.guests) {
        const { tone, text } = guestVerdict(guest), tab = `guests/${guest.name}`;
        const failed = guest.probes.find(probe => !["ok", "unknown"].includes(probe.state));
        if (!guest.healthy && !guest.stale)
            yield problem(tab, tone === "info" ? "warning" : "danger", _("Guest $0: $1", guest.name, text),
                          failed ? `${failed.probe}: ${failed.words}` : guest.waiting?.join("; "));
        if (guest.certificate_warning)
            yield problem(tab, "warning", _("Certificate of $0", guest.name), guest.certificate_warning);
        if (guest.ha && !guest.ha.protected)
            yield problem(tab, "warning", _("Guest $0 cannot fail over", guest.name), guest.ha.detail);
    }
}

/** @param {Status} status */
export function* clusterProblems(status) {
    const cluster = current(store.cluster);
    if (status.cluster?.healthy === false)
        yield problem("nodes", "danger", _("The cluster membership is not confirmed"), status.cluster.problem);
    if (status.cluster && store.cluster.error)
        yield problem("nodes", "warning", _("The cluster's state cannot be read"), store.cluster.error);
    if (cluster && !cluster.majority)
        yield problem("nodes", "danger", _("No quorum"),
                      _("Running guests continue, but the configuration cannot change."));
    for (const node of cluster?.nodes ?? [])
        if (node.id !== status.node.id && memberVerdict(node).tone === "danger")
            yield problem("nodes", "danger", _("Node $0: $1", node.id, memberVerdict(node).text),
                          node.error ?? node.status?.unhealthy);
}

/** @param {Status} status */
function* upkeepProblems({ network, last_run: run, backup, updates }) {
    if (!network.healthy)
        yield problem("nodes", "danger", _("The network does not work"), network.problem);
    if (run && run.state !== "done")
        yield problem("profile", "danger", _("The profile could not be applied"),
                      run.failures.map(failure => failure.message?.split("\n")[0]).join("; "));
    for (const job of backup?.jobs.filter(job => job.failure || job.overdue) ?? [])
        yield problem("backups", "danger", `${job.title}: ${job.failure ? _("Failed") : _("Overdue")}`,
                      job.failure?.message);
    if (backup && !backup.key_exported)
        yield problem("backups", "warning", _("The backup password exists only on this node"),
                      _("Run “richtfest state export” and keep the file elsewhere."));
    if (updateVerdict(updates).tone === "warning")
        yield problem("updates", "warning", _("Updates: $0", updateVerdict(updates).text), updates.error);
}

/**
 * The worst first.
 * @param {Status} status
 */
export function problems(status) {
    const found = [...storageProblems(status), ...guestProblems(status), ...upkeepProblems(status)];
    const explained = found.some(({ tone, tab }) => tone === "danger" || tab === "storage");
    if (status.unhealthy && !explained)
        found.push(problem("", "danger", _("The node is unhealthy"), status.unhealthy));
    return [...found, ...clusterProblems(status)]
        .sort((a, b) => Number(b.tone === "danger") - Number(a.tone === "danger"));
}

/**
 * "Healthy" needs the program's own verdict, from a current answer.
 * @param {Status} status
 */
export function nodeVerdict(status) {
    const found = problems(status);
    if (!current(store.status))
        return verdict("unknown", _("Unknown"));
    if (status.unhealthy || found.some(({ tone }) => tone === "danger"))
        return verdict(found[0].tone, _("Needs attention"));
    if (!status.healthy)
        return verdict("unknown", _("Not checked"));
    return found.length ? verdict("warning", _("Warnings")) : verdict("success", _("Healthy"));
}
