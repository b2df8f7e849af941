// SPDX-License-Identifier: GPL-3.0-or-later
// A replicated guest's copy on its standby.

import { _, duration, size } from "../lib/format.js";
import { verdict } from "../lib/health.js";
import { current, store } from "../lib/store.js";
import { adminButton, age, card, facts, state, subtle } from "../lib/widgets.js";

const guestActions = () => import("../actions/guest.js");

/**
 * This node's own report if it takes part, else another member's.
 * @param {Status} status @param {string} name
 */
export const replicationOf = (status, name) =>
    [status, ...current(store.cluster)?.nodes.map(node => node.status) ?? []]
        .flatMap(report => report?.replication?.guests ?? []).find(copy => copy.name === name);

/** @param {Replication} copy */
function copyVerdict(copy) {
    if (copy.overdue)
        return verdict("danger", _("Overdue"));
    if (copy.failure)
        return verdict("warning", _("Failed"));
    return copy.time ? verdict("success", _("Up to date")) : verdict("info", _("No copy yet"));
}

/** @param {Replication} copy */
export const copyAge = copy =>
    subtle(copy.time ? [_("Copy on $0", copy.standby), ": ", age(copy.time)] : _("No copy yet"));

/**
 * While the host answers and has the disks, a move loses nothing.
 * @param {Replication} copy
 */
function needsFailover(copy) {
    const cluster = current(store.cluster);
    return cluster?.nodes.find(({ id }) => id === copy.source)?.state !== "online" ||
        cluster.guests.find(({ name }) => name === copy.name)?.state === "lost";
}

/** @param {Status} status @param {Replication} copy */
const buttons = (status, copy) => [
    copy.source === status.node.id &&
        adminButton(_("Replicate now"), async () => (await guestActions()).replicate(copy),
                    { small: true, disabled: copy.running }),
    copy.standby === status.node.id && !!copy.time && needsFailover(copy) &&
        adminButton(_("Fail over"), async () => (await guestActions()).failOver(copy), { small: true, kind: "danger" }),
];

/** @param {Status} status @param {string} name */
export function replicationCard(status, name) {
    const copy = replicationOf(status, name);
    return copy && card("replication", _("Replication"), facts([
        [_("State"), [state(copyVerdict(copy)), copy.running && subtle(_("A transfer is running.")),
                      subtle(copy.failure?.message)]],
        [_("Direction"), `${copy.source} → ${copy.standby}`],
        [_("Copy taken"), copy.time && age(copy.time)],
        [_("Interval"), duration(copy.every)],
        [_("Last transfer"), copy.success && size(copy.success.bytes)],
    ]), buttons(status, copy));
}
