// SPDX-License-Identifier: GPL-3.0-or-later
// Browses a backup and downloads its files, through `richtfest backup browse`.

import { launch, lineReader, on } from "../lib/commands.js";
import { h } from "../lib/dom.js";
import { _, dateTime, size } from "../lib/format.js";
import { redraw } from "../lib/store.js";
import { alert, busy, button, row, subtle, table } from "../lib/widgets.js";
import { field, openDialog, textInput } from "./dialog.js";

const ROWS_MAX = 1000;

/**
 * A search's matches also have `path` and `disk`.
 * @typedef {{name: string, type: string, size: number, time: number, path?: string, disk?: number}} Entry
 */

/**
 * Cockpit streams the command's output as an HTTP response, so the browser's memory does not limit the size.
 * @param {string} id @param {string} name @param {string} [node]
 */
function save(id, name, node) {
    const encoded = encodeURIComponent(name).replace(/['()*]/g, sign => `%${sign.charCodeAt(0).toString(16)}`);
    const options = { payload: "stream", binary: "raw", err: "message", ...launch(on(node, ["download", id])),
                      external: { "content-type": "application/octet-stream",
                                  "content-disposition": `attachment; filename*=UTF-8''${encoded}` } };
    const address = new URL(cockpit.transport.uri(`channel/${cockpit.transport.csrf_token}`));
    const href = `${address.pathname}?${btoa(JSON.stringify(options))}`;
    /** @type {HTMLElement} */ (h("a", { href, download: name })).click();
}

/** One helper VM on the node, which answers one request at a time. */
class Reader {
    disks = 0;
    working = _("Starting a helper VM that reads the backup…");
    error = "";
    ended = false;

    /** @param {PlacedGuest} guest @param {Backup} backup @param {() => void} started */
    constructor({ name, node }, backup, started) {
        /** @type {(answer: any) => void} */
        this.take = ({ disks }) => {
            this.disks = disks;
            started();
        };
        this.channel = cockpit.channel({ payload: "stream", err: "message",
                                         ...launch(on(node, ["backup", "browse", "--", name, backup.id]),
                                                   { detached: true }) });
        const reader = lineReader(line => {
            const answer = JSON.parse(line);
            Object.assign(this, { working: "", error: answer.error ?? "" });
            if (!answer.error)
                this.take(answer);
            redraw();
        });
        this.channel.addEventListener("message", (_event, text) => reader(text));
        this.channel.addEventListener("close", (_event, { message, problem, "exit-status": status }) => {
            const error = (status && message) || problem || _("The helper VM has stopped. Open the backup again.");
            Object.assign(this, { working: "", ended: true, error });
            redraw();
        });
    }

    get ready() { return !this.working && !this.ended; }

    /** @param {string} text @param {object} request @param {(answer: any) => void} take */
    ask(text, request, take) {
        Object.assign(this, { working: text, error: "", take });
        this.channel.send(`${JSON.stringify(request)}\n`);
        redraw();
    }
}

/** @param {PlacedGuest} guest @param {Backup} backup */
export function browse(guest, backup) {
    const pattern = field("");
    let place = { path: "/", disk: 1 }, entries = /** @type {Entry[]} */ ([]), count = 0;
    const list = (path = "/", disk = 1) => reader.ask(_("Loading…"), { path, disk }, answer => {
        place = { path, disk };
        entries = answer.entries;
        count = entries.length;
    });
    const reader = new Reader(guest, backup, list);
    const search = () => reader.ask(_("Searching…"), { name: pattern.value.trim() }, answer => {
        ({ matches: entries, count } = answer);
        place = { path: "/", disk: 0 };
    });
    const link = (/** @type {string} */ label, /** @type {() => unknown} */ action) =>
        button(label, action, { kind: "link", small: true, disabled: !reader.ready });

    /** @param {Entry} entry @returns {Child[]} */
    function entryRow(entry) {
        const { name, type, disk = place.disk, path = `${place.path.replace(/\/$/, "")}/${name}` } = entry;
        const download = () => reader.ask(_("Reading $0…", name), { path, disk, download: true }, answer =>
            save(answer.download, answer.type === "directory" ? `${name}.tar` : name, guest.node));
        const label = entry.path ?? name;
        return [h("div.rf-message", {}, ["directory", "link"].includes(type)
            ? link(type === "directory" ? `${label}/` : label, () => list(path, disk)) : label),
                h("span.rf-nowrap", {}, type === "file" && size(entry.size)), dateTime(entry.time),
                h("div.rf-actions", {}, type !== "other" && link(_("Download"), download))];
    }

    const diskButton = (/** @type {number} */ disk) => button(_("Disk $0", disk), () => list("/", disk), {
        kind: disk === place.disk ? "secondary" : "link", small: true, disabled: !reader.ready });
    const breadcrumbs = () => [
        Array.from({ length: reader.disks }, (_none, index) => diskButton(index + 1)),
        h("nav.rf-row.rf-path", { "aria-label": _("Path") }, place.path.split("/").filter(Boolean).map(
            (part, index, all) => ["/", link(part, () => list(`/${all.slice(0, index + 1).join("/")}`, place.disk))])),
    ];

    openDialog(() => ({
        title: _("Files of $0 on $1", guest.name, dateTime(backup.time)),
        wide: true,
        closeLabel: _("Close"),
        body: [
            h("div.rf-search", {}, textInput(_("File name"), pattern),
              button(_("Search"), search, { disabled: !reader.ready || !pattern.value.trim() })),
            row(reader.working ? busy(reader.working) : reader.disks > 0 && breadcrumbs()),
            h("div", {}, reader.error && alert("danger", _("Failed"), reader.error)),
            reader.disks > 0 && h("div.rf-files", { id: "files" }, table(
                [_("Name"), _("Size"), _("Modified"), ""], entries.slice(0, ROWS_MAX).map(entryRow), _("No files."))),
            count > Math.min(ROWS_MAX, entries.length) && subtle(_("There are more files. Search for a name.")),
        ],
    }), () => reader.channel.close("terminated"));
}
