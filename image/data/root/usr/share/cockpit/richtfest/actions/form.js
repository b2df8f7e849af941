// SPDX-License-Identifier: GPL-3.0-or-later
// Forms that edit the profile. They store nothing: the changed fields become the words of an editing command.

import { on, query } from "../lib/commands.js";
import { h } from "../lib/dom.js";
import { _, errorText } from "../lib/format.js";
import { redraw } from "../lib/store.js";
import { adminButton, alert, loaded, subtle } from "../lib/widgets.js";
import { reviewEdit } from "./apply.js";
import { fileInput, openDialog } from "./dialog.js";

/**
 * `key` is relative to what the command edits. `type` is that of the schema or of a recipe's setting; or
 * `entries`, the inside of a YAML list.
 * @typedef {{key: string, label: string, type: string, value?: any, choices?: string[], placeholder?: string,
 *            help?: string, required?: boolean, files?: {value: File[]}, error?: string}} Field
 * @typedef {{title?: string, fields: Field[], folded?: boolean}} Section
 * @typedef {Record<string, string>} Typed what the admin has entered, by key
 * @typedef {{profile: StoredProfile, recipes: Recipe[]}} FormData
 */

const LISTS = ["texts", "names", "paths"];
const LONG_TEXTS = ["compose", "stack", "manifests", "lines"];
const STRUCTURES = ["accounts", "shares", "variables", "values", "files"];
const BOOLEANS = ["bool", "boolean", "switch"];

/** @param {any} value */
export const asList = value => value === undefined || value === null ? [] : [value].flat();

/** @param {any} values @param {string} key */
export const valueAt = (values, key) => key.split(".").reduce((value, part) => value?.[part], values);

/**
 * A value as YAML on one line.
 * @param {any} value @returns {string}
 */
const flow = value => Array.isArray(value) ? `[${value.map(flow).join(", ")}]`
    : typeof value === "object" && value
        ? `{${Object.entries(value).map(([key, inner]) => `${key}: ${flow(inner)}`).join(", ")}}`
        : flowText(String(value));

/** @param {Field} field */
function initialText({ type, value }) {
    if (value === undefined || value === null)
        return "";
    if (type === "entries")
        return asList(value).map(flow).join(", ");
    if (LISTS.includes(type) || type === "lines")
        return asList(value).join(type === "lines" ? "\n" : ", ");
    if (BOOLEANS.includes(type))
        return String(!/^(false|no|off)$/i.test(String(value)));
    return typeof value === "object" ? JSON.stringify(value, null, 2) : String(value);
}

