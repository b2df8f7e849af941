/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest cluster witness: sets up the host that provides the third vote. */
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "installer/remote/ssh.h"
#include "postinstall/cluster/update.h"
#include "postinstall/network/mesh.h"
#include "postinstall/network/witness.h"

#include <errno.h>
#include <signal.h>
#include <string.h>

struct options {
    const char *identity, *port, *key;
    bool script;
};

static int feed(void *script, int fd, rf_error **err)
{
    if (dprintf(fd, "%s", (const char *)script) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot send the script");
    return 0;
}

/* The witness's public key; the caller frees it. Login scripts may print before it. */
static char *set_up(const char *host, const struct options *options, char *script, rf_error **err)
{
    rf_autossh struct rf_ssh ssh = {.host = host};
    rf_autofree char *output = NULL;
    const struct rf_ssh_command command = {.script = "[ \"$(id -u)\" = 0 ] && exec sh; exec sudo -n sh",
                                           .feed = feed,
                                           .data = script,
                                           .ret_output = &output};
    signal(SIGPIPE, SIG_IGN);
    rf_ssh_option(&ssh, "-i", options->identity);
    rf_ssh_option(&ssh, "-p", options->port);
    if (rf_ssh_run(&ssh, &command, err) < 0) {
        rf_wrap(err, "cannot set up the witness on %s", host);
        return NULL;
    }
    const char *last = "";
    for (char *rest = output, *line; (line = strsep(&rest, "\r\n"));)
        last = *line ? line : last;
    return rf_strdup(last);
}

static int record(rf_runner *runner, const rf_cluster *cluster, const char *key, rf_error **err)
{
    if (!rf_mesh_key_valid(key))
        return rf_fail(err, RF_FAILED, "\"%s\" is not a WireGuard public key", key);
    rf_autojson json_t *patch = json_pack("{s:{s:{s:s}}}", "settings", "witness", "mesh_key", key);
    if (rf_cluster_update(cluster, runner, &(struct rf_cluster_update){.patch = patch}, err) < 0)
        return -1;
    printf("The witness at %s is registered.\n", cluster->witness->endpoint);
    return 0;
}

static int check(struct rf_call *call)
{
    const struct options *options = call->options;
    const char *host = call->words[0];
    const bool ssh = host || options->identity || options->port;
    if (ssh + options->script + (options->key != NULL) > 1)
        return rf_wrong_words(call);
    if (host && *host == '-')
        return rf_usage(call, "\"%s\" is not an SSH destination", host);
    if (options->key && !rf_mesh_key_valid(options->key))
        return rf_usage(call, "--key takes the last line that the script printed");
    return 0;
}

static int witness(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    if (!cluster)
        return -1;
    if (!cluster->witness)
        return rf_fail(err, RF_BAD_PROFILE, "the profile has no cluster.witness.endpoint; add it and apply it first");
    if (options->key)
        return record(rf_call_runner(call), cluster, options->key, err);
    rf_autofree char *script = rf_witness_script(call->node.profile, cluster);
    if (options->script) {
        fputs(script, stdout);
        return 0;
    }
    rf_autofree char *fallback = rf_format("root@%s", cluster->witness->endpoint);
    rf_autofree char *key = set_up(call->words[0] ?: fallback, options, script, err);
    return key ? record(rf_call_runner(call), cluster, key, err) : -1;
}

const struct rf_subcommand rf_cmd_cluster_witness = {
    RF_COMMAND("cluster witness", "[[USER@]HOST] [--identity FILE] [--port PORT] | --script | --key KEY", witness),
    .summary = "on a member: set up a Debian host as the cluster's third vote",
    .help = "Logs in as root at cluster.witness.endpoint by default; another user needs passwordless sudo.\n"
            "Run it again after a node has joined, been rebuilt or been removed.\n",
    RF_OPTIONS(RF_TEXT(identity, "identity", "FILE", "log in with this SSH private key", .effects = RF_USES_FILES),
               RF_TEXT(port, "port", "PORT", "connect to this SSH port"),
               RF_FLAG(script, "script", "print the setup script instead of running it over SSH"),
               RF_TEXT(key, "key", "KEY", "register the public key that the script printed")),
    .words = {0, 1, "give one SSH destination, or --script, or --key"},
    .check = check,
    .access = RF_ACCESS_OPEN,
    .effects = RF_CHANGES_CLUSTER,
};
