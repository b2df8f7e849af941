// SPDX-License-Identifier: GPL-3.0-or-later
// Runs the richtfest program, always from an argument vector. Secrets travel on standard input and output.

const PROGRAM = "/usr/bin/richtfest";

// Cockpit terminates its child when the page is closed, which must not interrupt a change.
const DETACHED = ["env", "--ignore-signal=PIPE", "setsid", "--fork", "--wait"];

/**
 * @param {Process} process @param {string | Uint8Array} [input]
 * @returns {Promise<{ok: boolean, output: string, message: string, problem?: string | null}>}
 */
function outcome(process, input = "") {
    // Cockpit's promises pass a second argument, which `await` would drop.
    return new Promise(resolve => process.input(input).then(
        (output, message = "") => resolve({ ok: true, output, message }),
        (/** @type {ProcessError} */ error, output = "") =>
            resolve({ ok: false, output, message: error.message, problem: error.problem })));
}

/**
 * The output and standard error of a command that changes nothing. Without administrative access, sudo allows only
 * the few command lines of /etc/sudoers.d/richtfest.
 * @param {string[]} words @param {{input?: string, limited?: boolean}} options
 */
export function read(words, { input, limited } = {}) {
    return outcome(limited
        ? cockpit.spawn(["sudo", "--non-interactive", PROGRAM, ...words], { err: "message" })
        : cockpit.spawn([PROGRAM, ...words], { superuser: "require", err: "message" }), input);
}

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
    const process = cockpit.spawn([...DETACHED, PROGRAM, ...words],
                                  { superuser: "require", err: "message", binary: true });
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
 * Runs commands that change something, until one fails, and passes on their events and the lines of their standard
 * error. The node runs them in turn, so that closing the page drops none.
 * @param {Command[]} commands @param {(item: RunEvent | string) => void} take
 */
export async function change(commands, take) {
    const { words, input } = commands.length > 1 ? { words: ["batch"], input: JSON.stringify(commands) } : commands[0];
    let pending = "";
    const process = cockpit.spawn([...DETACHED, PROGRAM, ...words], { superuser: "require", err: "out" });
    process.stream(text => {
        const lines = (pending + text).split("\n");
        pending = lines.pop() ?? "";
        lines.filter(Boolean).map(parseLine).forEach(take);
    });
    const result = await outcome(process, input);
    if (pending)
        take(parseLine(pending));
    return result;
}
