/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest handover: the printable document for the customer. */
#include "base/core/memory.h"
#include "installer/cli/subcommand.h"
#include "installer/document/facts.h"
#include "installer/document/page.h"
#include "installer/engine/on_node.h"
#include "installer/run/live_network.h"

#include <string.h>

struct options {
    const char *language, *customer;
    bool json;
};

static const struct rf_option known[] = {
    RF_OPTION_TEXT(struct options, language, "language", "en|de", "write in English (default) or German"),
    RF_OPTION_TEXT(struct options, customer, "customer", "NAME", "put NAME in the title instead of the node's id"),
    RF_OPTION_FLAG(struct options, json, "json", "print the document's data as JSON"),
    {0}};

static int print_document(const struct options *options, enum rf_language language, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_automachine rf_machine *machine = NULL;
    if (rf_on_node_open(&node, err) < 0 || rf_machine_probe("", &machine, err) < 0)
        return -1;
    machine->network = rf_network_inventory();
    rf_autojson json_t *facts = rf_document_facts(node.model, machine, options->customer);
    rf_autofree char *text = options->json ? rf_json_text(facts) : rf_document_page(facts, language);
    fputs(text, stdout);
    return 0;
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {.language = "en"};
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    const bool german = strcmp(options.language, "de") == 0;
    if (!german && strcmp(options.language, "en") != 0)
        return rf_say_usage(self, "unknown language '%s'; use en or de", options.language);
    rf_autojson json_t *customer = options.customer ? json_string(options.customer) : NULL;
    if (options.customer && !customer)
        return rf_say_usage(self, "the customer's name is not valid UTF-8");
    rf_error *error = NULL;
    return print_document(&options, german ? RF_GERMAN : RF_ENGLISH, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_handover = {
    .name = "handover",
    .usage = "[--language en|de] [--customer NAME] [--json]",
    .summary = "print the customer's hand-over document as HTML",
    .options = known,
    .help =
        "It covers hardware, guests, URLs, DNS records, client setup, backup and recovery, and contains no secrets.\n"
        "Save the output as an .html file and print it from a browser.\n",
    .run = run,
};
