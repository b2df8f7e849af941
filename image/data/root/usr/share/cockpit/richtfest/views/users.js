// SPDX-License-Identifier: GPL-3.0-or-later
// The users and groups of each domain.

import { field, textInput } from "../actions/dialog.js";
import { addGroup, addUser, changeUser, deleteGroup, editUser, importUsers, renameUser, retireUser }
    from "../actions/users.js";
import { h } from "../lib/dom.js";
import { _ } from "../lib/format.js";
import { lookup } from "../lib/lookup.js";
import { store } from "../lib/store.js";
import { adminButton, alert, card, empty, loaded, needsAdmin, row, state, subtle, table, tag } from "../lib/widgets.js";

const SHOWN = 100;
const search = field("");

/** @param {User} user @returns {Verdict} */
function verdict({ retired, disabled, expired, locked, password_expired }) {
    if (disabled || expired)
        return { tone: "unknown", text: retired ? _("Retired") : disabled ? _("Disabled") : _("Account expired") };
    if (locked || password_expired)
        return { tone: "warning", text: locked ? _("Locked out") : _("Password expired") };
    return { tone: "success", text: _("Enabled") };
}

/** @param {string} directory @param {User} user @param {string[]} groups @returns {Child[]} */
function userRow(directory, user, groups) {
    /** @param {string} label @param {() => void} open */
    const small = (label, open) => adminButton(label, open, { small: true });
    /** @param {string} label @param {"disable" | "enable" | "reset" | "unlock"} verb */
    const action = (label, verb) => small(label, () => changeUser(directory, user.name, verb, label));
    const current = [small(_("Edit"), () => editUser(directory, user, groups)),
                     small(_("Rename"), () => renameUser(directory, user.name)),
                     user.locked && action(_("Unlock"), "unlock"), action(_("Reset password"), "reset"),
                     user.disabled ? action(_("Enable"), "enable") : action(_("Disable"), "disable")];
    return [user.name, [`${user.given} ${user.surname}`, h("div.rf-nowrap", {}, subtle(user.mail))],
            row(user.groups.map(tag)), state(verdict(user)),
            h("div.rf-actions", {}, !user.retired && current,
              small(_("Retire"), () => retireUser(directory, user)))];
}

/** @param {string} directory @param {Users} domain */
function userTable(directory, { users, groups: offered, pending }) {
    const found = users.filter(({ name, given, surname, mail, groups }) =>
        [name, given, surname, mail, ...groups].join(" ").toLowerCase().includes(search.value.trim().toLowerCase()));
    return [pending.length > 0 && alert("warning", _("The latest changes have not reached: $0", pending.join(", "))),
            table([_("User"), _("Name"), _("Groups"), _("State"), ""],
                  found.slice(0, SHOWN).map(user => userRow(directory, user, offered)), _("No users found.")),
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

/** @param {string} directory */
function groupCard(directory) {
    /** @type {Source<{groups: Group[]}>} */
    const source = lookup(["group", "list", "--json", "--directory", directory], 300);
    /** @param {Group} group @returns {Child[]} */
    const groupRow = ({ name, members, used_by, built_in }) => [
        name, members.slice(0, SHOWN).join(", ") + (members.length > SHOWN ? ", …" : ""), row(used_by.map(tag)),
        h("div.rf-actions", {}, !built_in && !members.length && !used_by.length &&
            adminButton(_("Delete"), () => deleteGroup(directory, name), { small: true }))];
    return card(`groups-${directory}`, _("Groups of $0", directory),
                loaded(source, ({ groups }) =>
                    table([_("Name"), _("Members"), _("Guests"), ""], groups.map(groupRow), "")),
                [adminButton(_("Add group"), () => addGroup(directory), { disabled: !source.data })]);
}

/** @param {Status} status */
export function view({ guests }) {
    const controllers = [...guests.guests, ...guests.elsewhere ?? []].filter(one => one.recipe === "active-directory");
    if (!controllers.length || !store.admin)
        return card("users", _("Users"),
                    controllers.length ? needsAdmin() : empty(_("The profile has no domain controller.")));
    return [textInput(_("Search"), search), controllers.map(({ name }) => [domainCard(name), groupCard(name)])];
}
