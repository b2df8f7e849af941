// SPDX-License-Identifier: GPL-3.0-or-later
// The users of each domain.

import { field, textInput } from "../actions/dialog.js";
import { addUser, changeUser, importUsers } from "../actions/users.js";
import { h } from "../lib/dom.js";
import { _ } from "../lib/format.js";
import { lookup } from "../lib/lookup.js";
import { store } from "../lib/store.js";
import { adminButton, alert, card, empty, loaded, needsAdmin, row, state, subtle, table, tag } from "../lib/widgets.js";

const SHOWN = 100;
const search = field("");

/** @param {User} user @returns {Verdict} */
function verdict({ disabled, locked }) {
    if (disabled)
        return { tone: "unknown", text: _("Disabled") };
    return locked ? { tone: "warning", text: _("Locked out") } : { tone: "success", text: _("Enabled") };
}

/** @param {string} directory @param {User} user @returns {Child[]} */
function userRow(directory, user) {
    /** @param {string} label @param {"disable" | "enable" | "reset" | "unlock"} verb */
    const action = (label, verb) => adminButton(label, () => changeUser(directory, user.name, verb, label),
                                                { small: true });
    return [user.name, [`${user.given} ${user.surname}`, h("div.rf-nowrap", {}, subtle(user.mail))],
            row(user.groups.map(tag)), state(verdict(user)),
            h("div.rf-actions", {}, user.locked && action(_("Unlock"), "unlock"), action(_("Reset password"), "reset"),
              user.disabled ? action(_("Enable"), "enable") : action(_("Disable"), "disable"))];
}

/** @param {string} directory @param {Users} domain */
function userTable(directory, { users, pending }) {
    const found = users.filter(({ name, given, surname, mail, groups }) =>
        [name, given, surname, mail, ...groups].join(" ").toLowerCase().includes(search.value.trim().toLowerCase()));
    return [pending.length > 0 && alert("warning", _("The latest changes have not reached: $0", pending.join(", "))),
            table([_("User"), _("Name"), _("Groups"), _("State"), ""],
                  found.slice(0, SHOWN).map(user => userRow(directory, user)), _("No users found.")),
            found.length > SHOWN && subtle(_("$0 of $1", SHOWN, found.length))];
}

/** @param {string} directory */
function domainCard(directory) {
    /** @type {Source<Users>} */
    const source = lookup(["user", "list", "--json", "--directory", directory], 300);
    const options = { disabled: !source.data };
    return card(`users-${directory}`, _("Users of $0", directory), loaded(source, data => userTable(directory, data)), [
        adminButton(_("Add user"), () => addUser(directory, source.data?.groups ?? []), options),
        adminButton(_("Import"), () => importUsers(directory), options)]);
}

/** @param {Status} status */
export function view({ guests }) {
    const controllers = [...guests.guests, ...guests.elsewhere ?? []].filter(one => one.recipe === "active-directory");
    if (!controllers.length || !store.admin)
        return card("users", _("Users"),
                    controllers.length ? needsAdmin() : empty(_("The profile has no domain controller.")));
    return [textInput(_("Search"), search), controllers.map(({ name }) => domainCard(name))];
}
