// SPDX-License-Identifier: GPL-3.0-or-later
// The landing view: problems, a tile for each topic, guests, disks, load and recent events.

import { loadCharts, spanButtons } from "../lib/chart.js";
import { h } from "../lib/dom.js";
import { _, size } from "../lib/format.js";
import { allGuests, updateVerdict, verdict } from "../lib/health.js";
import { problems } from "../lib/problems.js";
import { current, store } from "../lib/store.js";
import { age, bar, card, icon, state, subtle } from "../lib/widgets.js";
import { eventTable } from "./events.js";
import { guestTable } from "./guest-table.js";
import { diskPicture, newDiskNotice } from "./storage.js";

/** @param {string} tab @param {string} title @param {Verdict} summary @param {Child[]} details */
const tile = (tab, title, summary, ...details) =>
    h("a.pf-v6-c-card.rf-tile", { href: `#/${tab}`, id: `tile-${tab}` },
      h("span.rf-subtle", {}, title), h("strong", {}, state(summary)), details);

/** @param {Status} status */
function nodesTile(status) {
    const cluster = current(store.cluster), [problem] = problems(status, "nodes");
    if (!status.cluster)
        return tile("nodes", _("Nodes"), verdict("info", _("Single node")), subtle(status.node.addresses));
    if (!cluster)
        return tile("nodes", _("Nodes"), verdict("unknown", _("Unknown")), subtle(status.cluster.id));
    const members = cluster.nodes.filter(node => node.member);
    const quorum = verdict(problem ? "warning" : "success", _("Quorum"));
    return tile("nodes", _("Nodes"), cluster.majority ? quorum : verdict("danger", _("No quorum")),
                subtle(_("$0 of $1 nodes online", members.filter(node => node.status).length, members.length)));
}

/** @param {Status} status */
function guestsTile(status) {
    const guests = allGuests(status).filter(guest => !guest.stopped);
    const healthy = guests.filter(guest => guest.healthy).length;
    const failing = guests.some(guest => !guest.healthy && !guest.stale && guest.state !== "unknown");
    const tone = failing ? "danger" : healthy < guests.length ? "unknown" : "success";
    const summary = verdict(tone, failing || healthy ? _("$0 of $1 healthy", healthy, guests.length) : _("Unknown"));
    return tile("guests", _("Guests"), guests.length ? summary : verdict("info", _("None")),
                subtle(_("$0 running", guests.filter(guest => guest.state === "running").length)));
}

/** @param {Status} status */
function storageTile(status) {
    const [worst] = problems(status, "storage"), pool = status.guests.pool;
    return tile("storage", _("Storage"),
                worst ? verdict(worst.tone, _("Needs attention")) : verdict("success", _("Healthy")),
                pool?.active && [subtle(_("$0 of $1 free", size(pool.free), size(pool.size))),
                                 bar(100 - 100 * pool.free / pool.size, _("Used"))]);
}

/** @param {Status} status */
function backupsTile(status) {
    const { backup } = status, [worst] = problems(status, "backups");
    if (!backup)
        return tile("backups", _("Backups"), verdict("unknown", _("Not configured")));
    const saves = backup.jobs.filter(job => ["backup", "backup-node"].includes(job.kind));
    const tests = backup.jobs.filter(job => job.kind === "backup-test");
    const complete = saves.length > 0 && saves.every(job => job.success);
    const oldest = Math.min(...saves.map(job => job.success?.time ?? Infinity));
    const tested = Math.max(0, ...tests.map(job => job.success?.time ?? 0));
    const test = tests.some(job => job.failure) ? _("Failed") : tested ? age(tested) : _("None yet");
    const summary = complete ? verdict("success", _("Up to date")) : verdict("unknown", _("Incomplete"));
    return tile("backups", _("Backups"), worst ? verdict(worst.tone, _("Needs attention")) : summary,
                complete && subtle(_("Last backup"), ": ", age(oldest)),
                subtle(_("Restore test"), ": ", test));
}

/** @param {Status} status */
const updatesTile = ({ updates }) => tile("updates", _("Updates"), updateVerdict(updates),
                                          !!updates.succeeded && subtle(_("Last run"), ": ", age(updates.succeeded)));

/** @param {Problem[]} found */
const problemList = found => found.length > 0 &&
    card("problems", _("Problems"), h("ul.rf-list", {}, found.map(problem =>
        h("li", {}, icon(problem.tone), h("a", { href: `#/${problem.tab}` }, problem.text), subtle(problem.detail)))));

/** @param {Status} status */
export const view = status => [
    h("div.rf-stack", {}, problemList(problems(status)), newDiskNotice(status)),
    h("div.rf-tiles", {}, [nodesTile, guestsTile, storageTile, backupsTile, updatesTile].map(make => make(status))),
    card("guests", _("Guests"), guestTable(status)),
    h("div.rf-columns", {},
      card("disks", _("Disks and arrays"), diskPicture(status)),
      card("load", _("Node load"), loadCharts(null), spanButtons())),
    card("events", _("Recent events"), eventTable(events => events.slice(0, 5)),
         h("a", { href: "#/events" }, _("All events"))),
];
