/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest vpn show PEER: what that peer's device is given. */
#include "base/core/memory.h"
#include "base/run/command.h"
#include "installer/cli/frame.h"
#include "installer/cli/prompt.h"
#include "postinstall/network/vpn.h"

struct options {
    bool qr;
};

static int print_document(struct rf_call *call, const char *text, bool qr, rf_error **err)
{
    rf_autojson json_t *document = json_pack("{s:s,s:s}", "peer", call->words[0], "configuration", text);
    if (qr && rf_add_qr_code(rf_call_runner(call), document, text, err) < 0)
        return -1;
    rf_print_json(json_incref(document));
    return 0;
}

static int show(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_autosecret char *text = NULL;
    if (rf_vpn_peer_text(call->node.model, call->words[0], &text, err) < 0)
        return -1;
    if (call->json)
        return print_document(call, text, options->qr, err);
    if (options->qr)
        return rf_print_qr_code(rf_call_runner(call), text, err);
    fputs(text, stdout);
    return 0;
}

const struct rf_subcommand rf_cmd_vpn_show = {
    RF_COMMAND("vpn show", "[--qr] [--json] PEER", show),
    .summary = "print a VPN peer's WireGuard configuration or QR code",
    .help = "On a computer, import the output into WireGuard as PEER.conf; on a phone, scan the QR code.\n"
            "The output contains the peer's private key: do not share it with anyone else.\n",
    RF_OPTIONS(RF_FLAG(qr, "qr", "print a QR code for the WireGuard mobile app"),
               RF_OPTION_JSON("print the peer's name and configuration as JSON")),
    .words = {1, 1, "expected a peer"},
    .too_many = "expected only one peer",
    .access = RF_ACCESS_OPEN,
    .effects = RF_REVEALS_SECRETS,
};
