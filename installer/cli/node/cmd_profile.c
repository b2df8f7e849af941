/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest profile show. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/frame.h"

/* The profile is not parsed, so that an invalid one can be fetched and repaired. */
static int show(struct rf_call *call, rf_error **err)
{
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(RF_STATE_PROFILE, RF_PROFILE_MAX, &text, &size, err) < 0)
        return -1;
    if (!call->json) {
        fwrite(text, 1, size, stdout);
        return 0;
    }
    json_t *document = json_pack("{s:s,s:s%}", "path", RF_STATE_PROFILE, "text", text, size);
    if (!document)
        return rf_fail(err, RF_BAD_PROFILE, RF_STATE_PROFILE " is not valid UTF-8");
    rf_print_json(document);
    return 0;
}

const struct rf_subcommand rf_cmd_profile_show = {
    RF_COMMAND("profile show", "[--json]", show),
    .summary = "print the node's stored profile",
    .help = "URLs in the profile may contain tokens.\n",
    RF_ONLY_JSON("print the profile's path and text as JSON"),
    .access = RF_ACCESS_NODE,
    .effects = RF_READS_NODE | RF_REVEALS_SECRETS,
    .unaudited = true,
};
