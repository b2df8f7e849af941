/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/corosync.h"

#include "base/core/memory.h"
#include "postinstall/ha/qdevice.h"
#include "postinstall/network/service.h"

#include <string.h>

#define WAIT_FOR_ALL "    wait_for_all: 1\n"
#define FIRST_LINK "        ring0_addr: "
#define SECOND_LINK "        ring1_addr: "

bool rf_corosync_uses_witness(const rf_cluster *cluster)
{
    return cluster->witness && cluster->witness->mesh_key && cluster->members_count % 2 == 0;
}

unsigned rf_corosync_votes(const rf_cluster *cluster)
{
    return (unsigned)cluster->members_count + rf_corosync_uses_witness(cluster);
}

/* Release cb1405d8 asks for ffsplit, and the witness accepts only one algorithm at a time. */
static bool upgraded_pair(const rf_cluster *cluster)
{
    return cluster->members_count == 2 && rf_cluster_all_support(cluster, RF_CLUSTER_LEVEL_1);
}

bool rf_corosync_last_man_standing(const rf_cluster *cluster)
{
    return rf_corosync_uses_witness(cluster) && upgraded_pair(cluster);
}

/* WireGuard authenticates the witness. */
static void append_witness(char **text, const rf_profile *profile, const rf_cluster *cluster,
                           const struct rf_timers *timers)
{
    const struct rf_cluster_member *preferred = rf_cluster_member(cluster, profile->cluster.tie_breaker);
    const bool lms = rf_corosync_last_man_standing(cluster);
    rf_append(text,
              "%s"
              "    device {\n"
              "        model: net\n"
              "        votes: 1\n"
              "        timeout: %u\n"
              "        sync_timeout: %u\n"
              "        net {\n"
              "            host: %s\n"
              "            algorithm: %s\n",
              lms ? WAIT_FOR_ALL : "", timers->vote_ms, timers->sync_ms, cluster->witness->address,
              lms ? "lms" : "ffsplit");
    if (preferred)
        rf_append(text, "            tie_breaker: %u\n", preferred->index);
    rf_append(text, "            tls: off\n"
                    "        }\n"
                    "    }\n");
}

static const char *second_address(const rf_profile *profile, const struct rf_cluster_member *member)
{
    const struct rf_cluster_node *listed = rf_profile_cluster_node(profile, member->id);
    return listed ? listed->second_address : NULL;
}

/* Corosync refuses a link that some nodes lack. */
static void append_nodes(char **text, const rf_profile *profile, const rf_cluster *cluster)
{
    bool two_links = true;
    for (size_t i = 0; i < cluster->members_count; i++)
        two_links &= second_address(profile, &cluster->members[i]) != NULL;
    for (size_t i = 0; i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        rf_append(text, "    node {\n        name: %s\n        nodeid: %u\n" FIRST_LINK "%s\n", member->id,
                  member->index, member->address);
        if (two_links)
            rf_append(text, SECOND_LINK "%s\n", second_address(profile, member));
        rf_append(text, "    }\n");
    }
}

/* The key keeps out local users, who can send from the mesh address. The token timeout must not grow with the number
 * of nodes, or it would overtake the watchdog. A consensus timeout below it is safe for two nodes: corosync.conf(5). */
char *rf_corosync_config(const rf_profile *profile, const rf_cluster *cluster, const struct rf_timers *timers)
{
    char *text = rf_format(RF_GENERATED "totem {\n"
                                        "    version: 2\n"
                                        "    cluster_name: %s\n"
                                        "    transport: knet\n"
                                        "    ip_version: ipv4\n"
                                        "    token: %u\n"
                                        "    token_coefficient: 0\n"
                                        "%s"
                                        "    crypto_cipher: aes256\n"
                                        "    crypto_hash: sha256\n"
                                        "    keyfile: " RF_COROSYNC_KEY "\n"
                                        "}\n\n"
                                        "logging {\n"
                                        "    to_syslog: yes\n"
                                        "}\n\n"
                                        "quorum {\n"
                                        "    provider: corosync_votequorum\n",
                           cluster->id, timers->token_ms, upgraded_pair(cluster) ? "    consensus: 1000\n" : "");
    if (rf_corosync_uses_witness(cluster))
        append_witness(&text, profile, cluster, timers);
    rf_append(&text, "}\n\nnodelist {\n");
    append_nodes(&text, profile, cluster);
    rf_append(&text, "}\n");
    return text;
}

/* The quorum device keeps its vote only if it sees wait_for_all. Corosync itself reads that key only when it starts,
 * and must not act on it: two nodes that boot would wait for the witness too, and a survivor that is inquorate for an
 * instant while its peer rejoins would remain so. The quorum device's script waits instead. */
char *rf_corosync_config_at_start(const char *config)
{
    return rf_replace(config, WAIT_FOR_ALL, "");
}

static bool keeps_second_addresses(const char *loaded, const char *config)
{
    for (const char *links = loaded; (links = strstr(links, FIRST_LINK)); links++) {
        rf_autofree char *both = rf_format("%.*s", (int)strcspn(links, "}"), links);
        if (strstr(both, SECOND_LINK) && !strstr(config, both))
            return false;
    }
    return true;
}

char *rf_corosync_config_between(const char *loaded, const char *config)
{
    return keeps_second_addresses(loaded, config) ? NULL : rf_replace(config, SECOND_LINK, "#" SECOND_LINK);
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
    struct rf_quorum quorum = rf_quorum_parse(result.out);
    quorum.witness = quorum.witness && rf_qdevice_query(runner).connected;
    return quorum;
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

char *rf_corosync_links(rf_runner *runner)
{
    char *text = NULL;
    rf_run_output(runner, RF_ARGV("corosync-cmapctl", "-m", "stats", "stats.knet.node"), &text, NULL);
    return text;
}

struct rf_corosync_link rf_corosync_link(const char *links, unsigned index, unsigned link)
{
    rf_autofree char *connected = rf_format("stats.knet.node%u.link%u.connected (u8) = ", index, link),
                     *latency = rf_format("stats.knet.node%u.link%u.latency_min (u32) = ", index, link);
    return (struct rf_corosync_link){links && strstr(links, connected), number_after(links, connected) != 0,
                                     number_after(links, latency)};
}
