/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest install: installs a server over SSH, from a workstation. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "installer/fleet/trust.h"
#include "installer/remote/remote_live.h"
#include "installer/remote/takeover.h"
#include "profiles/uplink_args.h"

#include <libgen.h>
#include <string.h>

enum { PORT_MAX = 65535, TIMEOUT_MAX = 86400 };

static const struct rf_option known[] = {
    RF_OPTION_TEXT(struct rf_remote_options, iso, "iso", "FILE",
                   "install this ISO (default: richtfest.iso beside this program, or in the current directory)"),
    RF_OPTION_FLAG(struct rf_remote_options, yes, "yes",
                   "skip the confirmation; foreign data still needs consent in the profile"),
    RF_OPTION_FLAG(struct rf_remote_options, dry_run, "dry-run", "check the server and print the plan only"),
    RF_OPTION_TEXT(struct rf_remote_options, port, "port", "PORT", "connect to this SSH port"),
    RF_OPTION_TEXT(struct rf_remote_options, identity, "identity", "FILE", "log in with this private key"),
    RF_OPTION_TEXT(struct rf_remote_options, ssh_config, "ssh-config", "FILE",
                   "use this file instead of ~/.ssh/config"),
    RF_OPTION_TEXT(struct rf_remote_options, network, "network", "WORDS",
                   "use these kernel arguments (ip=, vlan=, …) instead of the server's settings"),
    RF_OPTION_TEXT(struct rf_remote_options, timeout, "timeout", "SECONDS",
                   "wait this long for each boot or lost connection (default: 900)"),
    RF_OPTION_TEXT(struct rf_remote_options, ticket, "ticket", "FILE", "join a cluster with this ticket at first boot"),
    RF_OPTION_FLAG(struct rf_remote_options, no_wait, "no-wait", "exit without waiting for the node to boot"),
    RF_OPTION_TEXT(struct rf_remote_options, signature, "signature", "FILE",
                   "read the profile's signature from FILE if the ISO has allowed signers (default: PROFILE.sig)"),
    RF_OPTION_TEXT(struct rf_remote_options, fleet, "fleet", "DIR",
                   "record the host key in DIR/known_hosts (default: the one beside or above PROFILE)"),
    RF_OPTION_FLAG(struct rf_remote_options, json, "json", "print the plan and events as JSON lines"),
    {0}};

/* 0 unless `text` is a number from 1 to `max`. */
static unsigned positive(const char *text, unsigned max)
{
    const unsigned long number = strtoul(text, NULL, 10);
    return text[strspn(text, "0123456789")] || number > max ? 0 : (unsigned)number;
}

static int parse_destination(struct rf_remote *remote, const char *text, rf_error **err)
{
    const char *at = strrchr(text, '@'), *host = at ? at + 1 : text;
    const bool brackets = *host == '[' && host[strlen(host) - 1] == ']';
    remote->user = at ? rf_format("%.*s", (int)(at - text), text) : NULL;
    host = remote->host = brackets ? rf_format("%.*s", (int)strlen(host) - 2, host + 1) : rf_strdup(host);
    const bool has_port = strchr(host, ':') && strchr(host, ':') == strrchr(host, ':');
    if (at == text || !*host || strchr("-.", *host) || strpbrk(host, "/[] \t\n\"'\\$") || has_port)
        return rf_fail(err, RF_USAGE, "`%s` is not [USER@]HOST; set a port with --port", text);
    return 0;
}

static int check_network(const char *words, rf_error **err)
{
    rf_autouplinkargs struct rf_uplink_args parsed = {0};
    rf_autofree char *others = rf_uplink_args_filter(words, false);
    if (*others)
        return rf_fail(err, RF_USAGE,
                       "--network takes only ip=, ifname=, vlan=, bond=, nameserver= and richtfest.proxy=");
    return rf_uplink_args_parse(words, &parsed, err) < 0 ? rf_wrap(err, "--network") : 0;
}

