// SPDX-License-Identifier: GPL-3.0-or-later
// Adding, importing and changing users and groups. A password is kept only while its dialog is open.

import { request } from "../lib/commands.js";
import { h } from "../lib/dom.js";
import { _, errorText } from "../lib/format.js";
import { redraw, store } from "../lib/store.js";
import { adminButton, alert, busy, button, facts, table } from "../lib/widgets.js";
import { checkbox, download, field, openDialog, textInput } from "./dialog.js";

/**
 * Runs `richtfest user` or `richtfest group` for a dialog. `run` returns the result, or null after an error, which
 * `view` shows.
 * @param {string} directory
 */
function userCommand(directory) {
    const command = {
        working: false,
        failure: "",
        view: () => command.working
            ? busy(_("Working"))
            : command.failure && alert("danger", _("The command failed"), command.failure),
        /** @param {string} verb @param {string[]} words @param {Uint8Array} [input] */
        async run(verb, words, input) {
            Object.assign(command, { working: true, failure: "" });
            redraw();
            const result = await request([...verb.includes(" ") ? verb.split(" ") : ["user", verb], "--json",
                                          "--directory", directory, ...words], input)
                .catch(error => { command.failure = errorText(error); });
            command.working = false;
            if (!words.includes("--dry-run"))
                store.generation++;
            redraw();
            return result ?? null;
        },
    };
    return command;
}

/** @param {string | undefined} portal */
const portalNote = portal => portal && h("p", {}, _("Users must first change their password at $0", portal));

/** @param {string} title @param {UserResult} result */
function showResult(title, { name, password, portal, pending, handovers = {}, manual = [], note, drives }) {
    const missed = Object.entries(pending).map(([place, reason]) =>
        alert("warning", place in handovers ? _("The handover is not finished: $0", place)
                                            : _("The latest changes have not reached: $0", place), reason));
    const login = password && [facts([[_("User"), name], [_("Password"), h("code", { id: "password" }, password)]]),
                               h("p", {}, _("The password is shown only now.")), portalNote(portal)];
    const steps = manual.length > 0 && [h("strong", {}, _("Left to do")),
                                        h("ul", {}, manual.map(step => h("li", {}, step)))];
    if (login || missed.length || steps || note || drives)
        openDialog(() => ({ title, body: [login, note && alert("warning", note), missed, steps,
                                          drives && h("p", {}, drives)],
                            closeLabel: _("Close") }));
}

/**
 * The result has a dialog of its own, so that a password is not lost if this one is closed early.
 * @param {string} directory @param {string} verb
 * @param {{title: string, label: string, danger?: boolean, body: () => Child, words: () => string[],
 *         ready?: () => boolean}} form
 */
function confirm(directory, verb, { title, label, danger, body, words, ready = () => true }) {
    const command = userCommand(directory);
    const submit = async () => {
        const result = await command.run(verb, words());
        if (result) {
            close();
            showResult(title, result);
        }
    };
    const close = openDialog(() => ({
        title,
        body: [body(), command.view()],
        buttons: adminButton(label, submit, { kind: danger ? "danger" : "primary",
                                              disabled: command.working || !words().at(-1) || !ready() }),
    }));
}

/**
 * @param {string} directory @param {string} name
 * @param {"disable" | "enable" | "reset" | "unlock"} verb @param {string} label
 */
export function changeUser(directory, name, verb, label) {
    const text = {
        disable: _("The user's sessions, public links and VPN devices stop working. No data is deleted."),
        enable: _("The user can log in again with the previous password."),
        reset: _("The user gets a new password. All sessions end, and unsaved work is lost."),
        unlock: _("The user can log in again with the previous password."),
    }[verb];
    confirm(directory, verb, { title: `${label}: ${name}`, label, danger: verb === "disable" || verb === "reset",
                               body: () => h("p", {}, text), words: () => ["--", name] });
}

