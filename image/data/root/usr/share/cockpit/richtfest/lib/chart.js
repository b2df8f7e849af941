// SPDX-License-Identifier: GPL-3.0-or-later
// Load graphs.

import { on } from "./commands.js";
import { h } from "./dom.js";
import { _, clockTime, date, memorySize, percent, rate } from "./format.js";
import { lookup } from "./lookup.js";
import { current, now, redraw, store } from "./store.js";
import { button, row } from "./widgets.js";

const HOUR = 3600, DAY = 24 * HOUR, MONTH = 31 * DAY;
const NO_GUEST = "-";

let chosenSpan = HOUR;

/** @typedef {{label: string, key: keyof Load}} Series */
/** @typedef {{time: number, load: Load}[]} Points */
/** @typedef {{points: Points, latest?: Load, span: number}} Graph */

/**
 * The node records a point every three minutes, and keeps hourly averages beyond a day.
 * @param {number} span
 */
const gapSeconds = span => span > DAY ? 2 * HOUR : 600;

/** @param {LoadPoint} point @param {string | null} guest null: the node */
const loadOf = (point, guest) => guest === null ? point.node : point.guests[guest];

/** @param {string | null} guest */
export function latestLoad(guest) {
    const point = current(store.load)?.[0];
    return point && loadOf(point, guest);
}

/**
 * The recorded points, then those measured since.
 * @param {string | null} guest @param {number} span @param {string} [node] another member @returns {Graph}
 */
function graphOf(guest, span, node) {
    const words = ["load", "--json", "--hours", String(span / HOUR), "--guest", guest ?? NO_GUEST];
    /** @type {LoadPoint[]} */
    const history = (span === HOUR && !node ? store.history : lookup(on(node, words), 180)).data ?? [];
    /** @type {LoadPoint[]} */
    const measured = node ? lookup(on(node, ["load", "--json"]), 20).data ?? [] : store.measured;
    const end = history.at(-1)?.time ?? 0, start = now() - span - gapSeconds(span);
    const points = [...history, ...measured.filter(point => point.time > end)].flatMap(point => {
        const load = loadOf(point, guest);
        return load && point.time >= start ? [{ time: point.time, load }] : [];
    });
    return { points, span, latest: node ? measured[0] && loadOf(measured[0], guest) : latestLoad(guest) };
}

/**
 * Splits the points wherever measurements are missing.
 * @param {Graph} graph
 */
function segments({ points, span }) {
    /** @type {Points[]} */
    const result = [];
    points.forEach((point, index) => {
        if (!index || point.time - points[index - 1].time > gapSeconds(span))
            result.push([]);
        result[result.length - 1].push(point);
    });
    return result;
}

/** @param {Graph} graph @param {(keyof Load)[]} keys @param {number} top @param {string} label */
function plot(graph, keys, top, label) {
    const end = now();
    const x = (/** @type {number} */ time) => (100 - 100 * (end - time) / graph.span).toFixed(2);
    const paths = keys.map((key, index) => segments(graph).map(part => {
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
    const graph = graphOf(guest, HOUR);
    return h("div.rf-sparkline", {}, plot(graph, ["cpu"], 100, _("CPU")),
             graph.latest ? percent(graph.latest.cpu) : "–");
}

/**
 * @param {Graph} graph @param {string} title @param {Series[]} series
 * @param {(value: number) => string} format @param {number} [limit] the top of the scale; default: by the peak
 */
function chart(graph, title, series, format, limit) {
    const { points, latest, span } = graph, keys = series.map(({ key }) => key), tick = span > DAY ? date : clockTime;
    const peak = Math.max(1000, ...points.flatMap(({ load }) => keys.map(key => load[key] ?? 0)));
    const magnitude = 10 ** Math.floor(Math.log10(peak));
    const top = limit || Math.ceil(peak / magnitude) * magnitude;
    return h("figure.rf-chart", {},
             h("figcaption", {}, h("strong", {}, title), series.map(({ label, key }, index) =>
                 h(`span.rf-legend.rf-series-${index}`, {}, `${label} ${latest ? format(latest[key] ?? 0) : "–"}`))),
             h("div.rf-canvas", {}, h("span.rf-scale", {}, points.length ? format(top) : ""),
               plot(graph, keys, top, title)),
             h("div.rf-axis", {}, [1, 0.5, 0].map(part => h("span", {}, tick(now() - part * span)))));
}

/** @param {string | null} guest null: the node @param {string} [node] the guest's, if that is another member */
export function loadCharts(guest, node) {
    const graph = graphOf(guest, chosenSpan, node), memory = (graph.latest ?? graph.points.at(-1)?.load)?.memory_total;
    return h("div.rf-charts", {},
             chart(graph, _("CPU"), [{ label: "", key: "cpu" }], percent, 100),
             chart(graph, _("Memory"), [{ label: "", key: "memory" }], memorySize, memory),
             guest !== null && [
                 chart(graph, _("Disk"), [{ label: _("read"), key: "read" }, { label: _("written"), key: "written" }],
                       rate),
                 chart(graph, _("Network"), [{ label: _("in"), key: "received" }, { label: _("out"), key: "sent" }],
                       rate)]);
}

export function spanButtons() {
    const choice = (/** @type {string} */ label, /** @type {number} */ seconds) => button(label, () => {
        chosenSpan = seconds;
        redraw();
    }, { kind: chosenSpan === seconds ? "secondary" : "link", small: true });
    return row(choice(_("Hour"), HOUR), choice(_("Day"), DAY), choice(_("Month"), MONTH));
}