/** @param {string} text */
const literal = text => /^[[{"']|\n/.test(text) ? JSON.stringify(text) : text;

/**
 * As an entry of a YAML list or mapping in brackets.
 * @param {string} text
 */
export const flowText = text => /^\w[\w./-]*$/.test(text) ? text : JSON.stringify(text);

/**
 * What follows the equals sign.
 * @param {Field} field @param {string} text
 */
export function written({ type }, text) {
    const entries = text.split(type === "lines" ? "\n" : ",").map(entry => entry.trim()).filter(Boolean);
    if (type === "entries")
        return entries.length ? `[${text.trim()}]` : "";
    if (LISTS.includes(type) || type === "lines")
        return entries.length ? `[${entries.map(flowText)}]` : "";
    return STRUCTURES.includes(type) ? text.trim() : literal(LONG_TEXTS.includes(type) ? text : text.trim());
}

/**
 * The words for the fields that the admin has changed.
 * @param {Field[]} fields @param {Typed} typed
 */
export const changedWords = (fields, typed) => fields
    .filter(field => field.key in typed && typed[field.key] !== initialText(field))
    .map(field => `${field.key}=${written(field, typed[field.key])}`);

/**
 * A field for a key of the profile's schema.
 * @param {StoredProfile} profile @param {string} prefix such as "guests[]." @param {any} values
 * @returns {(key: string, label: string, more?: Partial<Field>) => Field}
 */
export const schemaField = (profile, prefix, values) => (key, label, more) => {
    const { type, choices, default: usual, example } = profile.keys[prefix + key];
    return { key, label, type, choices, value: valueAt(values, key), placeholder: usual,
             help: !usual && !choices && example ? _("For example: $0", example.replace(/["[\]]/g, "")) : "", ...more };
};

/** @param {Field} field @param {Typed} typed @param {boolean} wrong */
function control(field, typed, wrong) {
    const { key, type, placeholder, required } = field, text = typed[key] ?? initialText(field);
    const boolean = BOOLEANS.includes(type);
    const choices = boolean ? ["true", "false"] : field.choices?.length && field.choices;
    const named = (/** @type {string} */ choice) => boolean ? choice === "true" ? _("Yes") : _("No") : choice;
    const oninput = (/** @type {{target: HTMLInputElement}} */ event) => {
        typed[key] = event.target.value;
        redraw();
    };
    const attributes = { name: key, "aria-invalid": wrong && "true", "aria-required": required && "true",
                         autofocus: wrong, [choices ? "onchange" : "oninput"]: oninput };
    if (choices)
        return h("select", attributes, [...new Set([...required && text ? [] : [""], ...choices, text])].map(choice =>
            h("option", { value: choice, selected: choice === text },
              choice ? named(choice) : placeholder ? _("Default ($0)", named(placeholder)) : "–")));
    return [...LONG_TEXTS, ...STRUCTURES].includes(type)
        ? h("textarea", { ...attributes, rows: Math.min(12, text.split("\n").length + 3), spellcheck: "false" }, text)
        : h("input", { ...attributes, type: "text", value: text, placeholder, spellcheck: "false" });
}

/**
 * Whether an error's key, such as "guests[2].lan.open[0]", ends with the field's.
 * @param {ProfileError} error @param {Field} field
 */
const concerns = ({ key }, field) => Boolean(key) &&
    [key, key?.replace(/\[\d+\]/g, "")].some(path => `.${path}.`.includes(`.${field.key}.`));

/** @param {Field} field @param {Typed} typed @param {ProfileError[]} errors */
const fieldView = (field, typed, errors) => field.files ? fileInput(field.key, field.label, field.files, field.help) :
    h(`label.rf-field.${[...LONG_TEXTS, ...STRUCTURES].includes(field.type) ? "rf-whole" : ""}`,
      { id: `field-${field.key}` }, h("strong", {}, field.label),
      h(`span.pf-v6-c-form-control.${errors.length ? "pf-m-error" : ""}`, {}, control(field, typed, errors.length > 0)),
      errors.map(error => h("div.rf-error", { role: "alert" }, error.message)), subtle(field.help));

/** @param {Section[]} sections @param {Typed} typed @param {ProfileError[]} errors @param {Set<unknown>} unfolded */
function formView(sections, typed, errors, unfolded) {
    const all = sections.flatMap(section => section.fields).sort((a, b) => b.key.length - a.key.length);
    const owner = (/** @type {ProfileError} */ error) => all.find(field => concerns(error, field));
    const others = errors.filter(error => !owner(error));
    return [
        h("div.rf-stack", {}, others.length > 0 && alert("danger", _("The profile cannot be applied"),
          others.map(({ key, message }) => h("div", {}, key && `${key}: `, message)))),
        sections.filter(({ fields }) => fields.length).map(({ title, fields, folded }) => {
            const errorsOf = (/** @type {Field} */ field) => field.error
                ? [{ line: null, key: null, message: field.error }] : errors.filter(error => owner(error) === field);
            const grid = h("div.rf-fields", {}, fields.map(field => fieldView(field, typed, errorsOf(field))));
            const open = !folded || unfolded.has(title) || fields.some(field => errorsOf(field).length);
            const onclick = (/** @type {Event} */ event) => {
                event.preventDefault();
                unfolded[open ? "delete" : "add"](title);
                redraw();
            };
            return folded ? h("details.rf-section", { open }, h("summary", { onclick }, title), grid) : grid;
        }),
    ];
}

/**
 * Shows a form, and then its plan. `edit` returns what to review, or nothing while the form is incomplete.
 * @param {string} title @param {(data: FormData, typed: Typed) => Section[]} layout
 * @param {(fields: Field[], typed: Typed, data: FormData) => (Edit & {then?: Command[]}) | false} edit
 * @param {string} [node] the member whose profile is edited; default: this node
 */
export async function openForm(title, layout, edit, node) {
    /** @type {Source<FormData>} */
    const source = { data: null, error: null, at: 0 };
    /** @type {Typed} */
    const typed = {}, unfolded = new Set();
    /** @type {ProfileError[]} */
    let errors = [], loading = false;

    const show = () => openDialog(close => {
        const { data } = source, sections = data ? layout(data, typed) : [];
        const wanted = data && edit(sections.flatMap(section => section.fields), typed, data);
        const next = () => {
            close();
            if (wanted)
                reviewEdit(title, { node, base: data.profile.sha256, ...wanted },
                           { then: wanted.then, checked: found => { errors = found; }, back: open });
        };
        return { title, wide: true, body: loaded(source, () => formView(sections, typed, errors, unfolded)),
                 buttons: adminButton(_("Show plan"), next, { kind: "primary", disabled: !wanted || loading }) };
    });
    await open();

    /** After a plan, the profile is read again, because it may have changed meanwhile. */
    async function open() {
        loading = true;
        show();
        try {
            const [profile, recipes] = await Promise.all([query(on(node, ["profile", "show", "--json"])),
                                                          query(on(node, ["recipe", "list", "--json"]))]);
            source.data = { profile, recipes };
        } catch (error) {
            source.error = errorText(error);
        }
        loading = false;
        redraw();
        await null; // the fields exist after the redraw
        const first = document.querySelector("dialog [aria-invalid]") ?? document.querySelector("dialog input");
        if (first instanceof HTMLElement && !document.activeElement?.closest(".rf-field"))
            first.focus();
    }
}
