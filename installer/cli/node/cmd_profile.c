/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest profile show. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/json_output.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"

struct options {
    bool json;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, json, "json", "print the profile's path and text as JSON"),
    {0}};

/* The profile is not parsed, so that an invalid one can be fetched and repaired. */
static int show(bool as_json, rf_error **err)
{
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_node_check(err) < 0 || rf_read_file(RF_STATE_PROFILE, RF_PROFILE_MAX, &text, &size, err) < 0)
        return -1;
    if (!as_json) {
        fwrite(text, 1, size, stdout);
        return 0;
    }
    json_t *document = json_pack("{s:s,s:s%}", "path", RF_STATE_PROFILE, "text", text, size);
    if (!document)
        return rf_fail(err, RF_BAD_PROFILE, RF_STATE_PROFILE " is not valid UTF-8");
    rf_print_json(document);
    return 0;
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    return show(options.json, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_profile_show = {
    .name = "profile show",
    .usage = "[--json]",
    .summary = "print the node's stored profile",
    .options = known,
    .help = "URLs in the profile may contain tokens.\n",
    .run = run,
};
