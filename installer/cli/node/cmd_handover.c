/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest handover: the printable document for the customer. */
#include "base/core/memory.h"
#include "installer/cli/subcommand.h"
#include "installer/document/facts.h"
#include "installer/document/page.h"
#include "installer/engine/on_node.h"
#include "installer/run/application_warnings.h"
#include "installer/run/live_network.h"
#include "installer/run/warnings.h"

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

static void print(const rf_node_model *model, const rf_machine *machine, const struct options *options,
                  enum rf_language language)
{
    rf_autojson json_t *facts = rf_document_facts(model, machine, options->customer);
    rf_autofree char *text = options->json ? rf_json_text(facts) : rf_document_page(facts, language);
    fputs(text, stdout);
}

/* Returns the exit status. */
static int print_preview(const char *path, const struct options *options, enum rf_language language)
{
    rf_autoprofile rf_profile *profile = NULL;
    const int code = rf_command_profile(path, false, &profile);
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
    print(model, NULL, options, language);
    return RF_OK;
}

static int print_document(const struct options *options, enum rf_language language, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_automachine rf_machine *machine = NULL;
    if (rf_on_node_open(&node, err) < 0 || rf_machine_probe("", &machine, err) < 0)
        return -1;
    machine->network = rf_network_inventory();
    print(node.model, machine, options, language);
    return 0;
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {.language = "en"};
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count > 1)
        return rf_say_usage(self, "expected at most one profile");
    const bool german = strcmp(options.language, "de") == 0;
    if (!german && strcmp(options.language, "en") != 0)
        return rf_say_usage(self, "unknown language '%s'; use en or de", options.language);
    rf_autojson json_t *customer = options.customer ? json_string(options.customer) : NULL;
    if (options.customer && !customer)
        return rf_say_usage(self, "the customer's name is not valid UTF-8");
    const enum rf_language language = german ? RF_GERMAN : RF_ENGLISH;
    if (count)
        return print_preview(words[0], &options, language);
    rf_error *error = NULL;
    return print_document(&options, language, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_handover = {
    .name = "handover",
    .usage = "[PROFILE] [--language en|de] [--customer NAME] [--json]",
    .summary = "print the customer's hand-over document as HTML",
    .options = known,
    .help =
        "It covers hardware, guests, URLs, DNS records, client setup, backup and recovery, and contains no secrets.\n"
        "Save the output as an .html file and print it from a browser.\n"
        "Without PROFILE, run it on the node. With PROFILE, it prints a preview on any machine, without the\n"
        "hardware and the SSH host keys.\n",
    .run = run,
};
