// SPDX-License-Identifier: GPL-3.0-or-later
// Gives a guest its system from an ISO or a VM, which is uploaded or already on the node.

import { _ } from "../lib/format.js";
import { FOLLOW_UP } from "./apply.js";
import { field, fileInput, textInput } from "./dialog.js";
import { confirmTask, runTask } from "./task.js";

export const UPLOAD_HELP = _("An uncompressed ISO, an OVA, an OVF with its disks, or a vzdump backup.") + " " +
    _("Of several disk images, the first is the boot disk.");

/**
 * The files that name the VM's parts: an OVF, or else the disks in the chosen order, without the extents of a VMDK.
 * @param {File[]} files
 */
function mainFiles(files) {
    const names = files.map(({ name }) => name), ovf = names.filter(name => /\.ovf$/i.test(name));
    const disks = names.filter(name => !/-(flat|delta|[sf]\d{3})\.vmdk$/i.test(name));
    return ovf.length ? ovf : disks.length ? disks : names;
}

/**
 * Uploaded `files` take precedence over `path`. Without either, there is no command.
 * @param {string} name @param {{files: File[], path: string, drivers?: File[]}} source @returns {Command[]}
 */
export function mediaCommands(name, { files, path, drivers = [] }) {
    const given = files.length ? mainFiles(files) : [path];
    const sources = given.map(upload => files.length ? { upload } : upload);
    if (!/\.iso$/i.test(given[0]))
        return given[0] ? [{ words: ["guest", "import", "--json", "--", name, ...sources], files }] : [];
    const options = drivers.length ? ["--drivers", { upload: drivers[0].name }] : [];
    return [{ words: ["guest", "cdrom", ...options, "--", name, ...sources],
              files: [...files, ...drivers.slice(0, 1)] }];
}

/**
 * A guest that has no system yet also takes a VM, and is started.
 * @param {PlacedGuest} guest
 */
export function insert(guest) {
    const { name, node } = guest, blank = guest.state === "not defined";
    const files = field(/** @type {File[]} */ ([])), path = field("");
    const commands = () => mediaCommands(name, { files: files.value, path: path.value.trim() });
    confirmTask({
        title: blank ? _("Install $0", name) : _("Insert an ISO into $0", name),
        label: blank ? _("Install") : _("Insert"),
        node,
        ready: () => commands().some(({ words }) => blank || words[1] === "cdrom"),
        body: () => [fileInput("upload", _("Upload"), files, blank ? UPLOAD_HELP : _("A file that ends in .iso")),
                     textInput(_("Or a path on the node"), path)],
        commands: () => [...commands(), ...blank ? [FOLLOW_UP] : []],
    });
}

/** @param {PlacedGuest} guest */
export const eject = ({ name, node }) =>
    runTask(_("Eject the ISO of $0", name), [{ words: ["guest", "cdrom", "--eject", "--", name] }], { node });
