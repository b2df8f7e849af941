/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest image customize: a profile, or its URL, into a finished ISO, in place. */
#include "base/core/file.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "image/medium/certificates.h"
#include "image/medium/credentials.h"
#include "image/medium/image.h"
#include "image/medium/region.h"
#include "image/medium/signers.h"
#include "installer/cli/frame.h"
#include "installer/engine/delivery.h"
#include "installer/run/application_warnings.h"
#include "postinstall/cluster/ticket.h"
#include "profiles/uplink_args.h"

#include <string.h>
#include <strings.h>

struct options {
    struct rf_customize_options image;
    const char *ip, *ip6, *nameserver, *ticket;
    const char *signers, *signature, *token, *client_cert, *client_key;
};

static int read_given(const char *option, const char *path, char **ret_text, size_t *ret_size, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    if (!path || rf_read_file(path, RF_CA_MAX, ret_text, ret_size, &error) == 0)
        return 0;
    return rf_fail_from(err, RF_USAGE, error, "--%s", option);
}

/* Fills the members of `delivery` that restrict or authorize the delivery of the profile. */
static int read_delivery(const struct options *given, struct rf_region *delivery, rf_error **err)
{
    rf_autosecret char *signers = NULL, *token = NULL, *certificate = NULL, *key = NULL;
    if (given->client_key && !given->client_cert)
        return rf_fail(err, RF_USAGE, "--client-key requires --client-cert");
    if (given->signature && !(given->signers && given->image.profile))
        return rf_fail(err, RF_USAGE, "--signature requires --profile and --allowed-signers");
    if (read_given("allowed-signers", given->signers, &signers, NULL, err) < 0 ||
        read_given("token-file", given->token, &token, NULL, err) < 0 ||
        read_given("client-cert", given->client_cert, &certificate, NULL, err) < 0 ||
        read_given("client-key", given->client_key, &key, NULL, err) < 0)
        return -1;
    if (signers && rf_signers_parse(signers, &delivery->signers, err) < 0)
        return rf_wrap(err, "--allowed-signers %s", given->signers);
    if (token && rf_token_parse(token, &delivery->token, err) < 0)
        return rf_wrap(err, "--token-file %s", given->token);
    if (certificate &&
        rf_client_identity_parse(certificate, key ? key : certificate, &delivery->client_identity, err) < 0)
        return rf_wrap(err, "--client-cert %s", given->client_cert);
    if (signers && given->image.profile)
        return rf_delivery_read_signature(given->image.profile, given->signature, &delivery->signature, err);
    return 0;
}

static void describe_delivery(const struct rf_customize_options *options)
{
    const char *url = options->profile_url;
    rf_autojson json_t *keys = options->signers ? rf_signers_fingerprints(options->signers) : NULL;
    for (size_t i = 0; i < json_array_size(keys); i++)
        printf("allowed signer: %s\n", json_string_value(json_array_get(keys, i)));
    if (options->token || options->client_identity)
        puts("the ISO contains credentials for the profile server: keep it private");
    if (url && !options->signers && strncasecmp(url, "http:", 5) == 0)
        fputs("warning: the profile is unsigned and fetched by plain HTTP, so anyone on the network path can take over "
              "the server; use --allowed-signers or HTTPS\n",
              stderr);
    for (const char *brace = url; brace && (brace = strchr(brace, '{')); brace++) {
        rf_autofree char *word = rf_format("%.*s}", (int)strcspn(brace + 1, "{}") + 1, brace);
        if (!rf_url_has_placeholder(word) || !strchr(brace, '}'))
            fputs("warning: the URL has braces that are sent unchanged; the placeholders are {mac}, {serial} and "
                  "{uuid}\n",
                  stderr);
    }
}

static bool has_payload(const json_t *manifest, const char *path)
{
    const json_t *payloads = json_object_get(manifest, "payloads");
    return rf_json_find(payloads, "path", path) != NULL;
}

