// SPDX-License-Identifier: GPL-3.0-or-later
// Answers that are requested only while a view shows them.

import { query } from "./commands.js";
import { errorText } from "./format.js";
import { redraw, store } from "./store.js";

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
        query(words)
            .then(data => ({ data, error: null }), error => ({ data: null, error: errorText(error) }))
            .then(result => {
                Object.assign(answer, result, { at: Date.now(), busy: false });
                redraw();
            });
    }
    return answer;
}

/** @param {string} guest @returns {Source<Snapshot[]>} */
export const snapshotsOf = guest => lookup(["guest", "snapshot", "--json", "--list", "--", guest], 60);

/** @returns {Source<Backup[]>} */
export const storedBackups = () => lookup(["backup", "list", "--json"], 600);
