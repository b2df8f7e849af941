/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest image inspect: what an ISO holds, secrets redacted. */
#include "base/core/memory.h"
#include "image/medium/image.h"
#include "installer/cli/subcommand.h"

struct options {
    bool json, verify, spdx;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, json, "json", "print all details as JSON"),
    RF_OPTION_FLAG(struct options, verify, "verify", "verify the SHA-256 checksum of every payload"),
    RF_OPTION_FLAG(struct options, spdx, "spdx", "print the bill of materials as SPDX 2.3 JSON"),
    {0}};

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    char **words;
    int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1)
        return rf_say_usage(self, "expected one ISO");
    const struct rf_inspect_options asked = {.iso = words[0], .verify = options.verify};
    rf_autojson json_t *inspected = NULL;
    rf_error *error = NULL;
    if (rf_image_inspect_json(&asked, &inspected, &error) < 0)
        return rf_say_error(error);
    rf_autojson json_t *bill = options.spdx ? rf_image_spdx(json_object_get(inspected, "manifest")) : NULL;
    rf_autofree char *text = bill || options.json ? rf_json_text(bill ?: inspected) : rf_image_inspect_text(inspected);
    fputs(text, stdout);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_image_inspect = {
    .name = "image inspect",
    .usage = "[--json | --spdx] [--verify] ISO",
    .summary = "show an ISO's versions, checksums and profile (secrets redacted)",
    .options = known,
    .run = run,
};
