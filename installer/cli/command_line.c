/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/command_line.h"

#include <ctype.h>
#include <limits.h>
#include <string.h>

/* The number of words of the command's name, or 0 if argv names another command. */
static int name_matches(const struct rf_subcommand *command, int argc, char **argv)
{
    const char *blank = strchr(command->name, ' ');
    if (!blank)
        return strcmp(argv[0], command->name) == 0;
    size_t first = (size_t)(blank - command->name);
    return argc > 1 && strncmp(argv[0], command->name, first) == 0 && argv[0][first] == '\0' &&
                   strcmp(argv[1], blank + 1) == 0
               ? 2
               : 0;
}

const struct rf_subcommand *rf_command_find(int argc, char **argv, int *ret_words)
{
    for (size_t i = 0; rf_command_at(i); i++)
        if ((*ret_words = name_matches(rf_command_at(i), argc, argv)))
            return rf_command_at(i);
    return NULL;
}

char *rf_command_arguments(const struct rf_subcommand *command)
{
    char *usage = rf_replace(command->usage, "[OPTION…]", "");
    for (const struct rf_option *option = command->options; option && option->name; option++) {
        if (!option->value)
            continue;
        rf_autofree char *before = usage, *spelled = rf_format("--%s %s", option->name, option->value);
        usage = rf_replace(before, spelled, "");
    }
    return usage;
}

/* An upper bound, because alternatives are added up. */
static int most_arguments(const struct rf_subcommand *command)
{
    rf_autofree char *usage = rf_command_arguments(command);
    int count = 0;
    if (strstr(usage, "…") || strstr(usage, "..."))
        return INT_MAX;
    for (char *rest = usage, *word; (word = strsep(&rest, " "));)
        count += isalpha((unsigned char)word[strspn(word, "[(")]) != 0;
    return count;
}

int rf_command_check(const struct rf_subcommand *command, int argc, char **argv, rf_error **err)
{
    const int count = rf_options_check(command->options, argc, argv, err);
    if (count < 0)
        return -1;
    return count > most_arguments(command) ? rf_fail(err, RF_USAGE, "too many arguments") : 0;
}
