// SPDX-License-Identifier: GPL-3.0-or-later
// Back up, test a restore, and restore over or beside the guest.

import { _, dateTime } from "../lib/format.js";
import { alert } from "../lib/widgets.js";
import { FOLLOW_UP } from "./apply.js";
import { checkbox, field, textInput } from "./dialog.js";
import { confirmTask, runTask } from "./task.js";

/** @param {{name: string, node?: string}} [guest] default: all guests and the node's identity */
export const backUp = guest => runTask(
    guest ? _("Back up $0", guest.name) : _("Back up all"),
    [{ words: ["backup", "run", "--json", ...guest ? ["--", guest.name] : []] }], { node: guest?.node });

/** @param {string} guest */
export const testRestore = guest =>
    runTask(_("Test the restore of $0", guest), [{ words: ["backup", "test", "--json", "--", guest] }]);

/** @param {PlacedGuest} guest @param {Backup} backup */
export const startTrial = ({ name, node }, backup) => confirmTask({
    title: _("Start a trial of $0", name),
    label: _("Start"),
    node,
    body: () => _("The backup of $1 starts beside $0, in an isolated network. $0 itself does not change.", name,
                  dateTime(backup.time)),
    commands: () => [{ words: ["backup", "restore", "--json", "--trial", "--at", backup.id, "--", name] }],
});

/** @param {PlacedGuest} guest */
export const discardTrial = ({ name, node }) => confirmTask({
    title: _("Discard the trial of $0", name),
    label: _("Discard"),
    danger: true,
    node,
    body: () => _("The trial is powered off, and everything written in it is lost."),
    commands: () => [{ words: ["guest", "delete", "--with-its-disk", "--", `${name}.trial`] }],
});

/** @param {PlacedGuest} guest @param {Backup} backup */
export function restore({ name, state, node }, backup) {
    const typed = field(""), live = field(false);
    confirmTask({
        title: _("Restore $0", name),
        label: _("Restore"),
        danger: true,
        node,
        ready: () => typed.value === name,
        body: () => [
            alert("warning", _("$0 returns to its state of $1.", name, dateTime(backup.time))),
            _("The guest is shut down, restored, and started by applying the profile. Its current disk is kept."),
            textInput(_("Type $0 to confirm", name), typed),
            checkbox(_("Start at once, and fetch the data in the background"), live),
        ],
        commands: () => [...state === "not defined" ? [] : [{ words: ["guest", "shutdown", "--json", "--", name] }],
                         { words: ["backup", "restore", "--json", "--at", backup.id,
                                   ...live.value ? ["--live", "--unattended"] : [], "--", name] },
                         ...live.value ? [] : [FOLLOW_UP]],
        hint: _("If the guest is off now, apply the profile to start it."),
    });
}
