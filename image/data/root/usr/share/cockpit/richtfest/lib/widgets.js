// SPDX-License-Identifier: GPL-3.0-or-later
// PatternFly components.

import { account } from "./commands.js";
import { h } from "./dom.js";
import { _, ago, dateTime } from "./format.js";
import { current, mayOperate, now, store } from "./store.js";

const DISC = "M8 0a8 8 0 1 0 0 16A8 8 0 0 0 8 0z";
const ICONS = {
    success: `${DISC}M3.6 8.3l1.3-1.3 2 2 4.2-4.2 1.3 1.3-5.5 5.5z`,
    warning: "M8 .5l8 14.5H0zM7 5.5h2v5H7zM7 11.5h2v2H7z",
    danger: `${DISC}M7 3.5h2v6H7zM7 10.7h2v2H7z`,
    info: `${DISC}M7 3.3h2v2H7zM7 6.5h2v6H7z`,
    unknown: `${DISC}M4 7h8v2H4z`,
};

/** @param {Tone} tone */
export const icon = tone => h(`svg.rf-icon.rf-${tone}`, { viewBox: "0 0 16 16", "aria-hidden": "true" },
                              h("path", { d: ICONS[tone], "fill-rule": "evenodd" }));

/**
 * A state with its icon. Good news is withheld while the page has no current status.
 * @param {Verdict} verdict
 */
export function state({ tone, text }) {
    const outdated = tone === "success" && !current(store.status);
    return h("span.rf-state", {}, icon(outdated ? "unknown" : tone), outdated ? _("Unknown") : text);
}

export const spinner = () => h("span.rf-spinner", { role: "progressbar", "aria-label": _("Working") });

/** @param {string} text */
export const busy = text => h("p.rf-state.rf-subtle", {}, spinner(), text);

/** @param {Child[]} children */
export const subtle = (...children) => h("div.rf-subtle", {}, children);

/** @param {Child[]} children */
export const row = (...children) => h("div.rf-row", {}, children);

/** @param {string} text */
export const tag = text => h("span.pf-v6-c-label.pf-m-compact", {},
                             h("span.pf-v6-c-label__content", {}, h("span.pf-v6-c-label__text", {}, text)));

/** @param {number} time seconds since 1970 */
export const age = time => h("span", { title: dateTime(time) }, ago(now() - time));

/** @param {string} url @param {string} text */
export const externalLink = (url, text) => url.startsWith("https://")
    ? h("a.rf-external", { href: url, target: "_blank", rel: "noopener noreferrer" }, text)
    : text;

/** @typedef {{kind?: string, small?: boolean, disabled?: boolean, title?: string}} ButtonOptions */

/** @param {string} label @param {() => unknown} onclick @param {ButtonOptions} options */
export const button = (label, onclick, { kind = "secondary", small, disabled, title } = {}) =>
    h(`button.pf-v6-c-button.pf-m-${kind}.${small ? "pf-m-small" : ""}`, { type: "button", onclick, disabled, title },
      h("span.pf-v6-c-button__text", {}, label));

/**
 * A button that needs administrative access. Staff accounts do not see it.
 * @param {string} label @param {() => unknown} onclick @param {ButtonOptions} options
 */
export const adminButton = (label, onclick, options = {}) => !account.staff && button(label, onclick, store.admin
    ? options
    : { ...options, disabled: true, title: _("This needs administrative access.") });

/**
 * A button for admins, and for the operators of that guest.
 * @param {string} guest @param {string} label @param {() => unknown} onclick @param {ButtonOptions} options
 */
export const guestButton = (guest, label, onclick, options = {}) =>
    (mayOperate(guest) ? button : adminButton)(label, onclick, options);

/** @param {Tone} tone @param {string} title @param {Child} [detail] @param {Child} [action] */
export const alert = (tone, title, detail, action) =>
    h(`div.pf-v6-c-alert.pf-m-inline.pf-m-${tone === "unknown" ? "custom" : tone}`, { role: "alert" },
      h("div.pf-v6-c-alert__icon", {}, icon(tone)),
      h("p.pf-v6-c-alert__title", {}, title),
      action && h("div.pf-v6-c-alert__action", {}, action),
      detail && h("div.pf-v6-c-alert__description", {}, detail));

/** @param {string} id @param {Child} title @param {Child} body @param {Child} [actions] */
export const card = (id, title, body, actions) =>
    h("section.pf-v6-c-card.rf-card", { id },
      h("header.rf-card-header", {}, h("h2.pf-v6-c-card__title-text", {}, title), row(actions)),
      h("div.rf-card-body", {}, body));

/** @param {string} text */
export const empty = text => h("p.rf-empty", {}, text);

/** @param {string[]} headings @param {Child[][]} rows @param {string} none shown if there are no rows */
export function table(headings, rows, none) {
    if (!rows.length)
        return empty(none);
    const cells = (/** @type {string} */ name, /** @type {Child[]} */ contents) =>
        h("tr.pf-v6-c-table__tr", {}, contents.map(content => h(`${name}.pf-v6-c-table__${name}`, {}, content)));
    return h("table.pf-v6-c-table.pf-m-compact.rf-table", {},
             h("thead.pf-v6-c-table__thead", {}, cells("th", headings)),
             h("tbody.pf-v6-c-table__tbody", {}, rows.map(contents => cells("td", contents))));
}

/**
 * Terms without a value are left out.
 * @param {[string, Child][]} terms
 */
export const facts = terms => h("dl.rf-facts", {}, terms.filter(([, value]) => value)
    .map(([term, value]) => [h("dt", {}, term), h("dd", {}, value)]));

/** @param {number} value percent @param {string} label */
export const bar = (value, label) =>
    h("div.rf-bar", { role: "progressbar", "aria-valuenow": Math.round(value), "aria-label": label },
      h("div", { style: `width: ${Math.min(100, value)}%` }));

export const needsAdmin = () => empty(_("Turn on administrative access at the top of the window to see this."));

/**
 * The content for a source's data, or why there is none.
 * @template T
 * @param {Source<T>} source @param {(data: T) => Child} content
 */
export function loaded(source, content) {
    if (source.error)
        return alert("danger", _("The command failed"), source.error);
    return source.data ? content(source.data) : busy(_("Loading…"));
}
