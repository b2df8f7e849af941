// SPDX-License-Identifier: GPL-3.0-or-later
// The node's security updates.

import { confirmTask } from "../actions/task.js";
import { _ } from "../lib/format.js";
import { updateVerdict } from "../lib/health.js";
import { adminButton, age, card, facts, state, subtle } from "../lib/widgets.js";

const install = () => confirmTask({
    title: _("Install security updates"),
    label: _("Install"),
    body: () => _("The node takes a snapshot of its system first. It does not reboot, and the guests keep running."),
    commands: () => [{ words: ["update", "--json"] }],
});

/** @param {Status} status */
export const view = ({ updates }) => card("updates", _("Security updates"), facts([
    [_("State"), [state(updateVerdict(updates)), subtle(updates.error), subtle(updates.postponed)]],
    [_("Schedule"), updates.automatic ? _("Every night") : _("Manual")],
    [_("Maintenance window"), updates.window ?? _("None")],
    [_("Last run"), updates.succeeded ? age(updates.succeeded) : _("Not run yet")],
    [_("Last installed"), updates.installed?.join(", ")],
    [_("Not installed"), updates.pending?.join(", ")],
    [_("Reboot required"), updates.reboot_required.length > 0 &&
        [updates.reboot_required.join(", "), subtle(_("Run “sudo richtfest update --reboot”."))]],
]), adminButton(_("Install now"), install, { small: true }));
