// SPDX-License-Identifier: GPL-3.0-or-later
// The node's updates.

import { confirmTask } from "../actions/task.js";
import { _ } from "../lib/format.js";
import { updateVerdict } from "../lib/health.js";
import { adminButton, age, card, facts, state, subtle } from "../lib/widgets.js";

const install = () => confirmTask({
    title: _("Install updates"),
    label: _("Install"),
    body: () => _("The node takes a snapshot of its system first. It does not reboot, and the guests keep running."),
    commands: () => [{ words: ["update", "--json"] }],
});

const reboot = () => confirmTask({
    title: _("Reboot the node"),
    label: _("Reboot"),
    danger: true,
    body: () => _("Highly available guests move to their second node first. All other guests restart with the node."),
    commands: () => [{ words: ["reboot", "--json"] }],
});

/** @param {Status} status */
export const view = ({ updates }) => card("updates", _("System updates"), facts([
    [_("State"), [state(updateVerdict(updates)), subtle(updates.error ?? updates.check_error),
                  subtle(updates.postponed)]],
    [_("Schedule"), updates.automatic ? _("Every night") : _("Manual")],
    [_("Maintenance window"), updates.window ?? _("None")],
    [_("Last run"), updates.succeeded ? age(updates.succeeded) : _("Not run yet")],
    [_("Last installed"), updates.installed?.join(", ")],
    [_("Not installed"), updates.pending?.join(", ")],
    [_("Waiting for the window"), updates.deferred?.join(", ")],
    [_("In maintenance"), updates.turn && [age(updates.turn.since), subtle(updates.turn.waiting)]],
    [_("Reboot required"), updates.reboot_required.join(", ")],
    [_("Guests on a replaced QEMU"), updates.outdated_guests?.join(", ")],
]), [adminButton(_("Install now"), install, { small: true }), adminButton(_("Reboot"), reboot, { small: true })]);
