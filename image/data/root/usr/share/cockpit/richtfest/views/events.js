// SPDX-License-Identifier: GPL-3.0-or-later
// The node's event log.

import { h } from "../lib/dom.js";
import { _, dateTime } from "../lib/format.js";
import { mayRead, redraw, store } from "../lib/store.js";
import { button, card, icon, loaded, needsAdmin, table } from "../lib/widgets.js";

let onlyFailures = false;

/** @param {RunEvent} event @returns {Child[]} */
const eventRow = event => [
    h("span.rf-nowrap", {}, dateTime(event.time)),
    h("span.rf-state", {}, icon(event.state === "failed" ? "danger" : "success"),
      event.state === "failed" ? _("Failed") : _("Done")),
    event.title ?? event.step ?? _("Run"),
    h("div.rf-message", {}, event.message),
];

/** @param {(newestFirst: RunEvent[]) => RunEvent[]} choose */
export const eventTable = choose => mayRead()
    ? loaded(store.events, events => table([_("Time"), _("Result"), _("Step"), _("Message")],
                                           choose([...events].reverse()).map(eventRow), _("No events.")))
    : needsAdmin();

function toggle() {
    onlyFailures = !onlyFailures;
    redraw();
}

export const view = () => card("events", _("Events"),
                               eventTable(events => events.filter(event => !onlyFailures || event.state === "failed")),
                               button(onlyFailures ? _("All events") : _("Only failures"), toggle, { small: true }));