static void warn_of_missing_parts(const rf_node_model *model, const json_t *manifest, rf_problems *warnings)
{
    static const char *const needs[] = {[RF_POOL_CEPH] = "ceph-common", [RF_POOL_ZFS] = "zfs-dkms"};
    const rf_profile *profile = model->profile;
    const json_t *packages = json_object_get(json_object_get(manifest, "packages"), "node");
    for (const struct rf_pool *pool = profile->storage.pools;
         pool && pool < profile->storage.pools + profile->storage.pools_count; pool++) {
        rf_autofree char *key = rf_pool_key(profile, pool);
        if (packages && pool->kind < RF_COUNT(needs) && needs[pool->kind] &&
            !json_object_get(packages, needs[pool->kind]))
            rf_profile_problem(profile, warnings, key,
                               "pool %s cannot start, because this ISO lacks its software; build one with `--with %s`",
                               pool->name, rf_pool_kind_name(pool->kind));
    }
    for (size_t i = 0; i < model->guests_count; i++) {
        const rf_recipe *recipe = model->guests[i].recipe;
        rf_autofree char *key = rf_format("guests[%zu].recipe", i),
                         *path = rf_format("/guests/%s", recipe->image ?: "");
        if (recipe->image && !has_payload(manifest, path))
            rf_profile_problem(profile, warnings, key,
                               "%s cannot be created, because this ISO lacks its image; build one with %s in "
                               "`--recipe`, or without that option",
                               model->guests[i].asked->name, recipe->name);
    }
}

/* This ISO may be older than the pins that `check` has read. */
static void warn_of_contents(const char *iso, const rf_profile *profile)
{
    rf_autoproblems rf_problems warnings = {0};
    rf_autojson json_t *inspected = NULL;
    rf_autonodemodel rf_node_model *model = rf_node_model_new(profile, NULL, NULL, &warnings);
    if (!model || rf_image_inspect_json(&(struct rf_inspect_options){.iso = iso}, &inspected, NULL) < 0)
        return;
    rf_autojson json_t *none = json_array();
    warn_of_missing_parts(model, json_object_get(inspected, "manifest"), &warnings);
    rf_application_warnings(model, json_object_get(json_object_get(inspected, "manifest"), "artefacts") ?: none,
                            time(NULL), &warnings);
    rf_autofree char *text = rf_warnings_text(&warnings);
    fputs(text, stderr);
}

