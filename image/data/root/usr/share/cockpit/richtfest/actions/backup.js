// SPDX-License-Identifier: GPL-3.0-or-later
// Back up, test a restore, and restore.

import { _, dateTime } from "../lib/format.js";
import { alert } from "../lib/widgets.js";
import { APPLY_STORED, newDiskWarning } from "./apply.js";
import { checkbox, field, textInput } from "./dialog.js";
import { confirmTask, runTask } from "./task.js";

/** @param {string} [guest] default: all guests and the node's identity */
export const backUp = guest => runTask(guest ? _("Back up $0", guest) : _("Back up all"),
                                       [{ words: ["backup", "run", "--json", ...guest ? ["--", guest] : []] }]);

/** @param {string} guest */
export const testRestore = guest =>
    runTask(_("Test the restore of $0", guest), [{ words: ["backup", "test", "--json", "--", guest] }]);

/** @param {Guest} guest @param {Backup} backup */
export function restore({ name, state }, backup) {
    const typed = field(""), live = field(false);
    confirmTask({
        title: _("Restore $0", name),
        label: _("Restore"),
        danger: true,
        ready: () => typed.value === name,
        body: () => [
            alert("warning", _("$0 returns to its state of $1.", name, dateTime(backup.time))),
            _("The guest is shut down, restored, and started by applying the profile. Its current disk is kept."),
            textInput(_("Type $0 to confirm", name), typed),
            checkbox(_("Start at once, and fetch the data in the background"), live),
            newDiskWarning(),
        ],
        commands: () => [...state === "not defined" ? [] : [{ words: ["guest", "shutdown", "--json", "--", name] }],
                         { words: ["backup", "restore", "--json", "--at", backup.id, ...live.value ? ["--live"] : [],
                                   "--", name] },
                         ...live.value ? [] : [APPLY_STORED]],
        hint: _("If the guest is off now, apply the profile to start it."),
    });
}
