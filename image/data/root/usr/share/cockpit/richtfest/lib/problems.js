// SPDX-License-Identifier: GPL-3.0-or-later
// Presents the program's list of problems. The page adds only a translated title and a link to each.

import { _ } from "./format.js";
import { verdict } from "./health.js";
import { current, store } from "./store.js";

/**
 * The tab and the title for each row of installer/engine/health_checks.c.
 * @param {NodeProblem} problem @returns {[string, string] | undefined}
 */
function heading({ check = "", key, subject = "" }) {
    const guest = `guests/${subject}`;
    /** @type {Record<string, [string, string]>} */
    const headings = {
        "network": ["nodes", _("The network does not work")],
        "public": ["access", _("The public ports do not work")],
        "storage-link/*": ["nodes", _("Storage link $0 does not work", subject)],
        "cluster": ["nodes", _("The cluster membership is not confirmed")],
        "cluster/*": ["nodes", _("Node $0: $1", subject, _("Unreachable"))],
        "cluster-profile": ["profile", _("The shared settings need attention")],
        "quorum": ["nodes", _("No quorum")],
        "witness": ["nodes", _("The witness does not vote")],
        "boot/stale-disk": ["storage", _("The node booted from an outdated disk")],
        "disk/*": ["storage", _("Disk $0 needs attention", subject)],
        "smart/*": ["storage", _("Replace disk $0", subject)],
        "md/*": ["storage", _("Array $0 needs attention", subject)],
        "md": ["storage", _("An array is missing")],
        "encryption": ["storage", _("The encrypted volumes are not available")],
        "images": ["storage", _("The guests' volume is not mounted")],
        "space/system": ["storage", _("The system volume is more than 90 % full")],
        "space/images": ["storage", _("The guests' volume is more than 90 % full")],
        "pool/*/": ["storage", _("Pool $0 needs attention", subject)],
        "guests": ["guests", _("The guests cannot be checked")],
        "watch/*": [guest, _("Guest $0: $1", subject, _("Unhealthy"))],
        "watch/*/stale": [guest, _("Guest $0: $1", subject, _("Not checked"))],
        "watch/*/drift": [guest, _("$0 was changed outside the profile", subject)],
        "watch/*/certificate": [guest, _("Certificate of $0", subject)],
        "guest/*/": [guest, _("Guest $0: $1", subject, guestCondition(key))],
        "ha/*": [guest, _("Guest $0 cannot fail over", subject)],
        "ha/*/space": [guest, _("Guest $0: $1", subject, _("Low disk space"))],
        "ha/": ["nodes", _("High availability needs attention")],
        "*": ["backups", _("Job $0: $1", subject, _("Failed"))],
        "*/overdue": ["backups", _("Job $0: $1", subject, _("Overdue"))],
        "backup/": ["backups", _("The backups need attention")],
        "operation/": [`guests/${key.split("/")[1]}`, _("Unfinished operation on $0", key.split("/")[1] ?? "")],
        "damage/": [`guests/${key.split("/")[1]}`, _("Guest $0: $1", key.split("/")[1] ?? "", _("Needs attention"))],
        "replication/": [`guests/${key.split("/")[1]}`, _("Replication of $0", key.split("/")[1] ?? "")],
        "update": ["updates", _("Updates: $0", _("Failed"))],
        "update/held": ["updates", _("Updates pending")],
        "update/paused": ["updates", _("Updates: $0", _("Paused"))],
        "update/overdue": ["updates", _("Updates: $0", _("Overdue"))],
        "update/reboot": ["updates", _("Reboot required")],
        "update/": ["updates", key === "update/turn" ? _("In maintenance") : _("Updates pending")],
        "apply": ["profile", _("The profile could not be applied")],
        "admin/*": ["access", _("The removal of admin $0 is unfinished", subject)],
        "audit/": ["access", _("The audit log or its copy is incomplete")],
        "alerts/*": ["profile", _("Alerts to $0 are not delivered", subject)],
        "heartbeat": ["profile", _("The heartbeat is not delivered")],
    };
    return headings[check];
}

/** @param {string} key */
const guestCondition = key => ({
    space: _("Low disk space"), updates: _("Updates: $0", _("Failed")), reboot: _("Reboot required"),
    support: _("End of support"),
})[key.split("/")[2]] ?? _("Needs attention");

/** @param {NodeProblem} problem @returns {Problem} */
function present(problem) {
    const [tab, text] = heading(problem) ?? ["", problem.key];
    const tone = problem.check === "watch/*/stale" ? "unknown" : problem.fails ? "danger" : "warning";
    return { tab, tone, text, detail: problem.message };
}

/**
 * The other members' own verdicts.
 * @param {Status} status @returns {Generator<Problem>}
 */
function* otherMembers(status) {
    if (status.cluster && store.cluster.error)
        yield { tab: "nodes", tone: "warning", text: _("The cluster's state cannot be read"),
                detail: store.cluster.error };
    for (const node of current(store.cluster)?.nodes ?? [])
        if (node.id !== status.node.id && node.status?.unhealthy)
            yield { tab: "nodes", tone: "danger", text: _("Node $0: $1", node.id, _("Unhealthy")),
                    detail: node.status.unhealthy };
}

/**
 * All problems, or those of one tab; the worst first.
 * @param {Status} status @param {string} [tab]
 */
export const problems = (status, tab) => [...status.problems.map(present), ...otherMembers(status)]
    .filter(problem => !tab || problem.tab === tab)
    .sort((a, b) => Number(b.tone === "danger") - Number(a.tone === "danger"));

/**
 * "Healthy" needs the program's own verdict, from a current answer.
 * @param {Status} status
 */
export function nodeVerdict(status) {
    const found = problems(status);
    if (!current(store.status))
        return verdict("unknown", _("Unknown"));
    if (status.unhealthy || found.some(({ tone }) => tone === "danger"))
        return verdict("danger", _("Needs attention"));
    if (!status.healthy)
        return verdict("unknown", _("Not checked"));
    return found.length ? verdict("warning", _("Warnings")) : verdict("success", _("Healthy"));
}
