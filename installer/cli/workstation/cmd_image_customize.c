/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest image customize: a profile, or its URL, into a finished ISO, in place. */
#include "base/core/file.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "image/medium/certificates.h"
#include "image/medium/image.h"
#include "installer/cli/subcommand.h"
#include "installer/run/inputs.h"
#include "postinstall/cluster/ticket.h"
#include "profiles/uplink_args.h"

#include <string.h>

struct options {
    struct rf_customize_options image;
    const char *ip, *ip6, *nameserver, *ticket;
};

static const struct rf_option known[] = {
    RF_OPTION_TEXT(struct options, image.profile_url, "profile-url", "URL",
                   "fetch the profile from this HTTP or HTTPS URL at boot"),
    RF_OPTION_TEXT(struct options, image.profile, "profile", "FILE", "validate and embed this profile"),
    RF_OPTION_FLAG(struct options, image.reset, "reset",
                   "remove the profile or profile URL, restoring the ISO as built"),
    RF_OPTION_TEXT(struct options, ip, "ip", "SPEC",
                   "use a static address: ADDRESS/PREFIX,GATEWAY, or a value of dracut's ip="),
    RF_OPTION_TEXT(struct options, ip6, "ip6", "SPEC", "add an IPv6 address, in the same format"),
    RF_OPTION_TEXT(struct options, nameserver, "nameserver", "LIST", "use these DNS servers, separated by commas"),
    RF_OPTION_TEXT(struct options, image.kernel_arguments, "kernel-arguments", "WORDS",
                   "add kernel arguments for the live system and the node: \"console=ttyS1,115200\""),
    RF_OPTION_TEXT(struct options, image.ca, "ca", "FILE",
                   "trust these additional CAs (PEM) for the profile URL and report.url"),
    RF_OPTION_TEXT(struct options, image.state_key, "state-key", "FILE",
                   "embed this age-keygen key to decrypt the backup named by node.restore"),
    RF_OPTION_TEXT(struct options, ticket, "ticket", "FILE", "embed this cluster ticket; the node joins at first boot"),
    RF_OPTION_TEXT(struct options, image.output, "output", "COPY", "customise a copy and leave ISO unchanged"),
    {0}};

static int read_given(const char *option, const char *path, char **ret_text, size_t *ret_size, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    if (!path || rf_read_file(path, RF_CA_MAX, ret_text, ret_size, &error) == 0)
        return 0;
    rf_autofree char *why = rf_error_text(error);
    return rf_fail(err, RF_USAGE, "--%s: %s", option, why);
}

static int customize(struct rf_customize_options *options, const char *ticket_file, const rf_profile *profile)
{
    rf_autosecret char *ticket = NULL;
    rf_autofree char *ca = NULL;
    rf_autosecret char *key = NULL;
    rf_error *error = NULL;
    if (read_given("ca", options->ca, &ca, &options->ca_size, &error) < 0 ||
        read_given("state-key", options->state_key, &key, NULL, &error) < 0 ||
        (ticket_file && rf_ticket_for_medium(ticket_file, profile, &ticket, &error) < 0))
        return rf_say_error(error);
    options->ca_text = ca;
    options->ticket_text = ticket;
    options->state_key_text = key;
    if (rf_image_customize(options, &error) < 0)
        return rf_say_error(error);
    const bool more = options->ca || options->state_key || ticket || options->kernel_arguments;
    const char *what = options->profile_url ? "fetches its profile from a URL"
                       : options->profile   ? "contains its profile"
                       : more               ? "has no profile"
                                            : "has no customisation";
    printf("%s now %s%s%s\n", options->output ? options->output : options->iso, what,
           options->ca ? " and trusts the CA of " : "", options->ca ? options->ca : "");
    if (options->state_key)
        printf("the ISO contains the key from %s: anyone with this ISO and the file at node.restore.url can "
               "impersonate the node; delete both after the installation\n",
               options->state_key);
    if (ticket)
        puts("the ISO contains a cluster ticket: keep it private until the node has joined");
    return RF_OK;
}

static int append_ip(char **words, const char *spec, rf_error **err)
{
    rf_autofree char *copy = rf_strdup(spec);
    char *gateway = copy, *prefix = strsep(&gateway, ","), *address = strsep(&prefix, "/");
    if (!spec)
        return 0;
    if (strpbrk(spec, " \t\n") || ((prefix || rf_ip_family(address)) && !(prefix && gateway && *gateway)))
        return rf_fail(err, RF_USAGE, "--ip: expected ADDRESS/PREFIX,GATEWAY, for example 203.0.113.10/32,203.0.113.1");
    if (!prefix)
        rf_append(words, " ip=%s", spec);
    else if (strchr(spec, ':'))
        rf_append(words, " ip=[%s]::[%s]:%s:::none", address, gateway, prefix);
    else
        rf_append(words, " ip=%s::%s:%s:::none", address, gateway, prefix);
    return 0;
}

/* The network options are shorthands for kernel arguments. *ret_words: each with a space in front; NULL: none. */
static int kernel_arguments(const struct options *options, char **ret_words, rf_error **err)
{
    rf_autouplinkargs struct rf_uplink_args checked = {0};
    rf_autofree char *servers = rf_strdup(options->nameserver);
    if (options->image.kernel_arguments)
        rf_append(ret_words, " %s", options->image.kernel_arguments);
    if (append_ip(ret_words, options->ip, err) < 0 || append_ip(ret_words, options->ip6, err) < 0)
        return -1;
    for (char *rest = servers; rest;) {
        const char *server = strsep(&rest, ", ");
        if (*server)
            rf_append(ret_words, " nameserver=%s", server);
    }
    return rf_uplink_args_parse(*ret_words, &checked, err);
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options given = {0};
    char **words;
    int count = rf_read_options(self, argc, argv, &given, &words);
    if (count < 0)
        return RF_USAGE;
    rf_autofree char *arguments = NULL;
    rf_error *error = NULL;
    if (kernel_arguments(&given, &arguments, &error) < 0)
        return rf_say_error(error);
    struct rf_customize_options options = given.image;
    options.kernel_arguments = arguments ? arguments + 1 : NULL;
    if (count != 1 || (options.profile_url != NULL) + (options.profile != NULL) + options.reset != 1)
        return rf_say_usage(self, "expected one ISO and one of --profile-url, --profile or --reset");
    options.iso = words[0];
    if (!options.profile)
        return customize(&options, given.ticket, NULL);
    rf_autoprofile rf_profile *profile = NULL;
    int code = rf_command_profile(options.profile, true, &profile);
    if (code != RF_OK)
        return code;
    options.profile_text = profile->text;
    options.profile_size = strlen(profile->text);
    options.profile_node_id = profile->node.id;
    return customize(&options, given.ticket, profile);
}

const struct rf_subcommand rf_cmd_image_customize = {
    .name = "image customize",
    .usage = "--profile-url URL | --profile FILE | --reset [--ca FILE] [--state-key FILE] [--kernel-arguments WORDS] "
             "[--ip SPEC] [--ip6 SPEC] [--nameserver LIST] [--ticket FILE] [--output COPY] ISO",
    .summary = "embed a profile or a profile URL in an existing ISO",
    .options = known,
    .help = "Exit status 1: the profile is invalid; nothing was written.\n"
            "Exit status 2: ISO is not a Richtfest ISO; nothing was written.\n",
    .run = run,
};
