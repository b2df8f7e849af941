// SPDX-License-Identifier: GPL-3.0-or-later
// Shows a plan and applies it: for an edited profile, or for a new disk.

import { query, read } from "../lib/commands.js";
import { h } from "../lib/dom.js";
import { _, errorText } from "../lib/format.js";
import { redraw, store } from "../lib/store.js";
import { adminButton, alert, busy, icon, subtle } from "../lib/widgets.js";
import { checkbox, field, openDialog } from "./dialog.js";
import { diff } from "./diff.js";
import { runTask } from "./task.js";

/** @type {Command} */
export const APPLY_STORED = { words: ["apply", "--json", "--node"] };

/** @typedef {{steps: Step[], errors: ProfileError[], warnings: string, disks: NewDisk[], stored: string}} Plan */

/** @param {NewDisk[]} disks */
const diskWarning = disks => disks.length > 0 &&
    alert("warning", _("These disks are added to the arrays and overwritten"),
          disks.map(disk => h("div", {}, `${disk.name}: ${disk.identity}`)));

/** Applying any profile also adds the disks that are waiting. */
export const newDiskWarning = () => diskWarning(store.status.data?.storage.joining ?? []);

/** @param {string} [text] default: the stored profile @returns {Promise<Plan>} */
async function makePlan(text) {
    const [{ text: stored }, status] = await Promise.all([
        query(["profile", "show", "--json"]),
        query(["status", "--json", "--recorded"]).catch(() => null), // fails if the stored profile is invalid
    ]);
    const { ok, output, message } = await read(["plan", "--json", "-"], { input: text ?? stored });
    if (!output)
        throw new Error(message);
    const answer = JSON.parse(output);
    return { steps: ok ? answer.filter((/** @type {Step} */ step) => !step.done) : [], errors: ok ? [] : answer.errors,
             warnings: ok ? message : "", disks: status?.storage.joining ?? [], stored };
}

/**
 * What the admin has agreed to.
 * @param {Plan} plan
 */
const consent = ({ stored, disks, steps, errors }) =>
    JSON.stringify([stored, disks, errors, steps.filter(step => step.destroys)]);

/** @param {string} before @param {string} after */
function changes(before, after) {
    const lines = diff(before, after), kinds = { "+": "rf-added", "-": "rf-removed", " ": "" };
    return lines.length
        ? h("pre.rf-diff", {}, lines.map(({ sign, text }) => h(`div.${kinds[sign]}`, {}, `${sign} ${text}`)))
        : subtle(_("The profile is unchanged."));
}

/** @param {Plan} plan */
const stepList = ({ steps, warnings, disks }) => [
    warnings && alert("warning", _("Warnings"), h("div.rf-message", {}, warnings)),
    diskWarning(disks),
    h("strong", {}, steps.length ? _("Steps") : _("There is nothing to do.")),
    h("ul.rf-steps", { id: "plan" }, [...steps].sort((a, b) => Number(!a.destroys) - Number(!b.destroys)).map(step =>
        h("li", {}, icon(step.destroys ? "danger" : "unknown"),
          h("div", {}, step.title, step.destroys && h("div", {}, h("strong", {}, _("Destroys: $0", step.destroys))))))),
];

/**
 * The plan is made again when the admin confirms, because disks and the stored profile may have changed meanwhile.
 * @param {{title: string, text?: string, base?: string, checked?: (errors: ProfileError[]) => void}} request
 */
function review({ title, text, base, checked }) {
    const agreed = field(false);
    /** @type {Plan | null} */
    let plan = null;
    let failure = "", changed = false, cancelled = false;

    /** @param {Plan} [confirmed] */
    async function load(confirmed) {
        plan = null;
        redraw();
        try {
            plan = await makePlan(text);
            checked?.(plan.errors);
            changed = confirmed !== undefined && consent(confirmed) !== consent(plan);
            agreed.value = false;
            if (confirmed && !changed && !cancelled) {
                close();
                runTask(title, [text === undefined ? APPLY_STORED : { words: ["apply", "--json", "-"], input: text }]);
            } else if (checked && plan.errors.length) {
                close();
            }
        } catch (error) {
            failure = errorText(error);
        }
        redraw();
    }

    /** @returns {DialogView} */
    function view() {
        const shown = plan;
        failure ||= shown?.errors.map(error => error.message).join("\n") ?? "";
        if (failure || !shown)
            return { title, body: failure ? alert("danger", _("There is no plan"), failure) : busy(_("Planning…")) };
        const overwrites = base !== undefined && base !== shown.stored;
        const risky = overwrites || shown.disks.length > 0 || shown.steps.some(step => step.destroys);
        return {
            title,
            wide: true,
            body: [
                changed && alert("warning", _("The plan has changed. Review it again.")),
                overwrites && alert("warning", _("The stored profile has changed since you began editing"),
                                    _("Applying your text undoes those changes.")),
                text !== undefined && changes(shown.stored, text),
                stepList(shown),
            ],
            buttons: [risky && checkbox(_("I have checked what is overwritten"), agreed),
                      adminButton(_("Apply"), () => load(shown),
                                  { kind: risky ? "danger" : "primary", disabled: risky && !agreed.value })],
        };
    }

    const close = openDialog(view, () => { cancelled = true; });
    load();
}

/**
 * @param {string} base the stored text when editing began
 * @param {string} text @param {(errors: ProfileError[]) => void} checked
 */
export const reviewProfile = (base, text, checked) => review({ title: _("Apply the profile"), base, text, checked });

export const acceptDisks = () => review({ title: _("Accept disk") });
