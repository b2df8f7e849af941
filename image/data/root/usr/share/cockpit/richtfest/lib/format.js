// SPDX-License-Identifier: GPL-3.0-or-later
// Translated text, sizes and times.

/**
 * Translates, and replaces $0, $1 and so on.
 * @param {string} text @param {(string | number)[]} values
 */
export const _ = (text, ...values) => cockpit.format(cockpit.gettext(text), ...values);

/** @param {number} bytes */
export const size = bytes => cockpit.format_bytes(bytes);

/** @param {number} bytes */
export const memorySize = bytes => cockpit.format_bytes(bytes, { base2: true });

/** @param {number} bytes */
export const rate = bytes => `${size(bytes)}/s`;

/** @param {number} value */
export const percent = value => `${Math.round(value)} %`;

/** @param {number} seconds @returns {[number, Intl.RelativeTimeFormatUnit]} */
function largestUnit(seconds) {
    if (seconds >= 2 * 86400)
        return [Math.floor(seconds / 86400), "day"];
    if (seconds >= 2 * 3600)
        return [Math.floor(seconds / 3600), "hour"];
    return seconds >= 60 ? [Math.floor(seconds / 60), "minute"] : [Math.max(0, Math.floor(seconds)), "second"];
}

/**
 * "3 hours"
 * @param {number} seconds
 */
export function duration(seconds) {
    const [count, unit] = largestUnit(seconds);
    return count.toLocaleString(cockpit.language, { style: "unit", unit, unitDisplay: "long" });
}

/**
 * "3 hours ago"
 * @param {number} seconds
 */
export function ago(seconds) {
    const [count, unit] = largestUnit(seconds);
    return new Intl.RelativeTimeFormat(cockpit.language).format(-count, unit);
}

/** @param {number | string} time seconds since 1970, or RFC 3339 */
export const dateTime = time => new Date(typeof time === "number" ? time * 1000 : time)
    .toLocaleString(cockpit.language, { dateStyle: "medium", timeStyle: "short" });

/** @param {number} time seconds since 1970 */
export const clockTime = time => new Date(time * 1000).toLocaleTimeString(cockpit.language, { timeStyle: "short" });

/** @param {number} time seconds since 1970 */
export const date = time => new Date(time * 1000)
    .toLocaleDateString(cockpit.language, { day: "numeric", month: "short" });

/** @param {unknown} error */
export const errorText = error => error instanceof Error ? error.message : String(error);
