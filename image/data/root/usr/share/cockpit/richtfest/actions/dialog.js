// SPDX-License-Identifier: GPL-3.0-or-later
// Modal dialogs and their form fields.

import { h, patch } from "../lib/dom.js";
import { _, size } from "../lib/format.js";
import { listeners, redraw } from "../lib/store.js";
import { button, row, subtle } from "../lib/widgets.js";

/**
 * Shows `view`, which is redrawn with the page, and returns the function that closes it.
 * @param {(close: () => void) => DialogView} view @param {() => void} [closed]
 */
export function openDialog(view, closed) {
    const dialog = /** @type {HTMLDialogElement} */ (h("dialog.pf-v6-c-modal-box.rf-dialog"));
    const close = () => {
        if (!listeners.delete(render))
            return;
        dialog.close();
        dialog.remove();
        closed?.();
    };
    const render = () => {
        const { title, body, buttons, closeLabel, wide } = view(close);
        dialog.setAttribute("aria-label", title);
        dialog.classList.toggle("rf-wide", Boolean(wide));
        patch(dialog, [
            h("header.pf-v6-c-modal-box__header", {}, h("h2.pf-v6-c-modal-box__title", {}, title)),
            h("div.pf-v6-c-modal-box__body.rf-stack", {}, body),
            h("footer.pf-v6-c-modal-box__footer.rf-row", {}, h("span.rf-row", {}, buttons),
              button(closeLabel ?? _("Cancel"), close, { kind: "link" })),
        ]);
    };
    dialog.addEventListener("close", close);
    listeners.add(render);
    render();
    document.body.append(dialog);
    dialog.showModal();
    if (document.activeElement?.matches(".pf-m-danger")) // Enter must not confirm by accident
        /** @type {HTMLElement} */ (dialog.querySelector("footer > button")).focus();
    return close;
}

/**
 * @template T
 * @param {T} value @returns {{value: T}}
 */
export const field = value => ({ value });

/** @param {{value: any}} target @param {"value" | "checked"} property */
const bind = (target, property) => (/** @type {{target: HTMLInputElement}} */ event) => {
    target.value = event.target[property];
    redraw();
};

/** @param {string} label @param {{value: string}} target @param {string} [help] */
export const textInput = (label, target, help) =>
    h("label.rf-field", {}, h("strong", {}, label),
      h("span.pf-v6-c-form-control", {},
        h("input", { type: "text", value: target.value, oninput: bind(target, "value") })), subtle(help));

/** @param {string} label @param {{value: string}} target @param {[string, string][]} choices value and text */
export const radios = (label, target, choices) =>
    h("fieldset.rf-field", {}, h("legend", {}, h("strong", {}, label)), choices.map(([value, text]) =>
        h("label.rf-check", {}, h("input", { type: "radio", name: label, value, checked: value === target.value,
                                             onchange: bind(target, "value") }), text)));

/** @param {string} label @param {{value: boolean}} target */
export const checkbox = (label, target) =>
    h("label.rf-check", {}, h("input", { type: "checkbox", checked: target.value, onchange: bind(target, "checked") }),
      label);

/**
 * The browser's own control would forget its files when a form is shown again.
 * @param {string} name @param {string} label @param {{value: File[]}} target @param {string} [help]
 */
export function fileInput(name, label, target, help) {
    const onchange = (/** @type {{target: HTMLInputElement}} */ event) => {
        target.value = [...event.target.files ?? []];
        event.target.value = "";
        redraw();
    };
    const choose = () => /** @type {HTMLElement} */ (document.querySelector(`dialog input[name=${name}]`)).click();
    const clear = () => onchange({ target: document.createElement("input") });
    const moveUp = (/** @type {number} */ index) => {
        target.value.splice(index - 1, 0, ...target.value.splice(index, 1));
        redraw();
    };
    return h("div.rf-field", { role: "group", "aria-label": label }, h("strong", {}, label),
             h("input", { type: "file", name, multiple: true, hidden: true, onchange }),
             row(button(_("Choose file"), choose, { small: true }),
                 target.value.length > 0 && button(_("Clear"), clear, { small: true, kind: "link" })),
             h("div.rf-message", {}, target.value.map((file, index) => h("div", {}, `${file.name} (${size(file.size)})`,
               index > 0 && button(_("Move up"), () => moveUp(index), { small: true, kind: "link" })))),
             subtle(help));
}

/** @param {string} name @param {string} type @param {string} text */
export function download(name, type, text) {
    const url = URL.createObjectURL(new Blob([text], { type }));
    /** @type {HTMLElement} */ (h("a", { href: url, download: name })).click();
    setTimeout(() => URL.revokeObjectURL(url), 60000);
}