static int check_options(const struct rf_remote *remote, rf_error **err)
{
    const struct rf_remote_options *options = remote->options;
    if (options->port && !positive(options->port, PORT_MAX))
        return rf_fail(err, RF_USAGE, "--port must be a number from 1 to %d", PORT_MAX);
    if (!remote->timeout)
        return rf_fail(err, RF_USAGE, "--timeout must be a number of seconds from 1 to %d", TIMEOUT_MAX);
    if (options->fleet && access(options->fleet, W_OK | X_OK) < 0)
        return rf_fail(err, RF_USAGE, "--fleet must be a writable directory");
    if (options->json && !options->yes && !options->dry_run)
        return rf_fail(err, RF_USAGE, "--json requires --yes or --dry-run");
    if (!options->yes && !options->dry_run && !isatty(STDIN_FILENO))
        return rf_fail(err, RF_USAGE, "cannot ask for confirmation without a terminal; pass --yes or --dry-run");
    return options->network ? check_network(options->network, err) : 0;
}

static char *find_iso(const struct rf_remote_options *options, rf_error **err)
{
    if (options->iso)
        return rf_strdup(options->iso);
    rf_autofree char *program = realpath("/proc/self/exe", NULL);
    rf_autofree char *iso = rf_format("%s/richtfest.iso", dirname(program));
    if (rf_exists(iso))
        return RF_STEAL(iso);
    if (rf_exists("richtfest.iso"))
        return rf_strdup("richtfest.iso");
    rf_fail(err, RF_USAGE,
            "neither %s nor ./richtfest.iso exists; build it with `richtfest image build`, or pass --iso FILE", iso);
    return NULL;
}

static int install(struct rf_remote *remote, rf_error **err)
{
    rf_autofree char *iso = find_iso(remote->options, err);
    if (!iso || rf_remote_open(remote, iso, err) < 0)
        return -1;
    if (rf_remote_live_running(remote))
        return rf_remote_live_install(remote, err);
    if (rf_takeover(remote, err) < 0)
        return -1;
    return remote->options->dry_run ? 0 : rf_remote_live_install(remote, err);
}

/* The node is installed, so a failure is only a warning. */
static void record_host_key(const struct rf_remote *remote)
{
    rf_autofree char *directory = rf_strdup(remote->options->fleet) ?: rf_fleet_directory_of(remote->profile_path);
    rf_autoerror rf_error *error = NULL;
    rf_fleet_trust(directory, remote->profile->node.id, remote->host_key, &error);
    rf_autofree char *why = rf_error_text(error);
    if (why)
        fprintf(stderr, "richtfest: warning: %s; record the host key with 'richtfest fleet trust DIR'\n", why);
    else
        fprintf(stderr, "Recorded the node's host key in %s/known_hosts.\n", directory);
}

static int run(struct rf_call *call, rf_error **err)
{
    const struct rf_remote_options *options = call->options;
    rf_autoprofile rf_profile *profile = NULL;
    rf_autoremote struct rf_remote remote = {.options = options, .timeout = positive(options->timeout, TIMEOUT_MAX)};
    if (parse_destination(&remote, call->words[0], err) < 0 || check_options(&remote, err) < 0)
        return -1;
    const int code = rf_command_profile(call, call->words[1], true, &profile);
    if (code != RF_OK)
        return code;
    remote.profile = profile;
    remote.profile_path = call->words[1];
    const int outcome = install(&remote, err);
    call->failure_emitted = remote.failure_shown;
    rf_session_close(&remote.session); /* ends an open progress line */
    if (remote.host_key)
        record_host_key(&remote);
    return outcome;
}

const struct rf_subcommand rf_cmd_install = {
    RF_OPERATION("install", "[USER@]HOST PROFILE [--iso FILE] [--yes | --dry-run] [OPTION…]", run),
    .summary = "install a server over SSH, replacing its rescue system or OS by kexec",
    .help = "The server needs x86-64 Linux, root or passwordless sudo, and about 1.9 GiB of available memory.\n"
            "Repeat the command to resume after an interruption.\n"
            "Exit status 1: the profile is invalid, expired or not signed as the ISO requires.\n"
            "Exit status 2: the server or ISO is unsuitable, or consent is missing; no disk was written.\n"
            "Exit status 3: the connection or the installation failed.\n",
    .options = known,
    .options_size = sizeof(struct rf_remote_options),
    .defaults = &(const struct rf_remote_options){.timeout = "900"},
    .words = {2, 2, "expected a server and a profile"},
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_GIVES_ROOT,
};
