// SPDX-License-Identifier: GPL-3.0-or-later
// Snapshot, rollback, move, replication and failover.

import { h } from "../lib/dom.js";
import { _, ago, dateTime } from "../lib/format.js";
import { checkNow, current, now, store } from "../lib/store.js";
import { alert } from "../lib/widgets.js";
import { replicationOf } from "../views/replication.js";
import { FOLLOW_UP } from "./apply.js";
import { checkbox, field, radios, textInput } from "./dialog.js";
import { confirmTask, runTask } from "./task.js";

/** @param {PlacedGuest} guest */
export function snapshot({ name, node }) {
    const label = field("");
    confirmTask({
        title: _("Take a snapshot of $0", name),
        label: _("Take snapshot"),
        node,
        body: () => [h("p", {}, _("A running guest is paused while its memory is saved.")),
                     textInput(_("Name"), label, _("Optional. The default is the current time."))],
        commands: () => [{ words: ["guest", "snapshot", "--json", "--", name, label.value.trim()].filter(Boolean) }],
    });
}

/** @param {PlacedGuest} guest @param {Snapshot} item */
export const deleteSnapshot = ({ name, node }, item) => confirmTask({
    title: _("Delete a snapshot of $0", name),
    label: _("Delete"),
    node,
    danger: true,
    body: () => _("Snapshot $0 is deleted permanently. The guest itself does not change.", item.name),
    commands: () => [{ words: ["guest", "snapshot", "--json", "--delete", "--", name, item.name] }],
});

/** @param {PlacedGuest} guest @param {Snapshot} item */
export function rollback({ name, node }, item) {
    const reapply = field(store.admin);
    confirmTask({
        title: _("Roll back $0", name),
        label: _("Roll back"),
        node,
        danger: true,
        body: () => [
            alert("warning", _("Everything written in $0 since $1 is lost.", name, dateTime(item.taken)),
                  `${_("Snapshot")}: ${item.name}`),
            store.admin && checkbox(_("Apply the profile afterwards, to repeat later changes to it"), reapply),
        ],
        commands: () => [{ words: ["guest", "rollback", "--json", "--", name, item.name] },
                         ...reapply.value ? [FOLLOW_UP] : []],
        after: () => checkNow(node), // the recorded probe results describe the guest before the rollback
    });
}

/** @param {Status} status @param {PlacedGuest} guest */
export function move(status, { name, node = status.node.id }) {
    const target = field(""), offline = field(false), drop = field(false);
    const toStandby = () => replicationOf(status, name)?.standby === target.value;
    const mayDrop = () => !offline.value || toStandby();
    const options = () => [...offline.value ? ["--offline"] : [],
                           ...drop.value && mayDrop() ? ["--drop-snapshots"] : []];
    const targets = () => current(store.cluster)?.nodes
        .filter(member => member.id !== node && member.status && !member.drained) ?? [];
    confirmTask({
        title: _("Move $0", name),
        label: _("Move"),
        ready: () => targets().some(({ id }) => id === target.value),
        body: () => [
            targets().length
                ? radios(_("Target node"), target, targets().map(({ id }) => [id, id]))
                : alert("warning", _("No other node can take guests now")),
            checkbox(toStandby() ? _("Shut the guest down for the move, which sends only the last changes")
                : _("Shut the guest down for the move, which keeps its snapshots"), offline),
            mayDrop() && checkbox(offline.value ? _("Discard the guest's snapshots instead of copying all its data")
                : _("Discard the guest's snapshots, which a live move cannot keep"), drop),
        ],
        commands: () => [{ words: ["guest", "move", "--json", ...options(), "--", name, target.value] }],
    });
}

/** @param {Replication} copy */
export const replicate = ({ name }) =>
    runTask(_("Replicate $0", name), [{ words: ["guest", "replicate", "--json", "--", name] }]);

/** @param {Replication} copy */
export function failOver({ name, source, standby, time = 0 }) {
    const off = field(false);
    confirmTask({
        title: _("Fail over $0", name),
        label: _("Fail over"),
        danger: true,
        ready: () => off.value,
        body: () => [
            alert("warning", _("Everything written in $0 since $1 is lost.", name, dateTime(time)),
                  `${_("Copy taken")}: ${ago(now() - time)}`),
            _("The guest starts on $0 from its copy. If $1 is only cut off, the guest runs twice.", standby, source),
            checkbox(_("I have made sure that $0 is powered off", source), off),
        ],
        commands: () => [{ words: ["guest", "failover", "--json", "--source-is-off", "--", name] }],
    });
}
