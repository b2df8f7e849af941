// SPDX-License-Identifier: GPL-3.0-or-later
// `guest recover`: for one guest, or for all guests of a node that is down.

import { on, query } from "../lib/commands.js";
import { h } from "../lib/dom.js";
import { _, dateTime, errorText } from "../lib/format.js";
import { redraw } from "../lib/store.js";
import { adminButton, alert, loaded, subtle } from "../lib/widgets.js";
import { checkbox, field, openDialog } from "./dialog.js";
import { runTask } from "./task.js";

/**
 * @typedef {{id: string, kind: string, state: string, time: number, undated?: boolean, remark?: string}} Candidate
 * @typedef {{steps: string[], doubts: string[], safe: boolean, choice: {candidate: Candidate}}} RecoveryPlan
 * @typedef {{guest: string, plans: RecoveryPlan[], candidates?: Candidate[], notes?: string[], refusal?: string,
 *            silent?: {kind: string, place: string, reason: string}[]}} Found
 * @typedef {{guests: Found[], off?: string, takeover: boolean}} Recovery
 */

/** @param {Candidate} candidate */
function candidateText({ id, kind, state, time, undated, remark }) {
    const kinds = { present: _("Present disks"), kept: _("Kept disks"), copy: _("Copy"), backup: _("Backup"),
                    offsite: _("Off-site backup"), shared: _("Shared disks"), surviving: _("Surviving disks") };
    return [undated ? _("Unknown") : dateTime(time), /** @type {Record<string, string>} */ (kinds)[kind] ?? kind, id,
            remark ?? (state !== "usable" && state)].filter(Boolean).join(" · ");
}

/** @param {Found} found @param {string} use @param {(id: string) => void} choose */
function candidateList({ candidates = [], plans }, use, choose) {
    const chosen = use || plans[0]?.choice.candidate.id;
    const onchange = (/** @type {{target: HTMLSelectElement}} */ event) => choose(event.target.value);
    return candidates.length > 0 && h("label.rf-field.rf-select", {}, h("strong", {}, _("Data, newest first")),
        h("span.pf-v6-c-form-control", {}, h("select", { name: "use", onchange },
            !chosen && h("option", { value: "" }, "–"),
            candidates.map(one => h("option", { value: one.id, selected: one.id === chosen }, candidateText(one))))));
}

/**
 * Whether the plan passes over newer data that is usable.
 * @param {Found} found
 */
const goesBack = ({ candidates = [], plans: [plan] }) => Boolean(plan) &&
    candidates.some(({ state, time }) => state === "usable" && time > plan.choice.candidate.time);

/** @param {Found} found @returns {Child} */
const planView = ({ guest, plans: [plan], notes = [], silent = [], refusal }) => [
    refusal && alert("danger", _("$0 cannot be recovered this way", guest), refusal),
    plan && [h("strong", {}, _("Steps for $0", guest)),
             h("ol.rf-numbered", {}, plan.steps.map(step => h("li", {}, step))),
             plan.doubts.map(doubt => alert("warning", doubt))],
    silent.map(({ kind, place, reason }) => subtle(_("Not searched: $0", `${kind} ${place} (${reason})`))),
    notes.map(note => subtle(note)),
];

/**
 * What the admin has agreed to. The time of a running guest's disks advances, so the steps' texts are left out.
 * @param {Recovery} recovery
 */
const consent = ({ guests, off, takeover }) => JSON.stringify([off, takeover, guests.map(({ guest, plans: [plan] }) =>
    [guest, plan?.choice.candidate.id, plan?.steps.length, plan?.doubts.length, plan?.safe])]);

/**
 * The plan is made again when the admin confirms, because newer data may have appeared meanwhile.
 * @param {string} title @param {{guest?: string, from?: string, node?: string}} request
 */
function review(title, { guest, from, node }) {
    /** @type {Source<Recovery>} */
    let source, use = "", changed = false, cancelled = false;
    const agreed = field(false), off = field(false);
    const command = (/** @type {string | undefined} */ silent, /** @type {string[]} */ ...options) => [
        "guest", "recover", "--json", ...options, ...silent ? ["--from", silent] : [], ...use ? ["--use", use] : [],
        ...guest ? ["--", guest] : []];

    async function load() {
        const loading = source = { data: /** @type {Recovery | null} */ (null), error: "", at: 0 };
        agreed.value = off.value = changed = false;
        redraw();
        await query(on(node, command(from, "--dry-run")))
            .then(data => { loading.data = data; }, error => { loading.error = errorText(error); });
        redraw();
        return loading.data;
    }

    /** @param {Recovery} shown */
    async function confirm(shown) {
        const present = await load();
        changed = Boolean(present && consent(present) !== consent(shown));
        if (!present || changed || cancelled)
            return;
        const unsafe = shown.guests.some(({ plans }) => plans[0]?.safe === false);
        close();
        runTask(title, [{ words: command(shown.off, "--yes", ...unsafe ? ["--discard-newer"] : []) }], { node });
    }

    const choose = (/** @type {string} */ id) => {
        use = id;
        load();
    };
    load();
    const close = openDialog(() => {
        const shown = source.data, plans = shown?.guests.flatMap(found => found.plans.slice(0, 1)) ?? [];
        const doubtful = plans.some(plan => plan.doubts.length) || shown?.guests.some(goesBack);
        const ready = (plans.length || shown?.takeover) && (!doubtful || agreed.value) && (!shown?.off || off.value);
        return { title, wide: true, body: loaded(source, ({ guests, off: silent, takeover }) => [
            changed && alert("warning", _("The plan has changed. Review it again.")),
            guest && candidateList(guests[0], use, choose),
            h("div", {}, guests.some(goesBack) && alert("warning", _("The guest continues without its newer data."))),
            guests.map(planView),
            takeover && h("p", {}, _("This node becomes the cluster's leader.")),
            h("p", {}, _("No disk is deleted.")),
            silent && [alert("warning", _("If $0 is only cut off, its guests run twice.", silent)),
                       checkbox(_("I have made sure that $0 is powered off", silent), off)],
        ]), buttons: [doubtful && checkbox(_("I have read the warnings"), agreed),
                      adminButton(_("Recover"), () => shown && confirm(shown), { kind: "danger", disabled: !ready })] };
    }, () => { cancelled = true; });
}

/** @param {string} guest @param {string} [node] where the command runs */
export const recoverGuest = (guest, node) => review(_("Recover $0", guest), { guest, node });

/** @param {string} from */
export const recoverNode = from => review(_("Recover the guests of $0", from), { from });
