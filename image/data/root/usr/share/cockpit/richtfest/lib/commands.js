// SPDX-License-Identifier: GPL-3.0-or-later
// Runs the richtfest program, always from an argument vector. Secrets travel on standard input and output.

import { Upload } from "./upload.js";

const PROGRAM = "/usr/bin/richtfest";

// Cockpit terminates its child when the page is closed, which must not interrupt a change.
const DETACHED = ["env", "--ignore-signal=PIPE", "setsid", "--fork", "--wait"];

const SUDO = ["sudo", "--non-interactive", PROGRAM];
const STAFF_GROUP = "richtfest-staff";

/** `staff` is set for an account of `access.staff`, whose commands all pass through `richtfest as`. */
export const account = { staff: /** @type {Staff | null} */ (null) };

export async function identify() {
    const { name, groups } = await cockpit.user();
    if (!groups.includes(STAFF_GROUP))
        return;
    account.staff = { name, role: "viewer", guests: [] };
    account.staff = await query(["whoami"]).catch(() => account.staff);
}

/**
 * The command for that cluster member; without one, for this node.
 * @template T
 * @param {string | undefined} node @param {T[]} words
 */
export const on = (node, words) => node ? ["cluster", "run", node, ...words] : words;

/**
 * The options of a Cockpit channel that runs a command. Without administrative access (`limited`), sudo allows only
 * the few command lines of /etc/sudoers.d/richtfest.
 * @param {string[]} words @param {{limited?: boolean, detached?: boolean}} options
 * @returns {{spawn: string[], superuser?: "require"}}
 */
export function launch(words, { limited, detached } = {}) {
    if (account.staff || limited)
        return { spawn: [...SUDO, ...account.staff ? ["as"] : [], ...words] };
    return { spawn: [...detached ? DETACHED : [], PROGRAM, ...words], superuser: "require" };
}

/** @param {ReturnType<typeof launch>} command @param {{err: "message" | "out", binary?: boolean}} options */
const start = ({ spawn, ...access }, options) => cockpit.spawn(spawn, { ...access, ...options });

/**
 * @param {Process} process @param {string | Uint8Array} [input] default: the caller sends it
 * @returns {Promise<{ok: boolean, output: string, message: string, problem?: string | null}>}
 */
function outcome(process, input) {
    // Cockpit's promises pass a second argument, which `await` would drop.
    return new Promise(resolve => (input === undefined ? process : process.input(input)).then(
        (output, message = "") => resolve({ ok: true, output, message }),
        (/** @type {ProcessError} */ error, output = "") =>
            resolve({ ok: false, output, message: error.message, problem: error.problem })));
}

/**
 * The output and standard error of a command that changes nothing.
 * @param {string[]} words @param {{input?: string, limited?: boolean}} options
 */
export const read = (words, { input = "", limited } = {}) =>
    outcome(start(launch(words, { limited }), { err: "message" }), input);

/**
 * A command's JSON document, whatever its exit status: `status` exits with 3 on an unhealthy node.
 * @param {string[]} words @param {{input?: string, limited?: boolean}} options
 * @returns {Promise<any>}
 */
export async function query(words, options = {}) {
    const { output, message } = await read(words, options);
    return parseDocument(words, output, message);
}

/**
 * The same for a short command that changes something. `input` is a file as it is stored, in any encoding.
 * @param {string[]} words @param {Uint8Array} input
 * @returns {Promise<any>}
 */
export async function request(words, input = new Uint8Array()) {
    const process = start(launch(words, { detached: true }), { err: "message", binary: true });
    const { output, message } = await outcome(process, input);
    return parseDocument(words, await new Blob([output]).text(), message);
}

/** @param {string[]} words @param {string} output @param {string} message */
function parseDocument(words, output, message) {
    try {
        return JSON.parse(output);
    } catch {
        throw new Error(message || `richtfest ${words.join(" ")}: no JSON output`);
    }
}

/** @param {string} line @returns {RunEvent | string} */
function parseLine(line) {
    try {
        const event = JSON.parse(line);
        return event.state ? event : line;
    } catch {
        return line;
    }
}

/**
 * Returns a function for the chunks of a stream, which passes on whole lines. Call it without one at the end.
 * @param {(line: string) => void} take
 */
export function lineReader(take) {
    const decoder = new TextDecoder();
    let pending = "";
    return (/** @type {string | Uint8Array} */ chunk = "\n") => {
        const text = typeof chunk === "string" ? chunk : decoder.decode(chunk, { stream: true });
        const lines = (pending + text).split("\n");
        pending = lines.pop() ?? "";
        lines.filter(Boolean).forEach(take);
    };
}

/**
 * Runs commands that change something, until one fails, and passes on their events and the lines of their standard
 * error. The node runs them in turn, so that closing the page drops none. It begins once it has all their files.
 * @param {Command[]} commands @param {(item: RunEvent | string) => void} take
 * @param {{node?: string, signal?: AbortSignal}} options `signal` cancels the upload
 */
export async function change(commands, take, { node, signal } = {}) {
    const files = commands.flatMap(command => command.files ?? []), upload = files.length ? new Upload(files) : null;
    const uploads = files.map(({ name, size }) => ({ name, size }));
    const { words, input = "" } = commands.length > 1 || upload
        ? { words: ["batch"], input: `${JSON.stringify({ commands, uploads })}\n` } : commands[0];
    const process = start(launch(on(node, /** @type {string[]} */ (words)), { detached: true }),
                          { err: "out", binary: Boolean(upload) });
    const reader = lineReader(line => {
        const item = parseLine(line);
        upload?.acknowledge(item);
        take(item);
    });
    process.stream(reader);
    const ended = outcome(process, upload ? undefined : input);
    await upload?.send(process, input, ended, signal).catch(error => take(String(error.message)));
    const result = await ended;
    reader();
    return result;
}
