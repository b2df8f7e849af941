/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/protected.h"

#include "base/core/config_file.h"
#include "base/core/file.h"
#include "base/core/ip.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/http/fetch.h"
#include "postinstall/network/sources.h"
#include "profiles/schema/patterns_backup.h"
#include "profiles/values/storage_names.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <string.h>

enum { FILE_MAX = 1 << 20, HTTPS_PORT = 443 };

static void add_service(json_t *hosts, const char *host, int port)
{
    if (!json_object_get(hosts, host))
        json_object_set_new(hosts, host, json_array());
    json_t *ports = json_object_get(hosts, host);
    for (size_t i = 0; i < json_array_size(ports); i++)
        if (json_integer_value(json_array_get(ports, i)) == port)
            return;
    json_array_append_new(ports, json_integer(port));
}

static void add_member(json_t *hosts, const char *endpoint)
{
    const int ports[] = {22, RF_CLUSTER_SSH_PORT, 9090, atoi(RF_METRICS_PORT)};
    for (size_t i = 0; endpoint && i < RF_COUNT(ports); i++)
        add_service(hosts, endpoint, ports[i]);
}

static void add_tang(json_t *hosts, const char *url)
{
    rf_autofree char *host = url ? rf_url_host(url) : NULL;
    if (!host)
        return;
    const char *port = strchr(strchr(host, ']') ?: host, ':');
    rf_autofree char *name =
        rf_format("%.*s", (int)strcspn(host + (*host == '['), *host == '[' ? "]" : ":"), host + (*host == '['));
    add_service(hosts, name, port ? atoi(port + 1) : rf_starts_with(url, "https:") ? 443 : 80);
}

static void add_server(json_t *hosts, const char *server, unsigned usual_port)
{
    rf_autofree char *host = rf_server_host(server);
    add_service(hosts, host, (int)rf_server_port(server, usual_port));
}

static void add_monitors(json_t *hosts, const struct rf_pool *pool)
{
    rf_autofree char *list = rf_pool_server(pool);
    for (char *rest = list, *monitor; (monitor = strsep(&rest, ","));) {
        add_server(hosts, rf_monitor_server(monitor), RF_CEPH_V2_PORT);
        add_server(hosts, rf_monitor_server(monitor), RF_CEPH_V1_PORT);
    }
}

/* SMB stays open: its server admits the pool's user by a password that no guest has, and serves the office too. */
static void add_pool(json_t *hosts, const struct rf_pool *pool)
{
    if (pool->kind == RF_POOL_CEPH)
        add_monitors(hosts, pool);
    else if (pool->server && pool->kind != RF_POOL_SMB)
        add_server(hosts, pool->server, pool->kind == RF_POOL_NFS ? RF_NFS_PORT : RF_ISCSI_PORT);
}

/* A provider's S3 endpoint checks only keys, and guests may have buckets of their own there. */
static void add_repository(json_t *hosts, const char *repository)
{
    const unsigned port = repository ? rf_repository_port(repository) : 0;
    if (!port)
        return;
    rf_autofree char *written = rf_repository_host(repository), *host = rf_server_host(written);
    rf_autofree char *provider = rf_repository_s3_provider(repository);
    if (!provider || port != HTTPS_PORT || rf_ip_family(host))
        add_service(hosts, host, (int)port);
}

/* {HOST: [PORT, ...]} */
static json_t *services(const rf_profile *profile)
{
    json_t *hosts = json_object();
    add_tang(hosts, profile->storage.encryption.tang.url);
    for (size_t i = 0; i < profile->cluster.nodes_count; i++)
        add_member(hosts, profile->cluster.nodes[i].endpoint);
    add_member(hosts, profile->cluster.witness.endpoint);
    for (size_t i = 0; i < profile->storage.pools_count; i++)
        add_pool(hosts, &profile->storage.pools[i]);
    add_repository(hosts, profile->backup.repository);
    add_repository(hosts, profile->backup.copy.repository);
    return hosts;
}

static const struct {
    const char *name, *type;
} sets[] = {{RF_PROTECTED_SET, "ipv4_addr . inet_service"},
            {RF_PROTECTED_SET6, "ipv6_addr . inet_service"},
            {RF_MEMBERS_SET, "ipv4_addr"}};

/* Appends what `set` holds for a host to a list of elements. */
static void append_elements(char **list, const char *set, const char *address, const json_t *ports)
{
    if (rf_ip_family(address) != (rf_same(set, RF_PROTECTED_SET6) ? RF_IPV6 : RF_IPV4))
        return;
    for (size_t i = 0; i < json_array_size(ports); i++) {
        const int port = (int)json_integer_value(json_array_get(ports, i));
        if (!rf_same(set, RF_MEMBERS_SET))
            rf_append(list, "%s%s . %d", *list ? ", " : "", address, port);
        else if (port == RF_CLUSTER_SSH_PORT)
            rf_append(list, "%s%s", *list ? ", " : "", address);
    }
}

static void append_commands(char **commands, const char *address, const json_t *ports)
{
    for (size_t i = 0; i < RF_COUNT(sets); i++) {
        rf_autofree char *list = NULL;
        append_elements(&list, sets[i].name, address, ports);
        if (list)
            rf_append(commands, "add element inet richtfest_guests %s { %s }\n", sets[i].name, list);
    }
}

/* Those that the profile gives by address; or NULL. */
static char *fixed_elements(const rf_profile *profile, const char *set)
{
    rf_autojson json_t *hosts = services(profile);
    char *list = NULL;
    const char *host;
    json_t *ports;
    json_object_foreach(hosts, host, ports)
    {
        append_elements(&list, set, host, ports);
    }
    return list;
}

