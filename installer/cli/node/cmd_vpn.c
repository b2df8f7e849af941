/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest vpn show PEER: what that peer's device is given. */
#include "base/core/memory.h"
#include "base/run/command.h"
#include "installer/cli/json_output.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/network/vpn.h"

#include <string.h>

struct options {
    bool qr, json;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, qr, "qr", "print a QR code for the WireGuard mobile app"),
    RF_OPTION_FLAG(struct options, json, "json", "print the peer's name and configuration as JSON"),
    {0}};

/* As blocks on the terminal, the text on standard input: it holds the peer's private key. */
static int print_code(const char *text, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    struct rf_command command = {
        .argv = RF_ARGV("qrencode", "--type=ansiutf8"), .input = text, .input_size = strlen(text), .secret = true};
    rf_autoresult struct rf_result result = {0};
    if (rf_run(runner, &command, &result, err) < 0)
        return -1;
    fputs(result.out, stdout);
    explicit_bzero(result.out, result.out_size);
    return 0;
}

/* Adds "qr": the rows of the code without its margin, with "1" for a dark module and "0" for a light one. */
static int add_code(json_t *document, const char *text, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    struct rf_command command = {.argv = RF_ARGV("qrencode", "--type=ascii", "--margin=0"),
                                 .input = text,
                                 .input_size = strlen(text),
                                 .secret = true};
    rf_autoresult struct rf_result result = {0};
    if (rf_run(runner, &command, &result, err) < 0)
        return -1;
    json_t *rows = json_array();
    for (char *rest = result.out, *row; (row = strsep(&rest, "\n")) && *row;) {
        const size_t width = strlen(row) / 2; /* qrencode prints each module twice */
        for (size_t i = 0; i < width; i++)
            row[i] = row[2 * i] == '#' ? '1' : '0';
        json_array_append_new(rows, json_stringn(row, width));
    }
    explicit_bzero(result.out, result.out_size);
    return json_object_set_new(document, "qr", rows);
}

static int print_document(const char *peer, const char *text, bool qr, rf_error **err)
{
    rf_autojson json_t *document = json_pack("{s:s,s:s}", "peer", peer, "configuration", text);
    if (qr && add_code(document, text, err) < 0)
        return -1;
    rf_print_json(json_incref(document));
    return 0;
}

static int show(const char *peer, const struct options *options, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autosecret char *text = NULL;
    if (rf_on_node_open(&node, err) < 0 || rf_vpn_peer_text(node.model, peer, &text, err) < 0)
        return -1;
    if (options->json)
        return print_document(peer, text, options->qr, err);
    if (options->qr)
        return print_code(text, err);
    fputs(text, stdout);
    return 0;
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    char **words;
    int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1)
        return rf_say_usage(self, count ? "expected only one peer" : "expected a peer");
    rf_error *error = NULL;
    return show(words[0], &options, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_vpn_show = {
    .name = "vpn show",
    .usage = "[--qr] [--json] PEER",
    .summary = "print a VPN peer's WireGuard configuration or QR code",
    .options = known,
    .help = "On a computer, import the output into WireGuard as PEER.conf; on a phone, scan the QR code.\n"
            "The output contains the peer's private key: do not share it with anyone else.\n",
    .run = run,
};
