// SPDX-License-Identifier: GPL-3.0-or-later
// Answers that are requested only while a view shows them.

import { on, query } from "./commands.js";
import { errorText } from "./format.js";
import { mayRead, redraw, store } from "./store.js";

/** @type {Map<string, Source<any> & {generation: number, busy: boolean}>} */
const answers = new Map();

/**
 * The command's answer. It is requested at the first call, after each task, and when it is older than `seconds`.
 * @param {string[]} words @param {number} seconds @returns {Source<any>}
 */
export function lookup(words, seconds) {
    const key = JSON.stringify(words);
    const answer = answers.get(key) ?? { data: null, error: null, at: 0, generation: -1, busy: false };
    answers.set(key, answer);
    if (!answer.busy && (answer.generation !== store.generation || Date.now() - answer.at > seconds * 1000)) {
        Object.assign(answer, { busy: true, generation: store.generation });
        query(words, { limited: !store.admin })
            .then(data => ({ data, error: null }), error => ({ data: null, error: errorText(error) }))
            .then(result => {
                Object.assign(answer, result, { at: Date.now(), busy: false });
                redraw();
            });
    }
    return answer;
}

/** @param {PlacedGuest} guest @returns {Source<Snapshot[]>} */
export const snapshotsOf = ({ name, node }) =>
    lookup(on(node, ["guest", "snapshot", "--json", "--list", "--", name]), 60);

/** @param {string} [node] @returns {Source<Backup[]>} */
export const storedBackups = node => lookup(on(node, ["backup", "list", "--json"]), 600);

/** @param {PlacedGuest} guest @returns {GuestSize | undefined} */
export function sizeOf({ name, node }) {
    const source = !node ? store.sizes : mayRead() ? lookup(on(node, ["guest", "list", "--json"]), 60) : null;
    return source?.data?.find((/** @type {GuestSize} */ entry) => entry.name === name);
}
