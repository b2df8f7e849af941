// SPDX-License-Identifier: GPL-3.0-or-later
// What the page knows about the node, and the polling that keeps it current.

import { account, identify, on, query } from "./commands.js";
import { errorText } from "./format.js";

const CURRENT_MS = 120000;
const LIMITED_PAUSE_MS = 30000; // sudo logs each call
const LIVE_POINTS = 400;

/** @returns {Source<any>} */
const source = () => ({ data: null, error: null, at: 0 });

export const store = {
    /** Whether Cockpit has administrative access. */
    admin: false,
    /** Whether the guests' probes are running now. */
    checking: false,
    /** @type {string | null} */ checkError: null,
    /** @type {Source<Status>} */ status: source(),
    /** @type {Source<Cluster>} */ cluster: source(),
    /** @type {Source<GuestSize[]>} */ sizes: source(),
    /** @type {Source<LoadPoint[]>} */ history: source(),
    /** @type {Source<LoadPoint[]>} */ load: source(),
    /** @type {Source<RunEvent[]>} */ events: source(),
    /** @type {LoadPoint[]} */ measured: [],
    /** @type {Set<Task>} */ tasks: new Set(),
    /** Counts the finished tasks, after which other answers are obsolete. */
    generation: 0,
};

/** @type {Set<() => void>} */
export const listeners = new Set();
let scheduled = false;

/** Redraws the page and its dialog, once for a burst of changes. */
export function redraw() {
    if (scheduled)
        return;
    scheduled = true;
    queueMicrotask(() => {
        scheduled = false;
        listeners.forEach(listener => listener());
    });
}

/**
 * The data, unless it is old or the last request failed.
 * @template T
 * @param {Source<T>} from
 */
export const current = from => !from.error && Math.abs(Date.now() - from.at) < CURRENT_MS ? from.data : null;

/** Whether the account may see events and the lists of snapshots and backups. */
export const mayRead = () => store.admin || Boolean(account.staff);

/** @param {string} guest */
export const mayOperate = guest => store.admin || Boolean(account.staff?.guests.includes(guest));

/** Seconds since 1970 by the node's clock, which may differ from the browser's. */
export const now = () => (store.status.data?.time ?? 0) + (Date.now() - store.status.at) / 1000;

/** @param {RegExp} path */
const shows = path => path.test(location.hash.slice("#/".length));

/** @typedef {{into: Source<any>, words: string[], pause: number, wanted?: () => unknown, due?: number,
 *             busy?: boolean}} Poll */
/** @type {Poll[]} */
const POLLS = [
    { into: store.status, words: ["status", "--json", "--recorded"], pause: 10000 },
    { into: store.history, words: ["load", "--json", "--hours", "1"], pause: 180000 },
    { into: store.load, words: ["load", "--json"], pause: 10000 },
    { into: store.sizes, words: ["guest", "list", "--json"], pause: 60000, wanted: () => shows(/^guests\/./) },
    { into: store.events, words: ["events", "--json", "--limit", "200"], pause: 30000,
      wanted: () => mayRead() && shows(/^(events)?$/) },
    { into: store.cluster, words: ["status", "--json", "--recorded", "--cluster"], pause: 20000,
      wanted: () => store.status.data?.cluster },
];

/** @param {Poll} poll */
async function request(poll) {
    const started = Date.now();
    Object.assign(poll, { busy: true, due: Infinity });
    try {
        const data = await query(poll.words, { limited: !store.admin });
        Object.assign(poll.into, { data, error: null, at: Date.now() });
        if (poll.into === store.load)
            store.measured = [...store.measured, ...data].slice(-LIVE_POINTS);
    } catch (error) {
        poll.into.error = errorText(error);
    }
    poll.busy = false;
    if (poll.due) // refresh() may have asked for another run meanwhile; a slow node gets longer pauses
        poll.due = Date.now() + Math.max(poll.pause, 2 * (Date.now() - started), store.admin ? 0 : LIMITED_PAUSE_MS);
    redraw();
    tick();
}

let checkedOnce = false;

/** The commands that ask libvirt wait for the first status, so that they do not delay the overview. */
function tick() {
    if (cockpit.hidden)
        return;
    for (const poll of store.status.data ? POLLS : POLLS.slice(0, 2))
        if (!poll.busy && Date.now() >= (poll.due ?? 0) && (!poll.wanted || poll.wanted()))
            request(poll);
    if (mayRead() && !checkedOnce && current(store.status)?.guests.guests.some(guest => guest.stale))
        checkNow();
}

/** Repeats all commands now. */
export function refresh() {
    POLLS.forEach(poll => { poll.due = 0; });
    tick();
    redraw();
}

/**
 * Runs the guests' probes, which records their results.
 * @param {string} [node] default: this one
 */
export async function checkNow(node) {
    if (store.checking)
        return;
    checkedOnce = store.checking = true;
    redraw();
    store.checkError = await query(on(node, ["status", "--json"])).then(() => null, errorText);
    store.checking = false;
    refresh();
}

export async function start() {
    await identify();
    const superuser = cockpit.dbus(null, { bus: "internal" }).proxy("cockpit.Superuser", "/superuser");
    const update = () => {
        const admin = !["none", "init", undefined].includes(superuser.Current);
        const changed = admin !== store.admin;
        store.admin = admin;
        (changed ? refresh : tick)();
    };
    superuser.wait(() => {
        superuser.addEventListener("changed", update);
        cockpit.addEventListener("visibilitychange", refresh);
        addEventListener("hashchange", tick);
        setInterval(tick, 1000);
        setInterval(() => cockpit.hidden || redraw(), 5000); // ages advance even if no command answers
        update();
    });
}
