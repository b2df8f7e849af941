/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest fleet status. */
#include "installer/cli/fleet/fleet_command.h"
#include "installer/fleet/exposure.h"
#include "installer/fleet/month.h"
#include "installer/fleet/status.h"
#include "installer/fleet/view.h"

#include <fnmatch.h>
#include <string.h>

static const char *option_mistake(const struct rf_fleet_options *options)
{
    if (options->html && options->json)
        return "--html and --json are mutually exclusive";
    if (options->month && fnmatch("[12][0-9][0-9][0-9]-@(0[1-9]|1[0-2])", options->month, FNM_EXTMATCH) != 0)
        return "--month needs a month such as 2030-01";
    if (options->month && !options->html && !options->json)
        return "--month requires --html or --json";
    if (options->language && strcmp(options->language, "en") != 0 && strcmp(options->language, "de") != 0)
        return "--language needs en or de";
    if (options->customer && (!options->html || !options->only.count))
        return "--customer requires --html and --only";
    return NULL;
}

/* Returns the number of nodes whose events could not be read. */
static int add_month(struct rf_fleet_command *command, rf_error **err)
{
    int failed = 0;
    if (rf_fleet_month_order(command->options.month) > 0)
        fprintf(stderr, "richtfest: warning: the month %s has not begun\n", command->options.month);
    rf_fleet_batch_open(&command->batch);
    if (rf_fleet_batch_run(&command->batch, "events", err) < 0)
        return -1;
    for (size_t i = 0; i < command->fleet.count; i++) {
        const struct rf_fleet_task *task = &command->batch.tasks[i];
        rf_autojson json_t *events = task->failure ? NULL : json_loads(task->output, 0, NULL);
        failed += !json_is_array(events) && !task->node->tolerated;
        json_object_set_new(task->node->row, "month",
                            json_is_array(events) ? rf_fleet_month(events, command->options.month)
                                                  : json_pack("{s:s}", "error", task->failure ?: "unreadable events"));
    }
    return failed;
}

/* A mistyped fingerprint works nowhere. */
static void warn_if_unknown(const struct rf_fleet *fleet, const char *key)
{
    for (const struct rf_fleet_node *node = fleet->nodes; node < fleet->nodes + fleet->count; node++)
        if (rf_json_find(node->keys, "key", key) || rf_json_find(json_object_get(node->row, "admins"), "key", key) ||
            rf_json_find(json_object_get(node->trusted, "keys"), "key", key) ||
            rf_json_find(json_object_get(node->trusted, "disabled"), "key", key))
            return;
    fprintf(stderr,
            "richtfest: warning: %s is unknown to the selected profiles and the nodes that answered; check the "
            "fingerprint\n",
            key);
}

static void keep_exposed(const struct rf_fleet *fleet, const struct rf_argv *fingerprints, json_t *rows)
{
    rf_autojson json_t *keys = json_object();
    for (size_t i = 0; i < fingerprints->count; i++) {
        json_object_set(keys, fingerprints->words[i], json_true());
        warn_if_unknown(fleet, fingerprints->words[i]);
    }
    for (size_t i = 0; i < fleet->count; i++)
        json_object_set_new(fleet->nodes[i].row, "exposure", rf_fleet_exposure(&fleet->nodes[i], keys, NULL));
    for (size_t i = json_array_size(rows); i-- > 0;)
        if (!json_array_size(json_object_get(json_array_get(rows, i), "exposure")))
            json_array_remove(rows, i);
    rf_fleet_say_left_out(fleet);
}

/* A page for one customer must not name the others. */
static json_t *key_check_of(const struct rf_fleet_command *command, const json_t *rows)
{
    const struct rf_fleet_options *options = &command->options;
    const char *left_out = command->fleet.left_out;
    json_t *keys = json_array();
    for (size_t i = 0; i < options->keys.count; i++)
        json_array_append_new(keys, json_string(options->keys.words[i]));
    return json_pack("{s:o,s:I,s:I,s:s*}", "keys", keys, "exposed", (json_int_t)json_array_size(rows), "asked",
                     (json_int_t)command->fleet.count, "left_out", options->customer ? NULL : left_out);
}

static void print_exposure(const json_t *rows, size_t asked)
{
    printf("%sThe key may work on %zu of %zu nodes.\n", json_array_size(rows) ? "\n" : "", json_array_size(rows),
           asked);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i), *reasons = json_object_get(row, "exposure");
        for (size_t k = 0; k < json_array_size(reasons); k++)
            printf("%s: %s\n", rf_json_string(row, "node"), json_string_value(json_array_get(reasons, k)));
    }
}

static int run(struct rf_call *call, rf_error **err)
{
    rf_autofleetcommand struct rf_fleet_command command = {0};
    const struct rf_fleet_options *options = &command.options;
    if (rf_fleet_command_open(&command, call, err) < 0)
        return -1;
    if (option_mistake(options))
        return rf_usage(call, "%s", option_mistake(options));
    if (options->month && rf_fleet_connections_open(&command.fleet.connections, err) < 0)
        return -1;
    rf_fleet_ask_all(&command.fleet);
    const int incomplete = options->month ? add_month(&command, err) : 0;
    if (incomplete < 0)
        return -1;
    rf_autojson json_t *rows = rf_fleet_rows(&command.fleet);
    if (options->keys.count)
        keep_exposed(&command.fleet, &options->keys, rows);
    rf_autojson json_t *check = options->keys.count ? key_check_of(&command, rows) : NULL;
    const struct rf_fleet_page page = {strcmp(options->language ?: "", "de") == 0 ? RF_GERMAN : RF_ENGLISH,
                                       options->only.count || options->month || options->customer, options->month,
                                       options->customer, check};
    rf_autofree char *text =
        options->html ? rf_fleet_html(rows, &page) : (call->json ? rf_json_text : rf_fleet_text)(rows);
    if (options->html || call->json || json_array_size(rows))
        fputs(text, stdout);
    for (size_t i = 0; options->customer && i < json_array_size(rows); i++)
        fprintf(stderr, "The report includes %s.\n", rf_json_string(json_array_get(rows, i), "node"));
    if (options->keys.count && !options->html && !call->json)
        print_exposure(rows, command.fleet.count);
    const json_t *worst = json_array_get(rows, 0);
    if (options->keys.count && worst)
        return RF_FAILED;
    return incomplete || rf_fleet_row_is(worst, "failed") || rf_fleet_row_is(worst, "unhealthy") ? RF_FAILED : RF_OK;
}

const struct rf_subcommand rf_cmd_fleet_status = {
    RF_COMMAND("fleet status", "DIR [--only GLOB] [--key FINGERPRINT] [--json | --html] [OPTION…]", run),
    .summary = "show the health, backups, updates and drift of all nodes, worst first",
    .help = "DIR holds the nodes' profiles and known_hosts. A question mark stands for what a node does not report.\n"
            "Exit status 3: a listed node is unhealthy or gave no credible answer, or --key lists any node.\n",
    RF_FLEET_COMMAND(
        RF_FLEET_OPTIONS,
        RF_FLEET_FLAG(html, "html", "print one self-contained page; with --only, a report with details"),
        RF_FLEET_TEXT(month, "month", "YYYY-MM", "add that month's backups, tests and incidents to --html or --json"),
        RF_FLEET_TEXT(language, "language", "en|de", "write the page in English (default) or German"),
        RF_FLEET_TEXT(customer, "customer", "NAME", "name this customer in the report"),
        RF_FLEET_LIST(keys, "key", "FINGERPRINT", "list only the nodes where this SSH key may work; may be repeated")),
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_READS_NODE,
};