void rf_protected_set(char **text, const rf_profile *profile)
{
    for (size_t i = 0; i < RF_COUNT(sets); i++) {
        rf_autofree char *list = fixed_elements(profile, sets[i].name);
        rf_append(text, "    set %s {\n        type %s\n", sets[i].name, sets[i].type);
        if (list)
            rf_append(text, "        elements = { %s }\n", list);
        rf_append(text, "    }\n\n");
    }
}

bool rf_protected_may_change(const rf_profile *profile)
{
    for (size_t i = 0; i < profile->storage.pools_count; i++)
        if (profile->storage.pools[i].kind == RF_POOL_NFS || profile->storage.pools[i].kind == RF_POOL_ISCSI)
            return true;
    rf_autojson json_t *hosts = services(profile);
    const char *host;
    json_t *ports;
    json_object_foreach(hosts, host, ports)
    {
        if (!rf_ip_family(host))
            return true;
    }
    return false;
}

static void free_addresses(struct addrinfo **list)
{
    if (*list)
        freeaddrinfo(*list);
}

/* Appends a command for each address, unless `commands` has it. A node that has not joined yet may have no DNS record,
 * so a failure is only reported. */
static bool append_resolved(struct rf_step_env *env, char **commands, const char *host, const json_t *ports)
{
    RF_CLEANUP(free_addresses) struct addrinfo *found = NULL;
    const int failure = getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found);
    if (failure)
        rf_step_note(env, "warning: cannot resolve %s (%s), so guests are kept only from addresses that it had before",
                     host, gai_strerror(failure));
    for (const struct addrinfo *one = found; one; one = one->ai_next) {
        char address[INET6_ADDRSTRLEN];
        if (getnameinfo(one->ai_addr, one->ai_addrlen, address, sizeof(address), NULL, 0, NI_NUMERICHOST) == 0)
            append_commands(commands, address, ports);
    }
    return !failure;
}

static void keep_former(char **commands, const char *path)
{
    rf_autofree char *former = NULL;
    rf_read_file(path, FILE_MAX, &former, NULL, NULL);
    for (char *rest = former, *line; (line = strsep(&rest, "\n"));)
        if (*line && !strstr(*commands ?: "", line))
            rf_append(commands, "%s\n", line);
}

static void append_connected(char **commands, const char *address, unsigned long port)
{
    rf_autojson json_t *ports = json_pack("[I]", (json_int_t)port);
    append_commands(commands, address, ports);
}

/* A pool stays with its former server until the next boot, whatever the profile or DNS says now. */
static void append_mounts(char **commands, const rf_node_model *model)
{
    rf_autofree char *path = rf_node_path(model, "/proc/self/mounts"), *mounts = NULL;
    rf_read_file(path, FILE_MAX, &mounts, NULL, NULL);
    for (char *rest = mounts, *line; (line = strsep(&rest, "\n"));) {
        const char *address = strstr(line, ",addr="), *port = strstr(line, ",port=");
        if (!address || !strstr(line, " " RF_POOLS_DIR "/") || !strstr(line, " nfs4 "))
            continue;
        address += strlen(",addr=");
        rf_autofree char *host = rf_format("%.*s", (int)strcspn(address, ", "), address);
        append_connected(commands, host, (port ? strtoul(port + strlen(",port="), NULL, 10) : 0) ?: RF_NFS_PORT);
    }
}

static void append_sessions(char **commands, const rf_node_model *model)
{
    rf_autofree char *pattern = rf_node_path(model, "/sys/class/iscsi_connection/*");
    for (rf_autolisting found = rf_list_matches(pattern); rf_listing_next(&found);) {
        rf_autofree char *address_file = rf_format("%s/address", found.path), *address = rf_read_line(address_file);
        rf_autofree char *port_file = rf_format("%s/port", found.path), *port = rf_read_line(port_file);
        if (address && port)
            append_connected(commands, address, strtoul(port, NULL, 10));
    }
}

static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    rf_autojson json_t *hosts = services(model->profile);
    rf_autofree char *path = rf_node_path(model, RF_PROTECTED_FILE), *commands = NULL;
    bool complete = true;
    const char *host;
    json_t *ports;
    json_object_foreach(hosts, host, ports)
    {
        if (!rf_ip_family(host))
            complete &= append_resolved(env, &commands, host, ports);
    }
    if (!complete)
        keep_former(&commands, path);
    const int saved =
        rf_config_file_set(model->root, RF_PROTECTED_FILE, commands, 0644, err); /* the disk may be full */
    rf_autofree char *script = NULL;
    for (size_t i = 0; i < RF_COUNT(sets); i++)
        rf_append(&script, "flush set inet richtfest_guests %s\n", sets[i].name);
    json_object_foreach(hosts, host, ports)
    {
        append_commands(&script, host, ports);
    }
    append_mounts(&commands, model);
    append_sessions(&commands, model);
    rf_append(&script, "%s", commands ?: "");
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {
        .argv = RF_ARGV("nft", "-f", "-"), .input = script, .input_size = strlen(script)};
    return rf_run(env->runner, &command, &result, saved < 0 ? NULL : err) < 0 ? -1 : saved;
}

void rf_protected_refresh(const rf_node_model *model)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoevents rf_events *unreported = rf_events_new(NULL); /* whatever uses the server raises the alert */
    if (rf_protected_may_change(model->profile))
        apply(&(struct rf_step_env){.runner = runner, .events = unreported}, model, NULL);
}

/* No probe: DNS may answer differently each time. */
const struct rf_step_ops rf_step_protected = {.name = "protected-hosts", .apply = apply};
