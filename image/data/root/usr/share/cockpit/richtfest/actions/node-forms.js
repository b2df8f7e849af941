// SPDX-License-Identifier: GPL-3.0-or-later
// The forms for the backup schedule, admins, staff and VPN devices.

import { _ } from "../lib/format.js";
import { reviewEdit } from "./apply.js";
import { asList, changedWords, flowText, openForm, schemaField, written } from "./form.js";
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
            ["lines", "texts"].includes(field.type) ? written(field, typed[field.key])
                : flowText(typed[field.key].trim());
        return fields.every(field => !field.required || given.includes(field)) &&
            { command: SET, values: [`${list}+={${given.map(field => `${field.key}: ${value(field)}`).join(", ")}}`] };
    });

export const addPeer = () => addEntry(_("Add a VPN device"), "access.vpn.peers", field => [
    field("name", _("Name"), { required: true }), field("user", _("Domain user who owns it"))]);

export const addAdmin = () => addEntry(_("Add an admin"), "node.admins", field => [
    field("name", _("Name"), { required: true, help: "" }),
    field("ssh_keys", _("SSH public keys"), { required: true, type: "lines", help: _("One key per line") })]);

/** @param {ReturnType<typeof schemaField>} field */
const rightsFields = field => [
    field("role", _("Role"), { required: true, help: _("A viewer only looks. An operator also controls guests.") }),
    field("guests", _("An operator's guests"), { help: _("Names, separated by commas") })];

export const addStaff = () => addEntry(_("Add a staff account"), "access.staff", field => [
    field("name", _("Name"), { required: true, help: "" }), ...rightsFields(field)]);

/** @param {string} name */
export const editStaff = name => openForm(_("Edit $0", name), ({ profile }) => [{ fields: rightsFields(schemaField(
    profile, "access.staff[].", asList(profile.values?.access?.staff).find(entry => entry.name === name))) }],
(fields, typed) => {
    const values = changedWords(fields, typed).map(word => `access.staff[${name}].${word}`);
    return values.length > 0 && { command: SET, values };
});

/** @param {string} list @param {string} name */
export const removeEntry = (list, name) =>
    reviewEdit(_("Remove $0", name), { command: SET, values: [`${list}[${name}]=`] });
