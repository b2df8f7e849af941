// SPDX-License-Identifier: GPL-3.0-or-later
// Shows a plan and applies it: for a form, an edited profile, or a new disk.

import { on, query, read } from "../lib/commands.js";
import { h } from "../lib/dom.js";
import { _, errorText } from "../lib/format.js";
import { redraw } from "../lib/store.js";
import { adminButton, alert, busy, icon, subtle } from "../lib/widgets.js";
import { valueList } from "./changes.js";
import { checkbox, field, openDialog } from "./dialog.js";
import { diff } from "./diff.js";
import { runTask } from "./task.js";

/** @type {Command} */
const APPLY_STORED = { words: ["apply", "--json", "--node"] };

/**
 * Completes an action without a plan of its own. It adds no disk, starts no guest that someone has shut down, and
 * resets no change by hand. It does not wait for a guest that was unhealthy before.
 * @type {Command}
 */
export const FOLLOW_UP = { words: [...APPLY_STORED.words, "--unattended", "--skip-unhealthy"] };

/**
 * `text` replaces the `stored` profile, whose checksum is `base`.
 * @typedef {{steps: Step[], errors: ProfileError[], warnings: string, disks: NewDisk[], stored: string, base: string,
 *            text?: string}} Plan
 */

/** @param {NewDisk[]} disks */
const diskWarning = disks => disks.length > 0 &&
    alert("warning", _("These disks are added to the arrays and overwritten"),
          disks.map(disk => h("div", {}, `${disk.name}: ${disk.identity}`)));

/**
 * `status` fails if the stored profile is invalid.
 * @param {string} [node] @returns {Promise<NewDisk[]>}
 */
const newDisks = node =>
    query(on(node, ["status", "--json", "--recorded"])).then(status => status.storage.joining, () => []);

/** @param {string} [text] default: the stored profile @param {string} [node] @returns {Promise<Plan>} */
async function planText(text, node) {
    const [{ text: stored, sha256: base }, disks] =
        await Promise.all([query(on(node, ["profile", "show", "--json"])), newDisks(node)]);
    const { ok, output, message } = await read(on(node, ["plan", "--json", "-"]), { input: text ?? stored });
    if (!output)
        throw new Error(message);
    const answer = JSON.parse(output);
    return { steps: ok ? answer.filter((/** @type {Step} */ step) => !step.done) : [], errors: ok ? [] : answer.errors,
             warnings: ok ? message : "", disks, stored, base, text };
}

/** @param {Edit} edit @param {Command["words"]} options */
const editCommand = ({ command, target, values, base }, ...options) => ({
    words: [...command, "--json", ...options, ...base ? ["--replaces", base] : [], "--", ...target ? [target] : [],
            ...values ? ["-"] : []],
    input: JSON.stringify(values),
});

/** @param {Edit} edit @param {boolean} uploaded whether the uploads are on the node by then */
const likeOptions = ({ like = [] }, uploaded) =>
    like.filter(file => uploaded || typeof file === "string").flatMap(file => ["--like", file]);

/** @param {string[]} words a dry run @param {string} [node] @param {string} [input] @returns {Promise<Plan>} */
async function planWith(words, node, input) {
    const [answer, disks] = await Promise.all([query(on(node, words), { input }), newDisks(node)]);
    return { steps: [], errors: [], warnings: "", ...answer, stored: answer.before, disks };
}

