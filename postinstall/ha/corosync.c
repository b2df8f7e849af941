/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/corosync.h"

#include "base/core/memory.h"
#include "postinstall/network/service.h"

#include <string.h>

bool rf_corosync_uses_witness(const rf_cluster *cluster)
{
    return cluster->witness && cluster->witness->mesh_key && cluster->members_count % 2 == 0;
}

unsigned rf_corosync_votes(const rf_cluster *cluster)
{
    return (unsigned)cluster->members_count + rf_corosync_uses_witness(cluster);
}

/* sync_timeout must stay below SBD's watchdog timeout (stack.c). WireGuard authenticates the witness. */
static void append_witness(char **text, const rf_cluster *cluster)
{
    rf_append(text,
              "    device {\n"
              "        model: net\n"
              "        votes: 1\n"
              "        timeout: 5000\n"
              "        sync_timeout: 10000\n"
              "        net {\n"
              "            host: %s\n"
              "            algorithm: ffsplit\n"
              "            tls: off\n"
              "        }\n"
              "    }\n",
              cluster->witness->address);
}

/* The key keeps out local users, who can send from the mesh address. The token timeout must not grow with the number
 * of nodes, or it would overtake the watchdog. */
char *rf_corosync_config(const rf_cluster *cluster)
{
    char *text = rf_format(RF_GENERATED "totem {\n"
                                        "    version: 2\n"
                                        "    cluster_name: %s\n"
                                        "    transport: knet\n"
                                        "    ip_version: ipv4\n"
                                        "    token: 5000\n"
                                        "    token_coefficient: 0\n"
                                        "    crypto_cipher: aes256\n"
                                        "    crypto_hash: sha256\n"
                                        "    keyfile: " RF_COROSYNC_KEY "\n"
                                        "}\n\n"
                                        "logging {\n"
                                        "    to_syslog: yes\n"
                                        "}\n\n"
                                        "quorum {\n"
                                        "    provider: corosync_votequorum\n",
                           cluster->id);
    if (rf_corosync_uses_witness(cluster))
        append_witness(&text, cluster);
    rf_append(&text, "}\n\nnodelist {\n");
    for (size_t i = 0; i < cluster->members_count; i++)
        rf_append(&text, "    node {\n        name: %s\n        nodeid: %u\n        ring0_addr: %s\n    }\n",
                  cluster->members[i].id, cluster->members[i].index, cluster->members[i].address);
    rf_append(&text, "}\n");
    return text;
}

static unsigned number_after(const char *text, const char *label)
{
    const char *line = text ? strstr(text, label) : NULL;
    return line ? (unsigned)strtoul(line + strlen(label), NULL, 10) : 0;
}

/* The quorum device is listed as node 0, with the votes that it casts now. */
static bool witness_votes(const char *text)
{
    for (const char *line = text; line && *line; line = strchr(line + 1, '\n')) {
        unsigned votes;
        char name[8];
        if (sscanf(line, " 0 %u %7s", &votes, name) == 2 && strcmp(name, "Qdevice") == 0)
            return votes > 0;
    }
    return false;
}

struct rf_quorum rf_quorum_parse(const char *text)
{
    return (struct rf_quorum){number_after(text, "\nTotal votes:"), number_after(text, "\nQuorum:"),
                              witness_votes(text)};
}

struct rf_quorum rf_quorum_query(rf_runner *runner)
{
    rf_autoresult struct rf_result result = {0}; /* the exit status only repeats whether there is a quorum */
    rf_run_status(runner, &(struct rf_command){.argv = RF_ARGV("corosync-quorumtool", "-s", "-i")}, &result, NULL);
    return rf_quorum_parse(result.out);
}

bool rf_corosync_may_reload(const rf_cluster *cluster, rf_runner *runner)
{
    rf_autofree char *text = NULL;
    unsigned online = 0;
    if (rf_run_output(runner, RF_ARGV("corosync-cmapctl", "runtime.members."), &text, NULL) < 0)
        return false;
    for (size_t i = 0; i < cluster->members_count; i++) {
        rf_autofree char *line = rf_format("runtime.members.%u.status (str) = joined", cluster->members[i].index);
        online += strstr(text, line) != NULL;
    }
    return 2 * online > rf_corosync_votes(cluster);
}
