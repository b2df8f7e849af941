/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest image inspect: what an ISO holds, secrets redacted. */
#include "image/medium/image.h"
#include "installer/cli/frame.h"

struct options {
    bool verify, spdx;
};

static int run(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const struct rf_inspect_options asked = {.iso = call->words[0], .verify = options->verify};
    rf_autojson json_t *inspected = NULL;
    if (rf_image_inspect_json(&asked, &inspected, err) < 0)
        return -1;
    rf_autojson json_t *bill = options->spdx ? rf_image_spdx(json_object_get(inspected, "manifest")) : NULL;
    rf_autofree char *text = bill || call->json ? rf_json_text(bill ?: inspected) : rf_image_inspect_text(inspected);
    fputs(text, stdout);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_image_inspect = {
    RF_COMMAND("image inspect", "[--json | --spdx] [--verify] ISO", run),
    .summary = "show an ISO's versions, checksums and profile (secrets redacted)",
    RF_OPTIONS(RF_OPTION_JSON("print all details as JSON"),
               RF_FLAG(verify, "verify", "verify the SHA-256 checksum of every payload"),
               RF_FLAG(spdx, "spdx", "print the bill of materials as SPDX 2.3 JSON")),
    .words = {1, 1, "expected one ISO"},
    .effects = RF_USES_FILES,
};
