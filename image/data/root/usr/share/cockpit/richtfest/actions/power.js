// SPDX-License-Identifier: GPL-3.0-or-later
// A guest's power, clone and removal.

import { h } from "../lib/dom.js";
import { _ } from "../lib/format.js";
import { checkNow } from "../lib/store.js";
import { adminButton, alert } from "../lib/widgets.js";
import { APPLY_STORED, newDiskWarning, reviewEdit, reviewStored } from "./apply.js";
import { checkbox, field, openDialog, textInput } from "./dialog.js";
import { confirmTask, runTask } from "./task.js";

/** @param {string} verb @param {string} name @param {string[]} options @returns {Command} */
const command = (verb, name, ...options) => ({ words: ["guest", verb, "--json", ...options, "--", name] });

/** @param {string} name @param {string[]} values @returns {Edit} */
const setting = (name, ...values) => ({ command: ["guest", "set"], target: name, values });

/** @param {Guest} guest */
export const start = ({ name, stopped }) => stopped
    ? reviewEdit(_("Start $0", name), setting(name, "state="))
    : runTask(_("Start $0", name), [command("start", name)]).then(checkNow);

/** @param {Guest} guest */
export const reboot = ({ name }) => confirmTask({
    title: _("Reboot $0", name),
    label: _("Reboot"),
    body: () => _("The guest is shut down and started again, with any changed hardware."),
    commands: () => [command("reboot", name)],
    after: checkNow,
});

/** @param {Guest} guest */
export function shutDown({ name }) {
    const title = _("Shut down $0", name), keep = field(false), force = field(false);
    const run = () => keep.value && !force.value ? reviewEdit(title, setting(name, "state=stopped"))
        : runTask(title, [command("shutdown", name, ...force.value ? ["--force"] : [])]);
    openDialog(close => ({
        title,
        body: [checkbox(_("Cut the power, which loses unsaved data"), force),
               h("div", {}, !force.value && checkbox(_("Keep it off, without alerts"), keep)),
               (force.value || !keep.value) && h("p", {}, _("It starts again when the profile is next applied."))],
        buttons: adminButton(force.value ? _("Power off") : _("Shut down"), () => {
            close();
            run();
        }, { kind: force.value ? "danger" : "primary" }),
    }));
}

/** @param {Guest} guest */
export const keepOff = ({ name }) => reviewEdit(_("Keep $0 off", name), setting(name, "state=stopped"));

/** @param {Guest} guest */
export const keepDrift = ({ name, drift = {} }) => reviewEdit(
    _("Keep the changes to $0", name),
    setting(name, ...Object.entries(drift).map(([key, { actual }]) => `${key}=${actual}`)));

/** @param {Guest} guest */
export const undoDrift = ({ name }) => reviewStored(_("Undo the changes to $0", name));

/** @param {Guest} guest */
export function clone({ name }) {
    const copy = field("");
    confirmTask({
        title: _("Clone $0", name),
        label: _("Clone"),
        ready: () => copy.value.trim(),
        body: () => [textInput(_("Name"), copy, _("The copy is added to the profile and started.")),
                     _("It has the same hostname, keys and passwords. Change them afterwards."), newDiskWarning()],
        commands: () => [{ words: ["guest", "clone", "--", name, copy.value.trim()] }, APPLY_STORED],
    });
}

/** @param {Guest} guest */
export const remove = ({ name }) => reviewEdit(_("Remove $0", name), { command: ["guest", "remove"], target: name });

/** @param {string} name of a guest that is no longer in the profile */
export function deleteDisks(name) {
    const typed = field("");
    confirmTask({
        title: _("Delete $0", name),
        label: _("Delete"),
        danger: true,
        ready: () => typed.value === name,
        body: () => [alert("warning", _("The disks and snapshots of $0 are deleted permanently.", name)),
                     textInput(_("Type $0 to confirm", name), typed)],
        commands: () => [{ words: ["guest", "delete", "--with-its-disk", "--", name] }],
    });
}
