/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest manual WHAT: what `make install` and the tests generate from the command table. */
#include "base/core/json.h"
#include "installer/cli/command_line.h"
#include "installer/cli/frame.h"
#include "installer/cli/workstation/manual.h"

#include <string.h>

static char *commands(void)
{
    rf_autojson json_t *list = json_array();
    for (size_t i = 0; rf_command_at(i); i++) {
        const struct rf_subcommand *command = rf_command_at(i);
        json_t *options = json_array();
        for (const struct rf_option *option = command->options; option && option->name; option++)
            json_array_append_new(options, json_string(option->name));
        json_array_append_new(list, json_pack("{s:s,s:b,s:o,s:i}", "name", command->name, "hidden", command->hidden,
                                              "options", options, "effects", (int)command->effects));
    }
    return rf_json_text(list);
}

static const struct {
    const char *name;
    char *(*text)(void);
} documents[] = {{"commands", commands},
                 {"bash-completion", rf_completion_bash},
                 {"zsh-completion", rf_completion_zsh}};

static int parse(int argc, char **argv, rf_error **err)
{
    int words;
    const struct rf_subcommand *command = rf_command_find(argc, argv, &words);
    if (!command)
        return rf_fail(err, RF_USAGE, "unknown command");
    return rf_command_check(command, argc - words + 1, argv + words - 1, err);
}

static int run(struct rf_call *call, rf_error **err)
{
    if (call->count > 1 && strcmp(call->words[0], "parse") == 0)
        return parse(call->count - 1, call->words + 1, err);
    if (call->count == 2 && strcmp(call->words[0], "pages") == 0)
        return rf_manual_write(call->words[1], err);
    for (size_t i = 0; call->count == 1 && i < RF_COUNT(documents); i++) {
        if (strcmp(call->words[0], documents[i].name) != 0)
            continue;
        rf_autofree char *text = documents[i].text();
        fputs(text, stdout);
        return RF_OK;
    }
    return rf_wrong_words(call);
}

const struct rf_subcommand rf_cmd_manual = {
    RF_HIDDEN_COMMAND("manual", "pages DIR | bash-completion | zsh-completion | commands | parse -- COMMAND…", run),
    .summary = "generate the manual pages, shell completion or a JSON list of the commands",
    .words = {1, RF_MANY, "expected one of the documents below"},
    .effects = RF_USES_FILES,
};
