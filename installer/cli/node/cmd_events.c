/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest events. */
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/printable.h"
#include "installer/cli/json_output.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "installer/status/event_log.h"

#include <string.h>

enum { LIMIT_MAX = 10000 };

struct options {
    const char *limit;
    bool json;
};

static const struct rf_option known[] = {
    RF_OPTION_TEXT(struct options, limit, "limit", "N", "print the last N events (default: 50)"),
    RF_OPTION_FLAG(struct options, json, "json", "print the events as a JSON array"),
    {0}};

/* Messages may quote a guest, and must not control the terminal. */
static void print_event(const json_t *event)
{
    const char *title = rf_json_string(event, "title"), *message = rf_json_string(event, "message");
    rf_autofree char *line =
        rf_format("%s  %-6s  %s%s%s", rf_json_string(event, "time"), rf_json_string(event, "state"), title ?: "",
                  title && message ? ": " : "", message ?: "");
    puts(rf_printable(line));
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {.limit = "50"};
    rf_error *error = NULL;
    char *end;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    const long limit = strtol(options.limit, &end, 10);
    if (*end || limit < 1 || limit > LIMIT_MAX)
        return rf_say_usage(self, "--limit needs a number from 1 to %d", LIMIT_MAX);
    rf_autojson json_t *events =
        rf_node_check(&error) < 0 ? NULL : rf_event_log_tail(RF_STATE_EVENTS, (size_t)limit, &error);
    if (!events)
        return rf_say_error(error);
    if (options.json)
        rf_print_json(json_incref(events));
    for (size_t i = 0; !options.json && i < json_array_size(events); i++)
        print_event(json_array_get(events, i));
    return RF_OK;
}

const struct rf_subcommand rf_cmd_events = {
    .name = "events",
    .usage = "[--limit N] [--json]",
    .summary = "list the node's latest completed and failed steps",
    .options = known,
    .help = RF_STATE_EVENTS " has all events, including progress.\n",
    .run = run,
};
