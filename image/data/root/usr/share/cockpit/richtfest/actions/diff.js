// SPDX-License-Identifier: GPL-3.0-or-later
// The changed lines between two texts.

const CELLS_MAX = 4e6;

/** @typedef {{sign: " " | "-" | "+", text: string}} Line */

/**
 * By the longest common subsequence.
 * @param {string[]} a @param {string[]} b @returns {Generator<Line>}
 */
function* compare(a, b) {
    const width = b.length + 1, affordable = a.length * b.length <= CELLS_MAX;
    const common = new Uint16Array(affordable ? (a.length + 1) * width : 0);
    for (let i = a.length - 1; affordable && i >= 0; i--)
        for (let j = b.length - 1; j >= 0; j--)
            common[i * width + j] = a[i] === b[j]
                ? common[(i + 1) * width + j + 1] + 1
                : Math.max(common[(i + 1) * width + j], common[i * width + j + 1]);
    for (let i = 0, j = 0; i < a.length || j < b.length;) {
        if (i < a.length && a[i] === b[j]) {
            j++;
            yield { sign: " ", text: a[i++] };
        } else if (j === b.length || (i < a.length && !(common[(i + 1) * width + j] < common[i * width + j + 1]))) {
            yield { sign: "-", text: a[i++] };
        } else {
            yield { sign: "+", text: b[j++] };
        }
    }
}

/**
 * The changes with two lines of context; "…" stands for omitted lines.
 * @param {string} before @param {string} after @returns {Line[]}
 */
export function diff(before, after) {
    const [a, b] = [before, after].map(text => text.split(/\r?\n/));
    let tail = 0; // trimming it keeps the table small for a long profile
    while (tail < Math.min(a.length, b.length) - 2 && a[a.length - 1 - tail] === b[b.length - 1 - tail])
        tail++;
    tail = Math.max(0, tail - 2);
    const lines = [...compare(a.slice(0, a.length - tail), b.slice(0, b.length - tail))];
    const shown = lines.map((_line, i) => lines.slice(Math.max(0, i - 2), i + 3).some(({ sign }) => sign !== " "));
    return lines.flatMap((line, i) => shown[i] ? [line] : shown[i - 1] ? [{ sign: " ", text: "…" }] : []);
}
