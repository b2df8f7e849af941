// SPDX-License-Identifier: GPL-3.0-or-later
// Load graphs.

import { h } from "./dom.js";
import { _, clockTime, memorySize, percent, rate } from "./format.js";
import { current, now, redraw, store } from "./store.js";
import { button, row } from "./widgets.js";

const HOUR = 3600, DAY = 24 * HOUR;
const GAP_SECONDS = 600; // the node records a point every three minutes

let span = HOUR;

/** @typedef {{label: string, key: keyof Load}} Series */
/** @typedef {{time: number, load: Load}[]} Points */

/** @param {LoadPoint} point @param {string | null} guest null: the node */
const loadOf = (point, guest) => guest === null ? point.node : point.guests[guest];

/** @param {string | null} guest */
export function latestLoad(guest) {
    const point = current(store.load)?.[0];
    return point && loadOf(point, guest);
}

/**
 * The recorded points, then those measured since.
 * @param {string | null} guest @returns {Points}
 */
function pointsOf(guest) {
    const history = store.history.data ?? [], end = history[history.length - 1]?.time ?? 0, start = now() - span;
    return [...history, ...store.measured.filter(point => point.time > end)].flatMap(point => {
        const load = loadOf(point, guest);
        return load && point.time >= start - GAP_SECONDS ? [{ time: point.time, load }] : [];
    });
}

/**
 * Splits the points wherever measurements are missing.
 * @param {Points} points
 */
function segments(points) {
    /** @type {Points[]} */
    const result = [];
    points.forEach((point, index) => {
        if (!index || point.time - points[index - 1].time > GAP_SECONDS)
            result.push([]);
        result[result.length - 1].push(point);
    });
    return result;
}

/** @param {Points} points @param {(keyof Load)[]} keys @param {number} top @param {string} label */
function plot(points, keys, top, label) {
    const end = now();
    const x = (/** @type {number} */ time) => (100 - 100 * (end - time) / span).toFixed(2);
    const paths = keys.map((key, index) => segments(points).map(part => {
        const line = part.map(({ time, load }) => `${x(time)} ${(99 - 98 * (load[key] ?? 0) / top).toFixed(1)}`);
        const area = `M${x(part[0].time)} 100L${line.join("L")}V100z`;
        return [h(`path.rf-area.rf-series-${index}`, { d: area }),
                h(`path.rf-line.rf-series-${index}`, { d: `M${line.join("L")}h0` })];
    }));
    return h("svg.rf-plot", { viewBox: "0 0 100 100", preserveAspectRatio: "none", role: "img", "aria-label": label },
             paths);
}

/**
 * A guest's CPU load, for a table cell.
 * @param {string} guest
 */
export function sparkline(guest) {
    const load = latestLoad(guest);
    return h("div.rf-sparkline", {}, plot(pointsOf(guest), ["cpu"], 100, _("CPU")), load ? percent(load.cpu) : "–");
}

/**
 * @param {string | null} guest @param {string} title @param {Series[]} series
 * @param {(value: number) => string} format @param {number} [limit] the top of the scale; default: by the peak
 */
function chart(guest, title, series, format, limit) {
    const points = pointsOf(guest), latest = latestLoad(guest), keys = series.map(({ key }) => key);
    const peak = Math.max(1000, ...points.flatMap(({ load }) => keys.map(key => load[key] ?? 0)));
    const magnitude = 10 ** Math.floor(Math.log10(peak));
    const top = limit || Math.ceil(peak / magnitude) * magnitude;
    return h("figure.rf-chart", {},
             h("figcaption", {}, h("strong", {}, title), series.map(({ label, key }, index) =>
                 h(`span.rf-legend.rf-series-${index}`, {}, `${label} ${latest ? format(latest[key] ?? 0) : "–"}`))),
             h("div.rf-canvas", {}, h("span.rf-scale", {}, points.length ? format(top) : ""),
               plot(points, keys, top, title)),
             h("div.rf-axis", {}, [1, 0.5, 0].map(part => h("span", {}, clockTime(now() - part * span)))));
}

/** @param {string | null} guest null: the node */
export function loadCharts(guest) {
    const memory = (latestLoad(guest) ?? pointsOf(guest).pop()?.load)?.memory_total;
    return h("div.rf-charts", {},
             chart(guest, _("CPU"), [{ label: "", key: "cpu" }], percent, 100),
             chart(guest, _("Memory"), [{ label: "", key: "memory" }], memorySize, memory),
             guest !== null && [
                 chart(guest, _("Disk"), [{ label: _("read"), key: "read" }, { label: _("written"), key: "written" }],
                       rate),
                 chart(guest, _("Network"), [{ label: _("in"), key: "received" }, { label: _("out"), key: "sent" }],
                       rate)]);
}

export function spanButtons() {
    const choice = (/** @type {string} */ label, /** @type {number} */ seconds) => button(label, () => {
        span = seconds;
        redraw();
    }, { kind: span === seconds ? "secondary" : "link", small: true });
    return row(choice(_("Hour"), HOUR), choice(_("Day"), DAY));
}
