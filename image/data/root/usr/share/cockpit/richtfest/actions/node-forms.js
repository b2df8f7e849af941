// SPDX-License-Identifier: GPL-3.0-or-later
// The forms for the backup schedule, admins and VPN devices.

import { _ } from "../lib/format.js";
import { reviewEdit } from "./apply.js";
import { changedWords, flowText, openForm, schemaField, written } from "./form.js";
import { backupFields } from "./guest-forms.js";

const SET = ["profile", "set"];

export const editBackups = () => openForm(_("Schedule and retention"), ({ profile }) => [{ fields: [
    schemaField(profile, "", profile.values)("backup.repository", _("Repository"), { required: true }),
    ...backupFields(profile),
] }], (fields, typed) => {
    const values = changedWords(fields, typed);
    return values.length > 0 && { command: SET, values };
});

/**
 * A form that adds an entry to a list of the profile.
 * @param {string} title @param {string} list
 * @param {(field: ReturnType<typeof schemaField>) => import("./form.js").Field[]} layout
 */
const addEntry = (title, list, layout) => openForm(
    title, ({ profile }) => [{ fields: layout(schemaField(profile, `${list}[].`, {})) }], (fields, typed) => {
        const given = fields.filter(({ key }) => typed[key]?.trim());
        const value = (/** @type {import("./form.js").Field} */ field) =>
            field.type === "lines" ? written(field, typed[field.key]) : flowText(typed[field.key].trim());
        return fields.every(field => !field.required || given.includes(field)) &&
            { command: SET, values: [`${list}+={${given.map(field => `${field.key}: ${value(field)}`).join(", ")}}`] };
    });

export const addPeer = () => addEntry(_("Add a VPN device"), "access.vpn.peers", field => [
    field("name", _("Name"), { required: true }), field("user", _("Domain user who owns it"))]);

export const addAdmin = () => addEntry(_("Add an admin"), "node.admins", field => [
    field("name", _("Name"), { required: true, help: "" }),
    field("ssh_keys", _("SSH public keys"), { required: true, type: "lines", help: _("One key per line") })]);

/** @param {string} list @param {string} name */
export const removeEntry = (list, name) =>
    reviewEdit(_("Remove $0", name), { command: SET, values: [`${list}[${name}]=`] });
