/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest manual WHAT: what `make install` and the tests generate from the command table. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "installer/cli/command_line.h"
#include "installer/cli/subcommand.h"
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
        json_array_append_new(
            list, json_pack("{s:s,s:b,s:o}", "name", command->name, "hidden", command->hidden, "options", options));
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

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    char **words;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count < 0)
        return RF_USAGE;
    rf_error *error = NULL;
    if (count > 1 && strcmp(words[0], "parse") == 0)
        return parse(count - 1, words + 1, &error) < 0 ? rf_say_error(error) : RF_OK;
    if (count == 2 && strcmp(words[0], "pages") == 0)
        return rf_manual_write(words[1], &error) < 0 ? rf_say_error(error) : RF_OK;
    for (size_t i = 0; count == 1 && i < RF_COUNT(documents); i++) {
        if (strcmp(words[0], documents[i].name) != 0)
            continue;
        rf_autofree char *text = documents[i].text();
        fputs(text, stdout);
        return RF_OK;
    }
    return rf_say_usage(self, "expected one of the documents below");
}

const struct rf_subcommand rf_cmd_manual = {
    .name = "manual",
    .usage = "pages DIR | bash-completion | zsh-completion | commands | parse -- COMMAND…",
    .summary = "generate the manual pages, shell completion or a JSON list of the commands",
    .hidden = true,
    .run = run,
};
