// SPDX-License-Identifier: GPL-3.0-or-later
// A VPN peer's QR code, and the hand-over document.

import { query, read } from "../lib/commands.js";
import { h } from "../lib/dom.js";
import { _, errorText } from "../lib/format.js";
import { redraw } from "../lib/store.js";
import { adminButton, alert, busy, loaded } from "../lib/widgets.js";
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
