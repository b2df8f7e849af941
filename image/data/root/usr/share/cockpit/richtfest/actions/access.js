// SPDX-License-Identifier: GPL-3.0-or-later
// A VPN peer's QR code, a staff account's password, and the hand-over document.

import { query, read, request } from "../lib/commands.js";
import { h } from "../lib/dom.js";
import { _, errorText } from "../lib/format.js";
import { redraw } from "../lib/store.js";
import { adminButton, alert, busy, facts, loaded } from "../lib/widgets.js";
import { download, field, openDialog, radios } from "./dialog.js";

const QUIET_ZONE = 4; // modules, as ISO/IEC 18004 requires

/** @param {string[]} rows */
function qrCode(rows) {
    const width = rows.length + 2 * QUIET_ZONE;
    const d = rows.flatMap((row, y) => [...row].map((module, x) =>
        module === "1" ? `M${x + QUIET_ZONE} ${y + QUIET_ZONE}h1v1h-1z` : "")).join("");
    return h("svg.rf-qr", { viewBox: `0 0 ${width} ${width}`, role: "img", "aria-label": _("QR code") },
             h("path", { d }));
}

/**
 * The private key is kept only while the dialog is open.
 * @param {string} peer
 */
export async function showPeer(peer) {
    /** @type {Source<{configuration: string, qr: string[]}>} */
    const answer = { data: null, error: null, at: 0 };
    const save = () => download(`${peer}.conf`, "application/octet-stream", answer.data?.configuration ?? "");
    openDialog(() => ({
        title: `VPN: ${peer}`,
        body: loaded(answer, ({ qr }) => [
            h("p", {}, _("Scan the code with the WireGuard app. It contains the device's private key.")), qrCode(qr)]),
        buttons: adminButton(_("Download configuration"), save, { disabled: !answer.data }),
        closeLabel: _("Close"),
    }));
    try {
        answer.data = await query(["vpn", "show", "--json", "--qr", "--", peer]);
    } catch (error) {
        answer.error = errorText(error);
    }
    redraw();
}

/**
 * The result has a dialog of its own, so that the password is not lost if the first is closed early.
 * @param {string} name
 */
export function newPassword(name) {
    const title = _("New password for $0", name);
    /** @param {{password: string, qr?: string[], warnings: string[]}} result */
    const shown = ({ password, qr, warnings }) => [
        warnings.map(warning => alert("warning", warning)),
        facts([[_("User"), name], [_("Password"), h("code", { id: "password" }, password)]]),
        h("p", {}, _("The password is shown only now.")),
        qr && [h("p", {}, _("Scan this with an authenticator app, for the one-time codes of this node.")), qrCode(qr)],
    ];
    const create = async () => {
        close();
        const body = await request(["staff", "password", "--json", "--", name])
            .then(result => () => shown(result), error => () => alert("danger", _("Failed"), errorText(error)));
        openDialog(() => ({ title, body: body(), closeLabel: _("Close") }));
    };
    const close = openDialog(() => ({
        title,
        body: _("The account gets a new password, and its sessions end."),
        buttons: adminButton(_("Create password"), create, { kind: "primary" }),
    }));
}

/** @param {Status} status */
export function handover(status) {
    const language = field(cockpit.language === "de" ? "de" : "en");
    let working = false, failure = "";
    const create = async () => {
        working = true;
        redraw();
        const { ok, output, message } = await read(["handover", "--language", language.value]);
        working = false;
        failure = ok ? "" : message;
        if (ok) {
            download(`${status.node.id}-handover-${language.value}.html`, "text/html", output);
            close();
        }
        redraw();
    };
    const close = openDialog(() => ({
        title: _("Hand-over document"),
        body: [_("A printable document for the customer: hardware, URLs, DNS records, client set-up and recovery."),
               radios(_("Language"), language, [["en", "English"], ["de", "Deutsch"]]),
               working ? busy(_("Working")) : failure && alert("danger", _("The command failed"), failure)],
        buttons: adminButton(_("Download"), create, { kind: "primary", disabled: working }),
    }));
}
