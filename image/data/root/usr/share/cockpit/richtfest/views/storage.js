// SPDX-License-Identifier: GPL-3.0-or-later
// Disks and arrays as a picture: a column for each disk, a row for each array.

import { h } from "../lib/dom.js";
import { _, duration, percent, rate, size } from "../lib/format.js";
import { arrayVerdict, verdict } from "../lib/health.js";
import { problems } from "../lib/problems.js";
import { adminButton, alert, bar, card, icon, state, subtle, table } from "../lib/widgets.js";

/** @param {Status} status @param {Disk} disk */
const smartOf = (status, disk) => status.smart.find(({ name }) => name === disk.name);

/** @param {Status} status @param {Disk} disk */
function diskVerdict(status, disk) {
    const roles = Object.values(disk.roles), smart = smartOf(status, disk);
    if (!disk.name)
        return verdict("danger", _("Missing"));
    if (roles.includes("faulty") || smart?.passed === false)
        return verdict("danger", _("Faulty"));
    if (roles.includes("rebuilding"))
        return verdict("warning", _("Rebuilding"));
    if (!disk.well || smart?.warning || roles.includes("absent"))
        return verdict(disk.well ? "warning" : "danger", _("Needs attention"));
    return verdict("success", _("Healthy"));
}

/** @param {Status} status @param {Disk} disk */
const drive = (status, disk) =>
    h(`div.rf-drive.rf-${diskVerdict(status, disk).tone}`, { role: "columnheader" },
      h("strong", {}, _("Disk $0", disk.member),
        disk.name && h("span.rf-subtle", {}, ` ${disk.name} · ${size(disk.size)}`)),
      state(diskVerdict(status, disk)), subtle(disk.identity));

/** @param {RaidArray} array @param {Disk} disk */
function segment(array, disk) {
    const role = disk.roles[array.name] ?? "absent", done = array.resync?.percent ?? 0;
    const label = { active: _("Active"), rebuilding: `${_("Rebuilding")} ${percent(done)}`, spare: _("Spare"),
                    faulty: _("Faulty") }[role] ?? _("Missing");
    return h(`div.rf-segment.rf-role-${role}`, { role: "cell", style: `--rf-done: ${done}%` }, label);
}

/** @param {RaidArray} array */
function progress({ resync, name }) {
    if (!resync || resync.action === "frozen")
        return null;
    const action = { recover: _("Rebuilding"), reshape: _("Growing") }[resync.action] ?? _("Verifying");
    const parts = resync.waits
        ? [_("Waiting for another array")]
        : [`${action} ${percent(resync.percent ?? 0)}`, resync.speed && rate(resync.speed),
           resync.seconds_left !== undefined && _("Time left: $0", duration(resync.seconds_left))];
    return h("div.rf-resync", { role: "cell" }, bar(resync.percent ?? 0, name),
             subtle(parts.filter(Boolean).join(" · ")));
}

/** @param {Status} status @param {RaidArray} array */
const arrayRow = (status, array) =>
    h("div", { role: "row", id: `array-${array.name}` },
      h("div.rf-array", { role: "rowheader" },
        h("strong", {}, array.name), subtle(`${array.level.replace("raid", "RAID ")} · ${size(array.size)}`),
        state(arrayVerdict(array))),
      status.disks.map(disk => segment(array, disk)), progress(array));

/** @param {Status} status */
export const diskPicture = status =>
    h("div.rf-picture", { role: "table", style: `--rf-disks: ${status.disks.length}` },
      h("div", { role: "row" }, h("div"), status.disks.map(disk => drive(status, disk))),
      [...status.arrays].sort((a, b) => a.size - b.size).map(array => arrayRow(status, array)));

/** @param {Status} status */
export function newDiskNotice({ storage: { joining } }) {
    const accept = async () => (await import("../actions/apply.js")).acceptDisks();
    return joining.length > 0 && alert("info", _("A disk is ready to be added"),
                                       joining.map(disk => `${disk.name}: ${disk.identity}`).join(", "),
                                       adminButton(_("Accept disk"), accept, { kind: "primary", small: true }));
}

/** @param {Status} status @param {Disk} disk @returns {Child[]} */
function diskRow(status, disk) {
    const { temperature, power_on_hours: hours, wear_percent: wear, warning } = smartOf(status, disk) ?? {};
    return [
        [_("Disk $0", disk.member), subtle(disk.name)],
        disk.identity ?? "–",
        [state(diskVerdict(status, disk)), subtle(warning)],
        disk.why ? [_("No"), subtle(disk.why)] : _("Yes"),
        temperature === undefined ? "–" : `${temperature} °C`,
        hours === undefined ? "–" : duration(hours * 3600),
        wear === undefined ? "–" : percent(wear),
    ];
}

/** @param {Pool} pool @returns {Child[]} */
function poolRow(pool) {
    const { name, kind, level, source, available, degraded, size: total, free = 0, array, guests, disks, notes } = pool;
    const health = !available ? verdict("danger", _("Unavailable")) : degraded ? verdict("danger", _("Degraded"))
        : array ? arrayVerdict(array) : verdict("success", _("Active"));
    return [
        [name, subtle([kind, source ?? level?.replace("raid", "RAID ")].filter(Boolean).join(" · "))],
        [state(health), array && progress(array), notes.map(note => subtle(note))],
        total ? [_("$0 of $1 free", size(free), size(total)), bar(100 - 100 * free / total, _("Used"))] : "–",
        disks.map(disk => h("div", {}, disk.faulty && icon("danger"), disk.name, subtle(disk.identity))),
        guests.join(", ") || "–",
    ];
}

/** @param {Status} status */
export function view(status) {
    const found = problems(status, "storage"), pool = status.guests.pool;
    return [
        h("div.rf-stack", {}, newDiskNotice(status), status.storage.problems &&
            alert("warning", _("The disks do not match the profile"), status.storage.problems)),
        card("disks", _("Disks and arrays"), [diskPicture(status), found.length > 0 && h("ul.rf-list", {}, found.map(
            ({ tone, text, detail }) => h("li", {}, icon(tone), text, subtle(detail))))]),
        card("disk-details", _("Disks"), table(
            [_("Disk"), _("Model and serial number"), _("Health"), _("Boots on its own"), _("Temperature"),
             _("Powered on"), _("Wear")], status.disks.map(disk => diskRow(status, disk)), _("None"))),
        status.pools && card("pools", _("Pools"), table([_("Pool"), _("State"), _("Size"), _("Disks"), _("Guests")],
                                                        status.pools.map(poolRow), _("None"))),
        pool?.active && card("pool", _("Guests' volume"), [_("$0 of $1 free", size(pool.free), size(pool.size)),
                                                           bar(100 - 100 * pool.free / pool.size, _("Used"))]),
    ];
}
