/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest load. */
#include "base/core/units.h"
#include "installer/cli/frame.h"
#include "postinstall/monitor/load.h"
#include "postinstall/monitor/load_history.h"

struct options {
    bool history;
    const char *hours, *guest;
    unsigned span; /* in hours; 0: measure */
};

static void print_row(const char *when, const char *name, const json_t *load)
{
    static const char *const sizes[] = {"memory", "read", "written", "received", "sent"};
    printf("%-20s %-15s %3lld %%", when, name, rf_json_integer(load, "cpu", 0));
    for (size_t i = 0; i < RF_COUNT(sizes); i++) {
        rf_autofree char *size = rf_size_text((uint64_t)rf_json_integer(load, sizes[i], 0));
        printf(" %10s", json_object_get(load, sizes[i]) ? size : "-");
    }
    printf("\n");
}

static void print_table(const json_t *points)
{
    printf("%-20s %-15s %5s %10s %10s %10s %10s %10s\n", "TIME", "NAME", "CPU", "MEMORY", "READ/S", "WRITTEN/S",
           "RECEIVED/S", "SENT/S");
    for (size_t i = 0; i < json_array_size(points); i++) {
        const json_t *point = json_array_get(points, i);
        rf_autofree char *when = rf_date_text(rf_json_integer(point, "time", 0));
        const char *name;
        json_t *load;
        print_row(when, "(node)", json_object_get(point, "node"));
        json_object_foreach(json_object_get(point, "guests"), name, load)
        {
            print_row(when, name, load);
        }
    }
}

static json_t *measure(const rf_node_model *model, rf_error **err)
{
    rf_autojson json_t *before = rf_load_sample(model, err);
    if (!before)
        return NULL;
    sleep(1);
    rf_autojson json_t *after = rf_load_sample(model, err);
    return after ? json_pack("[o]", rf_load_point(before, after)) : NULL;
}

static int check(struct rf_call *call)
{
    struct options *options = call->options;
    char *end = NULL;
    const unsigned long span = options->hours ? strtoul(options->hours, &end, 10) : options->history ? 24 : 0;
    if (end && (*end || span < 1 || span > RF_LOAD_HOURS_MAX))
        return rf_usage(call, "--hours expects a number from 1 to %d", RF_LOAD_HOURS_MAX);
    options->span = (unsigned)span;
    return options->guest && !span ? rf_usage(call, "--guest requires --history or --hours") : 0;
}

static int run(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const rf_node_model *model = call->node.model;
    rf_autojson json_t *points =
        options->span ? rf_load_history(model, time(NULL), options->span, options->guest) : measure(model, err);
    if (!points)
        return -1;
    if (!call->json) {
        print_table(points);
        return RF_OK;
    }
    json_dumpf(points, stdout, JSON_COMPACT); /* indentation would triple a day's history */
    printf("\n");
    return RF_OK;
}

const struct rf_subcommand rf_cmd_load = {
    RF_COMMAND("load", "[--history | --hours N] [--guest GUEST] [--json]", run),
    .summary = "show the CPU, memory, disk and network load of the node and its guests",
    .help = "Measures for one second. A guest's memory is what it occupies on the node.\n",
    RF_OPTIONS(RF_FLAG(history, "history", "print the three-minute averages of the last day instead", .staff = true),
               RF_TEXT(hours, "hours", "N", "print the last N hours instead, up to 744; beyond 24, hourly averages",
                       .staff = true),
               RF_TEXT(guest, "guest", "GUEST", "leave the other guests out of the history", .staff = true),
               RF_OPTION_JSON("print the measurements as a JSON array")),
    .check = check,
    .access = RF_ACCESS_LOOK,
    .staff = RF_STAFF_NODE,
    .effects = RF_READS_NODE,
};
