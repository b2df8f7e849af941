// SPDX-License-Identifier: GPL-3.0-or-later
// A guest's power, clone and removal.

import { h } from "../lib/dom.js";
import { _ } from "../lib/format.js";
import { checkNow, store } from "../lib/store.js";
import { alert, button } from "../lib/widgets.js";
import { reviewClone, reviewEdit, reviewStored } from "./apply.js";
import { checkbox, field, openDialog, textInput } from "./dialog.js";
import { confirmTask, runTask } from "./task.js";

/** @param {string} verb @param {string} name @param {string[]} options @returns {Command} */
const command = (verb, name, ...options) => ({ words: ["guest", verb, "--json", ...options, "--", name] });

/** @param {PlacedGuest} guest @param {string[]} values @returns {Edit} */
const setting = ({ name, node }, ...values) => ({ command: ["guest", "set"], target: name, values, node });

/** @param {PlacedGuest} guest */
export function start(guest) {
    const { name, node, stopped } = guest, title = _("Start $0", name);
    return stopped && store.admin ? reviewEdit(title, setting(guest, "state="))
        : runTask(title, [command("start", name)], { node }).then(() => checkNow(node));
}

/** @param {PlacedGuest} guest */
export const reboot = ({ name, node }) => confirmTask({
    title: _("Reboot $0", name),
    label: _("Reboot"),
    node,
    body: () => _("The guest is shut down and started again, with any changed hardware."),
    commands: () => [command("reboot", name)],
    after: () => checkNow(node),
});

/** @param {PlacedGuest} guest */
export function shutDown(guest) {
    const { name, node } = guest, title = _("Shut down $0", name), keep = field(false), force = field(false);
    const run = () => keep.value && !force.value ? reviewEdit(title, setting(guest, "state=stopped"))
        : runTask(title, [command("shutdown", name, ...force.value ? ["--force"] : [])], { node });
    openDialog(close => ({
        title,
        body: [checkbox(_("Cut the power, which loses unsaved data"), force),
               h("div", {}, store.admin && !force.value && checkbox(_("Keep it off, without alerts"), keep)),
               (force.value || !keep.value) && h("p", {}, _("It starts again when the profile is next applied."))],
        buttons: button(force.value ? _("Power off") : _("Shut down"), () => {
            close();
            run();
        }, { kind: force.value ? "danger" : "primary" }),
    }));
}

/** @param {PlacedGuest} guest */
export const keepOff = guest => reviewEdit(_("Keep $0 off", guest.name), setting(guest, "state=stopped"));

/** @param {PlacedGuest} guest */
export const keepDrift = guest => reviewEdit(
    _("Keep the changes to $0", guest.name),
    setting(guest, ...Object.entries(guest.drift ?? {}).map(([key, { actual }]) => `${key}=${actual}`)));

/** @param {PlacedGuest} guest */
export const undoDrift = ({ name, node }) => reviewStored(_("Undo the changes to $0", name), node);

/** @param {PlacedGuest} guest */
export function clone({ name, node }) {
    const copy = field("");
    const ask = () => openDialog(close => ({
        title: _("Clone $0", name),
        body: textInput(_("Name"), copy, _("The copy is added to the profile and started.")),
        buttons: button(_("Show plan"), () => {
            close();
            reviewClone(name, copy.value.trim(), { node, back: ask });
        }, { kind: "primary", disabled: !copy.value.trim() }),
    }));
    ask();
}

/** @param {PlacedGuest} guest */
export const remove = ({ name, node }) =>
    reviewEdit(_("Remove $0", name), { command: ["guest", "remove"], target: name, node });

/** @param {string} name of a guest that is no longer in the profile @param {string} [node] */
export const powerOffRemoved = (name, node) => confirmTask({
    title: _("Shut down $0", name),
    label: _("Power off"),
    node,
    danger: true,
    body: () => _("Cut the power, which loses unsaved data"),
    commands: () => [command("shutdown", name, "--force")],
});

/** @param {string} name of a guest that is no longer in the profile @param {string} [node] */
export function deleteDisks(name, node) {
    const typed = field("");
    confirmTask({
        title: _("Delete $0", name),
        label: _("Delete"),
        node,
        danger: true,
        ready: () => typed.value === name,
        body: () => [alert("warning", _("The disks and snapshots of $0 are deleted permanently.", name)),
                     textInput(_("Type $0 to confirm", name), typed)],
        commands: () => [{ words: ["guest", "delete", "--with-its-disk", "--", name] }],
    });
}
