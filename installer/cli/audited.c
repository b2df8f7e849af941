/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/audited.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/http/fetch.h"
#include "installer/cli/command_line.h"
#include "installer/cli/frame.h"
#include "installer/run/actor.h"
#include "installer/run/audit.h"

#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

static bool is_logged(const struct rf_subcommand *command, int argc, char **argv)
{
    const unsigned harmless = RF_READS_NODE | RF_USES_FILES;
    return !command->hidden && !command->unaudited && (rf_command_effects(command, argc, argv) & ~harmless);
}

/* The node's own timers and units have the event log, and a fleet request has an entry of its own. */
static bool by_node(void)
{
    rf_autofree char *unit = rf_actor_unit();
    return fnmatch("richtfest-*.service", unit, 0) == 0 && !getenv("SUDO_USER");
}

/* Pasted in place of its file's name, or in the options of another program, such as restic. */
static bool is_secret(const char *word, const char *previous)
{
    if (fnmatch("*@(passw|secret|token)*=*", word, FNM_EXTMATCH | FNM_CASEFOLD) == 0 && !strstr(word, "://"))
        return true;
    if (fnmatch("?(*.)settings*=*", word, FNM_EXTMATCH) == 0) /* the entry for the profile's change has them, masked */
        return true;
    return fnmatch("--*passw*([!=])", previous, FNM_EXTMATCH) == 0 || strstr(word, "RICHTFEST-TICKET-") ||
           strstr(word, "AGE-SECRET-KEY-") || strchr(word, '\n');
}

static const char *url_in(const char *word)
{
    const char *start = strstr(word, "://");
    while (start && start > word && isalnum((unsigned char)start[-1]))
        start--;
    return start;
}

/* Any part of a URL but its host may be a token, such as the path of a share link. */
char *rf_audited_line(const struct rf_subcommand *command, int argc, char **argv)
{
    char *line = rf_format("richtfest %s", command->name);
    for (int i = 1; i < argc; i++) {
        if (is_secret(argv[i], argv[i - 1])) {
            rf_append(&line, " (hidden)");
            continue;
        }
        const char *scheme = url_in(argv[i]);
        rf_autofree char *url = scheme ? rf_url_receiver(scheme) : NULL;
        rf_append(&line, " %.*s%s", scheme ? (int)(scheme - argv[i]) : 300, argv[i], url ?: "");
    }
    return line;
}

int rf_run_audited(const struct rf_subcommand *command, int argc, char **argv)
{
    if (!is_logged(command, argc, argv) || geteuid() != 0 || !rf_exists(RF_STATE_PROFILE) || by_node())
        return rf_command_run(command, argc, argv);
    /* A refused argument may be a password, and so may that of a login or join until the command has accepted it. */
    rf_autofree char *name = rf_audited_line(command, 0, argv), *line = rf_audited_line(command, argc, argv);
    const bool plain = !command->takes_secret && rf_command_check(command, argc, argv, NULL) == 0;
    rf_autojson json_t *actor = rf_actor();
    rf_audit_record(actor, "command", plain ? line : name);
    const int code = rf_command_run(command, argc, argv);
    rf_autofree char *failure =
        rf_format("%s failed with exit status %d", plain && code != RF_USAGE ? line : name, code);
    if (code != RF_OK)
        rf_audit_record(actor, "command-failed", failure);
    else if (!plain && argc > 1)
        rf_audit_record(actor, "command", line);
    return code;
}