/** @param {string[]} groups @param {{value: boolean}[]} chosen */
const groupChoice = (groups, chosen) => h("fieldset.rf-field", {}, h("legend", {}, h("strong", {}, _("Groups"))),
                                          groups.map((group, index) => checkbox(group, chosen[index])));

/** @param {string} directory @param {string[]} groups */
export function addUser(directory, groups) {
    const name = field(""), given = field(""), surname = field(""), mail = field("");
    const chosen = groups.map(() => field(false)), service = field(false);
    const details = () => ({ given: given.value, surname: surname.value, mail: mail.value,
                             groups: groups.filter((_group, index) => chosen[index].value).join(",") });
    confirm(directory, "add", {
        title: _("Add user"),
        label: _("Add"),
        body: () => [textInput(_("User"), name), textInput(_("Given name"), given), textInput(_("Surname"), surname),
                     textInput(_("Email"), mail), groupChoice(groups, chosen),
                     checkbox(_("For a device, such as a scanner: the password never expires"), service)],
        words: () => [...Object.entries(details()).flatMap(([key, value]) => value.trim() ? [`--${key}`, value] : []),
                      ...service.value ? ["--service"] : [], "--", name.value.trim()],
    });
}

/**
 * Sends only what was edited, so that it undoes no other admin's change.
 * @param {string} directory @param {User} user @param {string[]} offered
 */
export function editUser(directory, user, offered) {
    const groups = [...new Set([...offered, ...user.groups])];
    const chosen = groups.map(group => field(user.groups.includes(group)));
    const inputs = /** @type {const} */ (["given", "surname", "mail", "ou", "expires"])
        .map(key => ({ key, before: user[key] ?? "", input: field(user[key] ?? "") }));
    const labels = { given: _("Given name"), surname: _("Surname"), mail: _("Email"), ou: _("OU"),
                     expires: _("Last day (YYYY-MM-DD)") };
    const options = () => {
        const edited = inputs.filter(({ before, input }) => input.value.trim() !== before);
        const switched = (/** @type {boolean} */ now) =>
            groups.filter((group, index) => chosen[index].value === now && user.groups.includes(group) !== now);
        return [...edited.map(({ key, input }) => [key, input.value.trim()]),
                ["clear", edited.filter(({ input }) => !input.value.trim()).map(({ key }) => key).join(",")],
                ["add-groups", switched(true).join(",")], ["remove-groups", switched(false).join(",")]]
            .flatMap(([key, value]) => value ? [`--${key}`, value] : []);
    };
    confirm(directory, "set", {
        title: `${_("Edit")}: ${user.name}`,
        label: _("Save"),
        body: () => [inputs.map(({ key, input }) => textInput(labels[key], input)), groupChoice(groups, chosen)],
        words: () => [...options(), "--", user.name],
        ready: () => options().length > 0,
    });
}

/** @param {string} directory @param {string} name */
export function renameUser(directory, name) {
    const next = field("");
    confirm(directory, "rename", {
        title: `${_("Rename")}: ${name}`,
        label: _("Rename"),
        body: () => [h("p", {}, _("Password and files stay. All sessions end, and unsaved work is lost.")),
                     textInput(_("New login name"), next)],
        words: () => ["--", name, next.value.trim()],
    });
}

/** @param {string} directory @param {User} user */
export function retireUser(directory, { name, retired }) {
    const heir = field(""), cancel = field(false);
    const choice = () => cancel.value ? ["--cancel-handover"] : heir.value.trim() ? ["--to", heir.value.trim()] : [];
    confirm(directory, "retire", {
        title: `${_("Retire")}: ${name}`,
        label: _("Retire"),
        danger: true,
        body: () => [h("p", {}, _("The user loses all access and VPN keys for good, and the name becomes free.")),
                     !cancel.value &&
                         textInput(_("Colleague who gets the files"), heir, _("Optional; also possible later")),
                     retired && checkbox(_("Cancel the unfinished handover"), cancel)],
        words: () => [...choice(), "--", name],
    });
}

