/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest handover: the printable document for the customer. */
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "installer/document/facts.h"
#include "installer/document/page.h"
#include "installer/run/application_warnings.h"
#include "installer/run/live_network.h"
#include "installer/run/warnings.h"

struct options {
    const char *language, *customer;
};

static void print(const struct rf_call *call, const rf_node_model *model, const rf_machine *machine)
{
    const struct options *options = call->options;
    const enum rf_language language = rf_same(options->language, "de") ? RF_GERMAN : RF_ENGLISH;
    rf_autojson json_t *facts = rf_document_facts(model, machine, options->customer);
    rf_autofree char *text = call->json ? rf_json_text(facts) : rf_document_page(facts, language);
    fputs(text, stdout);
}

/* Returns the exit status. */
static int print_preview(struct rf_call *call)
{
    rf_autoprofile rf_profile *profile = NULL;
    const int code = rf_command_profile(call, call->words[0], false, &profile);
    if (code != RF_OK)
        return code;
    rf_autoproblems rf_problems problems = {0};
    rf_autonodemodel rf_node_model *model = rf_node_model_new(profile, NULL, NULL, &problems);
    if (!model)
        return rf_say_problems(&problems, RF_BAD_PROFILE);
    rf_application_warnings(model, NULL, time(NULL), &problems);
    rf_check_warnings(model, &problems);
    rf_autofree char *warnings = rf_warnings_text(&problems);
    fputs(warnings, stderr);
    print(call, model, NULL);
    return RF_OK;
}

static int check(struct rf_call *call)
{
    const struct options *options = call->options;
    rf_autojson json_t *customer = options->customer ? json_string(options->customer) : NULL;
    if (!rf_same(options->language, "de") && !rf_same(options->language, "en"))
        return rf_usage(call, "unknown language '%s'; use en or de", options->language);
    call->access = call->count ? RF_ACCESS_NONE : call->access;
    return options->customer && !customer ? rf_usage(call, "the customer's name is not valid UTF-8") : 0;
}

static int print_document(struct rf_call *call, rf_error **err)
{
    rf_automachine rf_machine *machine = NULL;
    if (call->count)
        return print_preview(call);
    if (rf_machine_probe("", &machine, err) < 0)
        return -1;
    machine->network = rf_network_inventory();
    print(call, call->node.model, machine);
    return 0;
}

const struct rf_subcommand rf_cmd_handover = {
    RF_COMMAND("handover", "[PROFILE] [--language en|de] [--customer NAME] [--json]", print_document),
    .summary = "print the customer's hand-over document as HTML",
    .help =
        "It covers hardware, guests, URLs, DNS records, client setup, backup and recovery, and contains no secrets.\n"
        "Save the output as an .html file and print it from a browser.\n"
        "Without PROFILE, run it on the node. With PROFILE, it prints a preview on any machine, without the\n"
        "hardware and the SSH host keys.\n",
    RF_OPTIONS(RF_TEXT(language, "language", "en|de", "write in English (default) or German"),
               RF_TEXT(customer, "customer", "NAME", "put NAME in the title instead of the node's id"),
               RF_OPTION_JSON("print the document's data as JSON")),
    RF_DEFAULTS(.language = "en"),
    .words = {0, 1, "expected at most one profile"},
    .check = check,
    .access = RF_ACCESS_OPEN,
    .effects = RF_READS_NODE | RF_USES_FILES,
};
