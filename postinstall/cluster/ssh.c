/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/ssh.h"

#include "base/core/config_file.h"
#include "base/core/kvm.h"
#include "base/core/memory.h"
#include "postinstall/cluster/keys.h"
#include "postinstall/cluster/rpc.h"

#include <string.h>
#include <time.h>

#define HEADER "# Written by richtfest from the cluster's bundle.\n"
#define AUTHORIZED_KEYS RF_STATE_CLUSTER "/authorized_keys"

enum { CONNECT_SECONDS = 10, CONNECT_SECONDS_EMULATED = 30, ARGUMENTS_MAX = 64, TICKET_GRACE_SECONDS = 7 * 86400 };

/* One ssh_config(5) option per line. */
static char *client_options(const struct rf_ssh_target *target)
{
    return rf_format("HostName %s\nPort %d\nUser root\nIdentityFile \"%s\"\nIdentitiesOnly yes\nIdentityAgent none\n"
                     "BatchMode yes\nRequestTTY no\nLogLevel ERROR\nStrictHostKeyChecking yes\nUpdateHostKeys no\n"
                     "UserKnownHostsFile /dev/null\nGlobalKnownHostsFile /dev/null\nHostKeyAlias richtfest\n"
                     "HostKeyAlgorithms " RF_SSH_KEY_TYPE "\nKnownHostsCommand /bin/echo richtfest %s\n"
                     "ConnectTimeout %d\nServerAliveInterval 15\nServerAliveCountMax 4\n",
                     target->endpoint, RF_CLUSTER_SSH_PORT, target->identity, target->host_key,
                     rf_cpu_emulated() ? CONNECT_SECONDS_EMULATED : CONNECT_SECONDS);
}

int rf_cluster_ssh(rf_runner *runner, const struct rf_ssh_target *target, const char *verb, struct rf_command command,
                   struct rf_result *result, rf_error **err)
{
    rf_autofree char *options = client_options(target);
    const char *argv[ARGUMENTS_MAX] = {"ssh", "-F", "none", "-C"};
    size_t count = 4;
    for (char *rest = options, *line; (line = strsep(&rest, "\n")) && *line && count + 5 <= ARGUMENTS_MAX;) {
        argv[count++] = "-o";
        argv[count++] = line;
    }
    argv[count++] = target->name;
    argv[count] = verb;
    command.argv = argv;
    return rf_run_status(runner, &command, result, err);
}

static char *client_config(const json_t *bundle)
{
    char *text = rf_strdup(HEADER);
    const char *id;
    json_t *member;
    json_object_foreach(json_object_get(bundle, "members"), id, member)
    {
        const struct rf_ssh_target target = {id, rf_json_string(member, "endpoint"), rf_json_string(member, "host_key"),
                                             RF_CLUSTER_CLIENT_KEY};
        rf_autofree char *options = target.endpoint && target.host_key ? client_options(&target) : NULL;
        if (options)
            rf_append(&text, "\nHost %s\n%sProxyCommand none\n", id, options);
    }
    rf_append(&text, "\n# Never resolve the id of a removed or revoked node.\nHost *\nProxyCommand /bin/false\n");
    return text;
}

/* Each call is a new connection, so the key exchange is the mesh's own, cheap one. */
static char *server_config(const json_t *bundle)
{
    (void)bundle;
    return rf_format(HEADER "Port %d\nHostKey " RF_CLUSTER_HOST_KEY "\nAuthorizedKeysFile " AUTHORIZED_KEYS "\n"
                            "AllowUsers root\nPermitRootLogin forced-commands-only\nAuthenticationMethods publickey\n"
                            "KexAlgorithms curve25519-sha256\nUsePAM no\nDisableForwarding yes\nPermitTTY no\n"
                            "PermitUserRC no\nPidFile none\nLogLevel INFO\nLoginGraceTime 60\nMaxStartups 128\n"
                            "PerSourceMaxStartups 32\nClientAliveInterval 15\nClientAliveCountMax 4\n",
                     RF_CLUSTER_SSH_PORT);
}

static void authorize(char **text, const char *options, const char *role, const char *id, const char *key)
{
    if (id && rf_key_is_ssh(key))
        rf_append(text, "restrict,%scommand=\"exec richtfest cluster serve --%s %s\" %s\n", options, role, id, key);
}

/* For a grace period, the holder of an expired ticket is told why the join is refused, or resumes an interrupted one. */
static void authorize_ticket(char **text, const json_t *ticket)
{
    char options[64];
    struct tm utc;
    const time_t end = (time_t)rf_json_integer(ticket, "expires", 0) + TICKET_GRACE_SECONDS;
    if (gmtime_r(&end, &utc) && strftime(options, sizeof(options), "expiry-time=\"%Y%m%d%H%M%SZ\",", &utc))
        authorize(text, options, "ticket", rf_json_string(ticket, "id"), rf_json_string(ticket, "key"));
}

static char *authorized_keys(const json_t *bundle)
{
    char *text = rf_strdup(HEADER);
    const char *id;
    json_t *entry;
    json_object_foreach(json_object_get(bundle, "members"), id, entry)
    {
        authorize(&text, "", "member", id, rf_json_string(entry, "client_key"));
    }
    json_object_foreach(json_object_get(bundle, "tickets"), id, entry)
    {
        authorize_ticket(&text, entry);
    }
    return text;
}

static const struct {
    const char *path;
    char *(*text)(const json_t *bundle);
} files[] = {
    {AUTHORIZED_KEYS, authorized_keys},
    {RF_CLUSTER_SSH_CONFIG, client_config},
    {RF_STATE_CLUSTER "/sshd_config", server_config},
};

bool rf_cluster_ssh_written(const char *root, const json_t *bundle)
{
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        rf_autofree char *text = files[i].text(bundle);
        if (!rf_config_file_is(root, files[i].path, text))
            return false;
    }
    return true;
}

int rf_cluster_ssh_write(const char *root, const json_t *bundle, rf_error **err)
{
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        rf_autofree char *text = files[i].text(bundle);
        if (rf_config_file_set(root, files[i].path, text, 0600, err) < 0)
            return -1;
    }
    return 0;
}
