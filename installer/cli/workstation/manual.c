/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The manual pages, in the macros of groff_man(7). */
#include "installer/cli/workstation/manual.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/cli/subcommand.h"

#include <ctype.h>
#include <string.h>
#include <sys/stat.h>

/* One line of text. A leading \& keeps it from being read as a request. */
static void put_line(char **page, const char *text)
{
    static const char *const escapes[][2] = {{"\\", "\\e"},  {"-", "\\-"},   {"'", "\\(aq"}, {"`", "\\(ga"},
                                             {"~", "\\(ti"}, {"^", "\\(ha"}, {"…", "..."}};
    rf_autofree char *escaped = rf_strdup(text);
    for (size_t i = 0; i < RF_COUNT(escapes); i++) {
        rf_autofree char *before = RF_STEAL(escaped);
        escaped = rf_replace(before, escapes[i][0], escapes[i][1]);
    }
    rf_append(page, "%s%s\n", *escaped == '.' ? "\\&" : "", escaped);
}

static void put_sentence(char **page, const char *phrase)
{
    rf_autofree char *sentence = rf_format("%c%s.", toupper((unsigned char)*phrase), phrase + 1);
    put_line(page, sentence);
}

static char *begin_page(const char *name, const char *summary)
{
    rf_autofree char *title = rf_strdup(name), *line = rf_format("%s - %s", name, summary);
    for (char *c = title; *c; c++)
        *c = (char)toupper((unsigned char)*c);
    char *page =
        rf_format(".TH %s 1 \"\" \"Richtfest " RF_VERSION "\" \"Richtfest Manual\"\n.nh\n.ad l\n.SH NAME\n", title);
    put_line(&page, line);
    return page;
}

/* An indented line is an example; a line that follows a full stop starts a paragraph. */
static void put_help(char **page, const char *help)
{
    rf_autofree char *copy = rf_strdup(help);
    bool paragraph = true;
    for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
        if (!*line)
            continue;
        const bool example = *line == ' ';
        rf_append(page, "%s", example ? ".IP\n" : paragraph ? ".PP\n" : "");
        put_line(page, line + strspn(line, " "));
        paragraph = example || line[strlen(line) - 1] == '.';
    }
}

static char *page_name(const struct rf_subcommand *command)
{
    rf_autofree char *words = rf_format("richtfest %s", command->name);
    return rf_replace(words, " ", "-");
}

static char *command_page(const struct rf_subcommand *command)
{
    rf_autofree char *name = page_name(command);
    char *page = begin_page(name, command->summary);
    rf_append(&page, ".SH SYNOPSIS\n.B richtfest %s\n", command->name);
    if (*command->usage)
        put_line(&page, command->usage);
    rf_append(&page, ".SH DESCRIPTION\n");
    put_sentence(&page, command->summary);
    put_help(&page, command->help);
    for (const struct rf_option *option = command->options; option && option->name; option++) {
        rf_autofree char *escaped = rf_replace(option->name, "-", "\\-");
        rf_append(&page, "%s.TP\n\\fB\\-\\-%s\\fR", option == command->options ? ".SH OPTIONS\n" : "", escaped);
        rf_append(&page, option->value ? " \\fI" : "\n");
        if (option->value)
            put_line(&page, option->value);
        rf_append(&page, "\\fR");
        put_sentence(&page, option->help);
    }
    rf_append(&page, ".SH SEE ALSO\n.BR richtfest (1)\n");
    return page;
}

static char *main_page(void)
{
    char *page = begin_page("richtfest", "install a KVM/libvirt server and its guests from a YAML profile");
    rf_append(&page, ".SH SYNOPSIS\n.B richtfest\n.I COMMAND\n.RI [ ARGUMENT ...]\n.br\n.B richtfest help\n"
                     ".RI [ COMMAND ]\n.br\n.B richtfest \\-\\-version\n.SH DESCRIPTION\n"
                     "Richtfest turns a server into a KVM/libvirt node with software RAID and running guests.\n"
                     "A profile describes the node, and an ISO installs it unattended:\n");
    put_help(&page, "  richtfest new customer.yaml\n  sudo richtfest image build\n"
                    "  richtfest image customize --profile customer.yaml --output customer.iso richtfest.iso\n");
    rf_append(&page, ".SH COMMANDS\n");
    for (size_t i = 0; rf_command_at(i); i++) {
        const struct rf_subcommand *command = rf_command_at(i);
        rf_autofree char *name = page_name(command), *escaped = rf_replace(name, "-", "\\-");
        if (command->hidden)
            continue;
        rf_append(&page, ".TP\n.BR %s (1)\n", escaped);
        put_sentence(&page, command->summary);
    }
    rf_append(&page, ".SH EXIT STATUS\n.TP\n0\nSuccess.\n.TP\n1\nInvalid input, such as a profile.\n"
                     ".TP\n2\nRefused or postponed.\n.TP\n3\nThe operation failed.\n"
                     ".TP\n64\nUsage error.\n"
                     ".SH ENVIRONMENT\n.TP\n.B RICHTFEST_RECIPES\nThe directory with the guest recipes.\n"
                     ".SH SEE ALSO\nThe manual is in\n.I share/doc/richtfest\nbelow the installation prefix.\n"
                     ".B richtfest docs profile\nprints the profile reference.\n");
    return page;
}

static int write_page(const char *directory, const char *name, char *text, rf_error **err)
{
    rf_autofree char *page = text, *path = rf_format("%s/%s.1", directory, name);
    return rf_write_file(path, page, strlen(page), 0644, err);
}

int rf_manual_write(const char *directory, rf_error **err)
{
    umask(022);
    if (rf_make_dirs(directory, 0755, err) < 0)
        return -1;
    for (size_t i = 0; rf_command_at(i); i++) {
        rf_autofree char *name = page_name(rf_command_at(i));
        if (!rf_command_at(i)->hidden && write_page(directory, name, command_page(rf_command_at(i)), err) < 0)
            return -1;
    }
    return write_page(directory, "richtfest", main_page(), err);
}
