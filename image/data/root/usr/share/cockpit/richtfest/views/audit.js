// SPDX-License-Identifier: GPL-3.0-or-later
// Who logged in, and who changed or exported what.

import { h } from "../lib/dom.js";
import { _, dateTime } from "../lib/format.js";
import { lookup } from "../lib/lookup.js";
import { store } from "../lib/store.js";
import { card, loaded, needsAdmin, state, subtle, table } from "../lib/widgets.js";

/** @param {AuditEntry} entry @returns {Child[]} */
const entryRow = entry => [
    h("span.rf-nowrap", {}, dateTime(entry.time)),
    [entry.admin, entry.key && subtle(h("span", { title: entry.key }, entry.key.slice(0, 19)))],
    entry.source ?? "–",
    [h("div.rf-message", {}, entry.message),
     entry.gap && state({ tone: "danger", text: _("Earlier entries are missing or altered") })],
];

/** @param {AuditEntry[]} entries */
const entryTable = entries =>
    table([_("Time"), _("Admin"), _("Source"), _("Action")], [...entries].reverse().map(entryRow), _("No events."));

export const auditCard = () => card("audit", _("Audit log"),
                                    store.admin ? loaded(lookup(["audit", "--json"], 30), entryTable) : needsAdmin());
