/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest docs WHAT: prints what the documentation generates from the tables. */
#include "installer/cli/frame.h"
#include "installer/cli/workstation/manual.h"
#include "postinstall/admission/require.h"
#include "postinstall/catalog/recipe.h"
#include "postinstall/model/record.h"

#include <string.h>

static char *schema(void)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autojson json_t *json = rf_recipes_json_schema(rf_recipes_dir(), &problems);
    rf_autofree char *warnings = rf_warnings_text(&problems);
    fputs(warnings, stderr);
    return rf_json_text(json);
}

static const struct {
    const char *name;
    char *(*text)(void);
} pages[] = {{"profile", rf_profile_reference},
             {"profile-schema", schema},
             {"commands", rf_command_reference},
             {"files", rf_record_reference},
             {"preconditions", rf_require_reference}};

static int run(struct rf_call *call, rf_error **err)
{
    (void)err;
    for (size_t i = 0; i < RF_COUNT(pages); i++) {
        if (strcmp(call->words[0], pages[i].name) != 0)
            continue;
        rf_autofree char *text = pages[i].text();
        fputs(text, stdout);
        return RF_OK;
    }
    return rf_wrong_words(call);
}

const struct rf_subcommand rf_cmd_docs = {
    RF_HIDDEN_COMMAND("docs", "profile|profile-schema|commands|files|preconditions", run),
    .summary = "print a generated page of the reference, or the profile's JSON Schema",
    .words = {1, 1, "expected profile, profile-schema, commands, files or preconditions"},
    .effects = RF_READS_NODE,
};
