// SPDX-License-Identifier: GPL-3.0-or-later
// The changed values of a plan, with their effects and risks (installer/engine/changes.c).

import { h } from "../lib/dom.js";
import { _ } from "../lib/format.js";
import { icon, subtle } from "../lib/widgets.js";

/** @param {string} id */
const sentence = id => ({
    now: _("Takes effect at once."),
    restart: _("Takes effect at the guest's next start. The guest is paused now for a snapshot."),
    "next-start": _("Takes effect at the guest's next start."),
    "new-disk": _("Takes effect at the guest's next start. Its backups fail until then."),
    reconfigure: _("The guest is paused for a snapshot and reconfigured."),
    steps: _("See the steps."),
    create: _("The guest is created."),
    retire: _("The guest is shut down. Its disks are kept."),
    creation: _("Applies only when the guest or disk is created."),
    installation: _("Applies only to an installation."),
    backup: _("Takes effect at the next backup."),
    "deletes-backups": _("The next prune deletes older backups."),
    "ends-backups": _("Backups end."),
    "widens-access": _("Access becomes wider."),
    resets: _("A change made outside the profile is lost."),
    "reuses-disks": _("The guest gets the kept disks of a removed guest. Its retention applies to their backups."),
})[id] ?? id;

/**
 * Risks come first. An effect stands once, after the last of the values that share it.
 * @param {Change[]} changes
 */
export function valueList(changes) {
    const sorted = [...changes].sort((a, b) => Number(!a.risk) - Number(!b.risk));
    return changes.length > 0 && [
        h("strong", {}, _("Changes")),
        h("ul.rf-steps", { id: "changes" }, sorted.map(({ key, old, new: now, effect, risk }, index) =>
            h("li", {}, icon(risk ? "danger" : "unknown"), h("div.rf-message", {},
              h("code", {}, key), `: ${old ?? _("not set")} → ${now ?? _("not set")}`,
              risk && h("div", {}, h("strong", {}, sentence(risk))),
              effect !== sorted[index + 1]?.effect && subtle(sentence(effect)))))),
    ];
}
