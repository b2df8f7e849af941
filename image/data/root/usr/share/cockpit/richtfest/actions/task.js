// SPDX-License-Identifier: GPL-3.0-or-later
// Commands that change the node: confirmation, progress and result.

import { change } from "../lib/commands.js";
import { h } from "../lib/dom.js";
import { _, duration, percent, size } from "../lib/format.js";
import { redraw, refresh, store } from "../lib/store.js";
import { alert, bar, busy, button, icon, spinner, subtle } from "../lib/widgets.js";
import { openDialog } from "./dialog.js";

const REDRAW_MS = 1000; // a run may print hundreds of events at once
const APPLY_ADVICE = /(^|; )run 'richtfest apply --node' to .*/;

/** @param {Task} task @param {RunEvent | string} item @param {boolean} applies whether the task ends with `apply` */
function record(task, item, applies) {
    if (typeof item === "string" || !item.step) {
        const text = typeof item === "string" ? item.replace(/^richtfest: (error: )?/, "") : item.message;
        const note = applies && !/^richtfest: error/.test(String(item)) ? text?.replace(APPLY_ADVICE, "") : text;
        if (note && !task.notes.includes(note))
            task.notes.push(note);
    } else if (item.state === "skipped") {
        task.steps.delete(item.step);
    } else {
        task.steps.set(item.step, { ...task.steps.get(item.step), ...item });
    }
}

/** @param {Task} task @param {RunEvent} step */
function stepItem(task, { state, title, step, message, done = 0, total, unit }) {
    const ended = state === "done" || state === "failed", active = !ended && task.state === "running";
    const amount = total && (unit === "bytes" ? _("$0 of $1", size(done), size(total)) : percent(100 * done / total));
    return h("li", {}, active ? spinner() : icon(state === "done" ? "success" : ended ? "danger" : "unknown"),
             h("div", {}, title ?? step, h("div.rf-subtle.rf-message", {}, message),
               active && !!total && [bar(100 * done / total, title ?? ""), subtle(amount)]));
}

/** @param {Task} task */
const uploading = task => task.state === "running" && Boolean(task.upload) &&
    [...task.steps.values()].some(({ step, state }) => step?.startsWith("upload/") && state !== "done");

addEventListener("beforeunload", event => [...store.tasks].some(uploading) && event.preventDefault());

/** @param {Task} task */
function summary(task) {
    const notes = task.notes.map(note => h("div.rf-message", {}, note));
    if (task.state === "running")
        return [busy(_("Running for $0", duration((Date.now() - task.started) / 1000))), subtle(notes),
                uploading(task) && subtle(_("Keep this page open until the upload has finished."))];
    return task.state === "done"
        ? alert("success", _("Finished"), notes.length > 0 && notes)
        : alert("danger", _("Failed"), [notes, task.hint && h("p", {}, task.hint)]);
}

/**
 * A task stays in the page's notices until its result has been seen.
 * @param {Task} task
 */
export const showTask = task => openDialog(() => ({
    title: task.title,
    body: [h("div", { id: `task-${task.state}` }, summary(task)),
           h("ul.rf-steps", {}, [...task.steps.values()].map(step => stepItem(task, step)))],
    buttons: uploading(task) && button(_("Cancel upload"), () => task.upload?.abort()),
    closeLabel: task.state === "running" ? _("Continue in the background") : _("Close"),
}), () => {
    if (task.state !== "running")
        store.tasks.delete(task);
    redraw();
});

/**
 * Runs the commands in turn, until one fails.
 * @param {string} title @param {Command[]} commands @param {{hint?: string, node?: string}} options
 */
export async function runTask(title, commands, { hint, node } = {}) {
    /** @type {Task} */
    const task = { title, state: "running", started: Date.now(), steps: new Map(), notes: [], hint,
                   upload: commands.some(({ files }) => files?.length) ? new AbortController() : undefined };
    const timer = setInterval(() => document.querySelector("dialog") && redraw(), REDRAW_MS);
    store.tasks.add(task);
    showTask(task);
    const applies = commands.length > 1 && commands.at(-1)?.words[0] === "apply";
    const { ok, problem, message } =
        await change(commands, item => record(task, item, applies), { node, signal: task.upload?.signal });
    if (problem)
        task.notes.push(message, _("If the command has started, it continues on the node. See the events."));
    clearInterval(timer);
    task.state = ok ? "done" : "failed";
    store.generation++;
    refresh();
}

/**
 * Asks before running the commands.
 * @param {{title: string, label: string, body: () => Child, commands: () => Command[], danger?: boolean,
 *          ready?: () => unknown, hint?: string, node?: string, after?: () => unknown}} action
 */
export const confirmTask = ({ title, label, body, commands, danger, ready = () => true, hint, node, after }) =>
    openDialog(close => ({
        title,
        body: body(),
        buttons: button(label, async () => {
            close();
            await runTask(title, commands(), { hint, node });
            after?.();
        }, { kind: danger ? "danger" : "primary", disabled: !ready() }),
    }));