/** @param {string} directory */
export function addGroup(directory) {
    const name = field("");
    confirm(directory, "group add", { title: _("Add group"), label: _("Add"), body: () => textInput(_("Name"), name),
                                      words: () => ["--", name.value.trim()] });
}

/** @param {string} directory @param {string} name */
export function deleteGroup(directory, name) {
    confirm(directory, "group remove", {
        title: `${_("Delete")}: ${name}`,
        label: _("Delete"),
        danger: true,
        body: () => h("p", {}, _("Permissions that name this group do not apply to a new one with its name.")),
        words: () => ["--", name],
    });
}

/** @param {ImportResult} result */
function importSummary({ created, existing, groups, problems, skipped, encoding, columns, ignored, notes }) {
    const rows = [...problems, ...skipped].map(({ line, message }) => [String(line), message]);
    return [facts([[_("New users"), String(created.length)], [_("New groups"), groups.join(", ")],
                   [_("Existing users"), String(existing.length)], [_("Encoding"), encoding],
                   [_("Columns used"), columns.map(({ column, value }) => h("div", {}, `${column} → ${value}`))],
                   [_("Columns left out"), ignored.join(", ")]]),
            rows.length > 0 && table([_("Line"), _("Not imported")], rows, ""),
            notes.length > 0 &&
                table([_("Line"), _("Note")], notes.map(({ line, message }) => [String(line ?? ""), message]), "")];
}

/** @param {ImportResult} result */
function showImport(result) {
    const list = result.created.map(({ name, password }) => `${name},${password}\r\n`).join("");
    const save = () => download("passwords.csv", "text/csv", `sep=,\r\nUser,Password\r\n${list}`);
    openDialog(() => ({
        title: _("Import"),
        body: [importSummary(result), list && h("p", {}, _("The passwords can be downloaded only now.")),
               list && portalNote(result.portal)],
        buttons: list && button(_("Download passwords"), save, { kind: "primary" }),
        closeLabel: _("Close"),
    }));
}

/** @param {string} directory */
export function importUsers(directory) {
    const command = userCommand(directory), skip = field(false), columns = field(""), encoding = field("");
    let bytes = new Uint8Array(), preview = /** @type {ImportResult | null} */ (null), previewed = "";
    const words = () => [...Object.entries({ columns, encoding })
        .flatMap(([key, { value }]) => value.trim() ? [`--${key}`, value.trim()] : []), "--", "-"];
    // Only what the preview showed may be imported.
    const edited = () => previewed !== JSON.stringify(words());
    const check = async () => {
        preview = null;
        previewed = JSON.stringify(words());
        preview = await command.run("import", ["--dry-run", ...words()], bytes);
        redraw();
    };
    const choose = async (/** @type {{target: HTMLInputElement}} */ { target }) => {
        preview = null;
        bytes = new Uint8Array(await (target.files?.[0] ?? new Blob()).arrayBuffer());
        await check();
    };
    const submit = async () => {
        const result = await command.run("import", [...skip.value ? ["--skip-invalid"] : [], ...words()], bytes);
        if (result) {
            close();
            showImport(result);
        }
    };
    const ready = () => preview?.created.length && (skip.value || !preview.problems.length) && !command.working &&
        !edited();
    const close = openDialog(() => ({
        title: _("Import"),
        body: [h("label.rf-field", {}, h("strong", {}, _("CSV or LDIF file")),
                 h("input", { type: "file", onchange: choose, disabled: command.working })),
               textInput(_("Columns"), columns, _("Optional, for example $0", "name=Login,ignore=Status")),
               textInput(_("Encoding"), encoding, _("Optional, for example $0", "windows-1252")),
               preview && importSummary(preview),
               Boolean(preview?.problems.length) && checkbox(_("Import the valid rows only"), skip), command.view()],
        buttons: [adminButton(_("Import"), submit, { kind: "primary", disabled: !ready() }),
                  adminButton(_("Check again"), check, { disabled: !bytes.length || command.working })],
    }));
}