/** @param {Edit} edit */
function planEdit(edit) {
    const { words, input } = editCommand(edit, "--dry-run", ...likeOptions(edit, false));
    return planWith(words.map(String), edit.node, input);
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
function stepList({ steps, warnings, disks }) {
    const rest = steps.filter(step => !step.changes);
    const none = rest.length < steps.length ? _("No further step is needed.") : _("There is nothing to do.");
    return [
        warnings && alert("warning", _("Warnings"), h("div.rf-message", {}, warnings)),
        diskWarning(disks),
        h("strong", {}, rest.length ? _("Steps") : none),
        h("ul.rf-steps", { id: "plan" }, rest.sort((a, b) => Number(!a.destroys) - Number(!b.destroys)).map(step =>
            h("li", {}, icon(step.destroys ? "danger" : "unknown"), h("div", {}, step.title,
              step.destroys && h("div", {}, h("strong", {}, _("Destroys: $0", step.destroys))))))),
    ];
}

/**
 * The plan is made again when the admin confirms, because disks and the stored profile may have changed meanwhile.
 * `checked` gets the errors instead of the dialog, and `back` follows if nothing is applied.
 * @param {{title: string, makePlan: () => Promise<Plan>, commands: (plan: Plan) => Command[], base?: string,
 *          node?: string, note?: string | false, hint?: string, checked?: (errors: ProfileError[]) => void,
 *          back?: () => void}} request
 */
function review({ title, makePlan, commands, base, node, note, hint, checked, back }) {
    const agreed = field(false);
    /** @type {Plan | null} */
    let plan = null;
    let failure = "", changed = false, cancelled = false, applied = false;

    /** @param {Plan} [confirmed] */
    async function load(confirmed) {
        plan = null;
        redraw();
        try {
            plan = await makePlan();
            checked?.(plan.errors);
            changed = confirmed !== undefined && consent(confirmed) !== consent(plan);
            agreed.value = false;
            if (confirmed && !changed && !cancelled) {
                applied = true;
                close();
                runTask(title, commands(plan), { node, hint });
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
            closeLabel: back && _("Back"),
            body: [
                changed && alert("warning", _("The plan has changed. Review it again.")),
                overwrites && alert("warning", _("The stored profile has changed since you began editing"),
                                    _("Applying your text undoes those changes.")),
                note && alert("info", note),
                valueList(shown.steps.flatMap(step => step.changes ?? [])),
                stepList(shown),
                shown.text !== undefined && changes(shown.stored, shown.text),
            ],
            buttons: [risky && checkbox(_("I have read the warnings"), agreed),
                      adminButton(_("Apply"), () => load(shown),
                                  { kind: risky ? "danger" : "primary", disabled: risky && !agreed.value })],
        };
    }

    const close = openDialog(view, () => {
        cancelled = true;
        if (!applied)
            back?.();
    });
    load();
}

/**
 * @param {string} base the stored text when editing began
 * @param {string} text @param {(errors: ProfileError[]) => void} checked
 */
export const reviewProfile = (base, text, checked) => review({
    title: _("Apply the profile"), base, checked, makePlan: () => planText(text),
    commands: plan => [{ words: ["apply", "--json", "--replaces", plan.base, "-"], input: text }],
});

/** @param {string} title @param {string} [node] */
export const reviewStored = (title, node) =>
    review({ title, node, makePlan: () => planText(undefined, node), commands: () => [APPLY_STORED] });

export const acceptDisks = () => reviewStored(_("Accept disk"));

/**
 * `then` are commands that follow the edit. The profile may change during their upload; an edit without risks then
 * still applies, and is refused only if it has one by that time.
 * @param {string} title @param {Edit} edit
 * @param {{then?: Command[], checked?: (errors: ProfileError[]) => void, back?: () => void}} options
 */
export const reviewEdit = (title, edit, { then = [], ...options } = {}) => review({
    title, ...options, node: edit.node, makePlan: () => planEdit(edit),
    note: edit.like?.some(file => typeof file !== "string") &&
        _("After the upload, the VM's own disks and hardware fill in what you have left empty."),
    hint: then.length ? _("If the guest has been added, click Install on its page to try again.") : undefined,
    commands({ base, steps }) {
        const risky = steps.some(step => step.destroys), uploads = then.some(({ files }) => files?.length);
        return [editCommand({ ...edit, base: uploads && !risky ? undefined : base }, "--yes",
                            ...risky ? ["--accept-risks"] : [], ...likeOptions(edit, true)), ...then];
    },
});

/** @param {string} name @param {string} copy @param {{node?: string, back: () => void}} options */
export const reviewClone = (name, copy, options) => review({
    title: _("Clone $0", name), ...options,
    makePlan: () => planWith(["guest", "clone", "--dry-run", "--json", "--", name, copy], options.node),
    note: _("It has the same hostname, keys and passwords. Change them afterwards."),
    commands: () => [{ words: ["guest", "clone", "--", name, copy] }, FOLLOW_UP],
});
