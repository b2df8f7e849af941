// SPDX-License-Identifier: GPL-3.0-or-later
// Backup jobs, restore tests and the stored backups.

import { h } from "../lib/dom.js";
import { _, dateTime, duration, size } from "../lib/format.js";
import { allGuests, hostStatus, jobVerdict } from "../lib/health.js";
import { storedBackups } from "../lib/lookup.js";
import { mayRead } from "../lib/store.js";
import { adminButton, age, alert, bar, card, empty, facts, guestButton, loaded, needsAdmin, state, subtle, table }
    from "../lib/widgets.js";

export const backupActions = () => import("../actions/backup.js");

/** @param {Job | undefined} job */
function jobCell(job) {
    if (!job)
        return "–";
    const last = job.failure ?? (jobVerdict(job).tone === "warning" ? job.skipped : job.success);
    return [state(jobVerdict(job)), last && [" ", age(last.time), subtle(last.message)],
            job.success && last !== job.success && subtle(_("Last success"), ": ", age(job.success.time))];
}

/** @param {Job[]} jobs @param {string} kind @param {string} [guest] */
const findJob = (jobs, kind, guest) => jobs.find(job => job.kind === kind && job.guest === guest);

/** @param {Job[]} jobs @param {string} guest @returns {Child[]} */
const guestRow = (jobs, guest) => [
    h("a.rf-name", { href: `#/guests/${guest}` }, guest),
    jobCell(findJob(jobs, "backup", guest)),
    jobCell(findJob(jobs, "backup-test", guest)),
    h("div.rf-actions", {},
      guestButton(guest, _("Back up"), async () => (await backupActions()).backUp({ name: guest }), { small: true }),
      adminButton(_("Test restore"), async () => (await backupActions()).testRestore(guest), { small: true })),
];

/** @param {PlacedGuest} guest @param {Backup} backup */
const backupButtons = (guest, backup) => [
    adminButton(_("Files"), async () => (await import("../actions/files.js")).browse(guest, backup), { small: true }),
    adminButton(_("Trial"), async () => (await backupActions()).startTrial(guest, backup), { small: true }),
    adminButton(_("Restore"), async () => (await backupActions()).restore(guest, backup), { small: true }),
];

/** @param {Backup} backup @param {PlacedGuest} [guest] @returns {Child[]} */
function backupRow(backup, guest) {
    const taken = [dateTime(backup.time), backup.other_disk && subtle(_("Of another disk")),
                   backup.future && subtle(_("Dated in the future"))];
    return [backup.guest, taken, size(backup.size), h("code", {}, backup.id.slice(0, 8)),
            h("div.rf-actions", {}, guest && backupButtons(guest, backup))];
}

/**
 * The stored backups of one guest or of all, newest first.
 * @param {Status} status @param {PlacedGuest} [guest]
 */
export function backupTable(status, guest) {
    if (!mayRead())
        return needsAdmin();
    const reachable = allGuests(status).filter(one => hostStatus(status, one));
    return loaded(storedBackups(guest?.node), backups => table(
        [_("Guest"), _("Taken"), _("Size"), "ID", ""],
        backups.filter(backup => backup.guest && (!guest || backup.guest === guest.name))
            .sort((a, b) => b.time - a.time)
            .map(backup => backupRow(backup, reachable.find(({ name }) => name === backup.guest))),
        _("There are no backups yet.")));
}

/** @param {LiveRestore} restore @returns {Child[]} */
const restoreRow = ({ guest, done = 0, total, seconds_left: left, problem }) => [
    guest,
    total ? [bar(100 * done / total, guest), subtle(_("$0 of $1", size(done), size(total)))] : "–",
    problem ? state({ tone: "danger", text: problem }) : left === undefined ? "–" : duration(left),
];

/** @param {string} label */
const scheduleButton = label =>
    adminButton(label, async () => (await import("../actions/node-forms.js")).editBackups(), { small: true });

/** @param {Status} status */
export function view(status) {
    if (!status.backup)
        return card("jobs", _("Backups"), empty(_("Backups are not configured.")), scheduleButton(_("Set up")));
    const { jobs, repository, restores, key_exported: exported } = status.backup;
    const guests = jobs.flatMap(job => job.kind === "backup" && job.guest ? [job.guest] : []);
    return [
        !exported && alert("warning", _("The backup password exists only on this node"),
                           _("Run “richtfest state export” and keep the file elsewhere.")),
        restores && card("restores", _("Live restores"), [
            table([_("Guest"), _("Fetched"), _("Time left")], restores.map(restoreRow), ""),
            subtle(_("New data is not backed up until the restore has finished."))]),
        card("jobs", _("Backups"), table([_("Guest"), _("Last backup"), _("Last restore test"), ""],
                                         guests.map(guest => guestRow(jobs, guest)), _("No guest is backed up.")),
             [scheduleButton(_("Schedule and retention")),
              adminButton(_("Back up all"), async () => (await backupActions()).backUp(), { small: true })]),
        card("repository", _("Repository"), facts([
            [_("Address"), repository],
            [_("Node identity"), jobCell(findJob(jobs, "backup-node"))],
            [_("Integrity check"), jobCell(findJob(jobs, "backup-check"))],
            [_("Second repository"), jobCell(findJob(jobs, "backup-copy"))],
            [_("Pruning"), jobCell(findJob(jobs, "backup-prune"))],
        ])),
        card("backups", _("Stored backups"), backupTable(status)),
    ];
}
