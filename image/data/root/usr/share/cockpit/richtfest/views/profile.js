// SPDX-License-Identifier: GPL-3.0-or-later
// The profile editor.

import { reviewProfile } from "../actions/apply.js";
import { h } from "../lib/dom.js";
import { _ } from "../lib/format.js";
import { lookup } from "../lib/lookup.js";
import { redraw, store } from "../lib/store.js";
import { adminButton, alert, button, card, loaded, needsAdmin, subtle } from "../lib/widgets.js";

/**
 * The edited text and the stored one that it started from.
 * @type {{base: string, text: string} | null}
 */
let draft = null;
/** @type {ProfileError[]} */
let errors = [];

const editor = () => /** @type {HTMLTextAreaElement | null} */ (document.querySelector(".rf-editor textarea"));

function discard() {
    draft = null;
    errors = [];
    redraw();
}

/** @param {number} line */
function selectLine(line) {
    const field = /** @type {HTMLTextAreaElement} */ (editor()), lines = field.value.split("\n");
    const start = lines.slice(0, line - 1).reduce((sum, text) => sum + text.length + 1, 0);
    field.focus({ preventScroll: true });
    field.setSelectionRange(start, start + (lines[line - 1]?.length ?? 0));
    document.querySelector(".rf-gutter")?.children[line - 1]?.scrollIntoView({ block: "center" });
}

/** @param {ProfileError} error */
const errorItem = ({ line, key, message }) =>
    h("div", {}, line !== null && [h("a", { onclick: () => selectLine(line) }, _("Line $0", line)), ": "],
      key && [h("code", {}, key), ": "], message);

/** @param {string} stored */
function form(stored) {
    if (draft?.text === stored)
        draft = null;
    const { base, text } = draft ?? { base: stored, text: stored }, lines = text.split("\n"), field = editor();
    if (field && !draft && field.value !== text)
        field.value = text;
    const oninput = (/** @type {{target: HTMLTextAreaElement}} */ event) => {
        draft = { base, text: event.target.value };
        redraw();
    };
    const review = () => reviewProfile(base, text, found => {
        errors = found;
        redraw();
    });
    return card("profile", _("Profile"), h("div.rf-stack", {},
        h("div.rf-stack", {},
          errors.length > 0 && alert("danger", _("The profile cannot be applied"), errors.map(errorItem)),
          base !== stored && alert("warning", _("The stored profile has changed since you began editing"))),
        h("div.rf-editor", {},
          h("div.rf-gutter", { "aria-hidden": "true" }, lines.map((_text, index) =>
              h(`div.${errors.some(({ line }) => line === index + 1) ? "rf-wrong" : ""}`, {}, index + 1))),
          h("textarea", { oninput, rows: lines.length + 1, wrap: "off", spellcheck: "false",
                          "aria-label": _("Profile") }, text)),
        subtle(_("Nothing changes until you have seen the plan and applied it."))),
    [draft && button(_("Discard changes"), discard, { kind: "link", small: true }),
     adminButton(_("Show plan"), review, { kind: "primary", small: true })]);
}

export const view = () => store.admin
    ? loaded(lookup(["profile", "show", "--json"], 60), profile => form(profile.text))
    : card("profile", _("Profile"), needsAdmin());

addEventListener("beforeunload", event => draft && event.preventDefault());