static int customize(struct rf_customize_options *options, const struct options *given, const rf_profile *profile,
                     rf_error **err)
{
    const char *ticket_file = given->ticket;
    rf_autoregion struct rf_region delivery = {0};
    rf_autosecret char *ticket = NULL;
    rf_autofree char *ca = NULL;
    rf_autosecret char *key = NULL;
    if (read_delivery(given, &delivery, err) < 0 || read_given("ca", options->ca, &ca, &options->ca_size, err) < 0 ||
        read_given("state-key", options->state_key, &key, NULL, err) < 0 ||
        (ticket_file && rf_ticket_for_medium(ticket_file, profile, &ticket, err) < 0))
        return -1;
    options->signers = delivery.signers;
    options->signature = delivery.signature;
    options->token = delivery.token;
    options->client_identity = delivery.client_identity;
    options->ca_text = ca;
    options->ticket_text = ticket;
    options->state_key_text = key;
    if (rf_image_customize(options, err) < 0)
        return -1;
    const bool more = options->ca || options->state_key || ticket || options->kernel_arguments || options->signers;
    const char *what = options->profile_url ? "fetches its profile from a URL"
                       : options->profile   ? "contains its profile"
                       : more               ? "has no profile"
                                            : "has no customization";
    printf("%s now %s%s%s\n", options->output ? options->output : options->iso, what,
           options->ca ? " and trusts the CA of " : "", options->ca ? options->ca : "");
    if (options->state_key)
        printf("the ISO contains the key from %s: anyone with this ISO and the file at node.restore.url can "
               "impersonate the node; delete both after the installation\n",
               options->state_key);
    if (ticket)
        puts("the ISO contains a cluster ticket: keep it private until the node has joined");
    describe_delivery(options);
    if (profile)
        warn_of_contents(options->iso, profile);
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

static int run(struct rf_call *call, rf_error **err)
{
    const struct options *given = call->options;
    rf_autofree char *arguments = NULL;
    if (kernel_arguments(given, &arguments, err) < 0)
        return -1;
    struct rf_customize_options options = given->image;
    options.kernel_arguments = arguments ? arguments + 1 : NULL;
    if (call->count != 1 || (options.profile_url != NULL) + (options.profile != NULL) + options.reset != 1)
        return rf_usage(call, "expected one ISO and one of --profile-url, --profile or --reset");
    options.iso = call->words[0];
    if (!options.profile)
        return customize(&options, given, NULL, err);
    rf_autoprofile rf_profile *profile = NULL;
    int code = rf_command_profile(call, options.profile, true, &profile);
    if (code != RF_OK)
        return code;
    rf_autoproblems rf_problems problems = {0};
    if (rf_delivery_check(profile, NULL, time(NULL), &problems) != RF_OK)
        return rf_say_problems(&problems, RF_BAD_PROFILE);
    options.profile_text = profile->text;
    options.profile_size = strlen(profile->text);
    options.profile_node_id = profile->node.id;
    return customize(&options, given, profile, err);
}

const struct rf_subcommand rf_cmd_image_customize = {
    RF_COMMAND("image customize", "--profile-url URL | --profile FILE | --reset [--allowed-signers FILE] [OPTION…] ISO",
               run),
    .summary = "embed a profile or a profile URL in an existing ISO",
    .help = "Each run replaces all earlier customization. Sign a profile with:\n"
            "    " RF_SIGN_COMMAND "\n"
            "Exit status 1: the profile is invalid, expired or not signed as required; nothing was written.\n"
            "Exit status 2: ISO is not a Richtfest ISO, or is too old for an option; nothing was written.\n",
    RF_OPTIONS(
        RF_TEXT(image.profile_url, "profile-url", "URL",
                "fetch the profile from this HTTP or HTTPS URL at boot; may contain {mac}, {serial} and {uuid}"),
        RF_TEXT(image.profile, "profile", "FILE", "validate and embed this profile"),
        RF_FLAG(image.reset, "reset", "remove the profile or profile URL, restoring the ISO as built"),
        RF_TEXT(signers, "allowed-signers", "FILE",
                "accept only profiles signed by these SSH keys: public keys, or an allowed signers file"),
        RF_TEXT(signature, "signature", "FILE", "read the signature of --profile from FILE (default: PROFILE.sig)"),
        RF_TEXT(token, "token-file", "FILE", "send the bearer token in FILE to the profile server"),
        RF_TEXT(client_cert, "client-cert", "FILE", "present this client certificate (PEM) to the profile server"),
        RF_TEXT(client_key, "client-key", "FILE",
                "read the client certificate's key from FILE (default: the certificate's file)"),
        RF_TEXT(ip, "ip", "SPEC", "use a static address: ADDRESS/PREFIX,GATEWAY, or a value of dracut's ip="),
        RF_TEXT(ip6, "ip6", "SPEC", "add an IPv6 address, in the same format"),
        RF_TEXT(nameserver, "nameserver", "LIST", "use these DNS servers, separated by commas"),
        RF_TEXT(image.kernel_arguments, "kernel-arguments", "WORDS",
                "add kernel arguments for the live system and the node: \"console=ttyS1,115200\""),
        RF_TEXT(image.ca, "ca", "FILE", "trust these additional CAs (PEM) for the profile URL and report.url"),
        RF_TEXT(image.state_key, "state-key", "FILE",
                "embed this age-keygen key to decrypt the backup named by node.restore"),
        RF_TEXT(ticket, "ticket", "FILE", "embed this cluster ticket; the node joins at first boot"),
        RF_TEXT(image.output, "output", "COPY", "customize a copy and leave ISO unchanged")),
    .words.max = RF_MANY, /* counted after the network options */
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES,
};
