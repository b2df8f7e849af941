/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest events. */
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/printable.h"
#include "installer/cli/frame.h"
#include "installer/status/event_log.h"

enum { LIMIT_MAX = 10000 };

struct options {
    const char *limit;
    long count; /* the limit, parsed */
};

/* Messages may quote a guest, and must not control the terminal. */
static void print_events(const json_t *events)
{
    for (size_t i = 0; i < json_array_size(events); i++) {
        const json_t *event = json_array_get(events, i);
        const char *title = rf_json_string(event, "title"), *message = rf_json_string(event, "message");
        rf_autofree char *line =
            rf_format("%s  %-6s  %s%s%s", rf_json_string(event, "time"), rf_json_string(event, "state"), title ?: "",
                      title && message ? ": " : "", message ?: "");
        puts(rf_printable(line));
    }
}

static int check(struct rf_call *call)
{
    struct options *options = call->options;
    char *end;
    options->count = strtol(options->limit, &end, 10);
    if (*end || options->count < 1 || options->count > LIMIT_MAX)
        return rf_usage(call, "--limit needs a number from 1 to %d", LIMIT_MAX);
    return 0;
}

static int run(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    return rf_call_print(call, rf_event_log_tail(RF_STATE_EVENTS, (size_t)options->count, err), print_events);
}

const struct rf_subcommand rf_cmd_events = {
    RF_COMMAND("events", "[--limit N] [--json]", run),
    .summary = "list the node's latest completed and failed steps",
    .help = RF_STATE_EVENTS " has all events, including progress.\n",
    RF_OPTIONS(RF_TEXT(limit, "limit", "N", "print the last N events (default: 50)", .staff = true),
               RF_OPTION_JSON("print the events as a JSON array")),
    RF_DEFAULTS(.limit = "50"),
    .check = check,
    .access = RF_ACCESS_NODE,
    .effects = RF_READS_NODE,
    .staff = RF_STAFF_NODE,
};
