/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/host/host.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "profiles/values/timezone.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

enum { HOSTS_MAX = 1 << 20 };

#define OWN_ADDRESS "127.0.1.1" /* hosts(5), as Debian has it: the node's own name, also without a network */
#define KERNEL_NAME "/proc/sys/kernel/hostname"
#define LOCALTIME "/etc/localtime"

char *rf_host_name(const rf_profile *profile)
{
    return rf_format("%.*s", (int)strcspn(profile->node.hostname, "."), profile->node.hostname);
}

/* "n1.musterkunde.example n1"; the caller frees it. */
static char *own_names(const rf_profile *profile)
{
    rf_autofree char *name = rf_host_name(profile);
    return rf_format("%s %s", profile->node.hostname, name);
}

/* The node's own line in such a text, or NULL. */
static const char *own_line(const char *text)
{
    for (const char *line = text; line; line = strchr(line, '\n') ? strchr(line, '\n') + 1 : NULL)
        if (rf_starts_with(line, OWN_ADDRESS) && strchr(" \t\n", line[strlen(OWN_ADDRESS)]))
            return line;
    return NULL;
}

char *rf_hosts_text(const rf_profile *profile, const char *former)
{
    rf_autofree char *names = own_names(profile);
    const char *line = own_line(former);
    if (!former)
        return rf_format("127.0.0.1 localhost\n" OWN_ADDRESS " %s\n\n::1 localhost ip6-localhost ip6-loopback\n"
                         "ff02::1 ip6-allnodes\nff02::2 ip6-allrouters\n",
                         names);
    if (!line)
        return rf_format(OWN_ADDRESS " %s\n%s", names, former);
    return rf_format("%.*s" OWN_ADDRESS " %s%s", (int)(line - former), former, names, line + strcspn(line, "\n"));
}

/* The first two names of that line, however they are set apart; NULL: there is no such line. The caller frees it. */
static char *names_there(const char *text)
{
    const char *line = own_line(text);
    char *names = NULL;
    if (!line)
        return NULL;
    rf_autofree char *copy = rf_format("%.*s", (int)strcspn(line, "\n"), line);
    char *rest = NULL, *word = strtok_r(copy, " \t", &rest);
    for (int i = 0; i < 2 && (word = strtok_r(NULL, " \t", &rest)); i++)
        rf_append(&names, "%s%s", names ? " " : "", word);
    return names;
}

/* "Europe/Berlin" of a link to …/zoneinfo/Europe/Berlin; NULL: it is none. The caller frees it. */
static char *linked_zone(const char *root)
{
    static const char database[] = "zoneinfo/";
    char target[PATH_MAX];
    rf_autofree char *link = rf_format("%s" LOCALTIME, root);
    ssize_t length = readlink(link, target, sizeof(target) - 1);
    if (length < 0)
        return NULL;
    target[length] = '\0';
    const char *zone = strstr(target, database);
    return zone ? rf_strdup(zone + strlen(database)) : NULL;
}

json_t *rf_host_facts(const char *root)
{
    rf_autofree char *kernel = rf_format("%s" KERNEL_NAME, root), *running = rf_read_line(kernel);
    rf_autofree char *file = rf_format("%s" RF_HOSTNAME_FILE, root), *hostname = rf_read_line(file);
    rf_autofree char *hosts = rf_format("%s" RF_HOSTS_FILE, root), *text = NULL;
    rf_autofree char *zone_file = rf_format("%s" RF_TIMEZONE_FILE, root), *written = rf_read_line(zone_file);
    rf_autofree char *zone = linked_zone(root);
    rf_read_file(hosts, HOSTS_MAX, &text, NULL, NULL);
    rf_autofree char *names = names_there(text);
    return json_pack("{s:s*,s:s*,s:s*,s:s*,s:s*}", "running", running, "hostname", hostname, "hosts", names, "timezone",
                     zone, "timezone_file", written);
}

static bool says(const json_t *facts, const char *key, const char *wanted)
{
    const char *text = rf_json_string(facts, key);
    return text && strcmp(text, wanted) == 0;
}

bool rf_hostname_differs(const rf_profile *profile, const json_t *facts)
{
    rf_autofree char *name = rf_host_name(profile), *names = own_names(profile);
    return facts && !(says(facts, "running", name) && says(facts, "hostname", name) && says(facts, "hosts", names));
}

/* /etc/timezone is only for those who still read it; a system without it lacks nothing. */
bool rf_timezone_differs(const rf_profile *profile, const json_t *facts)
{
    const char *zone = profile->node.timezone;
    return facts && !(says(facts, "timezone", zone) &&
                      (!rf_json_string(facts, "timezone_file") || says(facts, "timezone_file", zone)));
}

static enum rf_probe hostname_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const rf_node_model *model = arg;
    rf_autojson json_t *facts = rf_host_facts(model->root);
    return rf_hostname_differs(model->profile, facts) ? RF_PROBE_TODO : RF_PROBE_DONE;
}

static int write_hosts(const rf_node_model *model, rf_error **err)
{
    rf_autofree char *path = rf_node_path(model, RF_HOSTS_FILE), *former = NULL;
    if (rf_exists(path) && rf_read_file(path, HOSTS_MAX, &former, NULL, err) < 0)
        return -1;
    rf_autofree char *text = rf_hosts_text(model->profile, former);
    return rf_write_file(path, text, strlen(text), 0644, err);
}

/* It is made for the kernel's name and kept until it expires. The key goes first: one without a certificate keeps Cockpit from starting. One of a company's
 * own has another name, and stays. */
static int drop_cockpit_certificate(const rf_node_model *model, rf_error **err)
{
    static const char *const files[] = {"0-self-signed.key", "0-self-signed.cert", "0-self-signed-ca.pem"};
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        rf_autofree char *path = rf_node_path(model, "/etc/cockpit/ws-certs.d/%s", files[i]);
        if (rf_remove_file(path, err) < 0)
            return -1;
    }
    return 0;
}

/* Their devices hold the name that counted when they were set up. */
static void remind_of_peers(struct rf_step_env *env, const rf_node_model *model)
{
    if (rf_node_vpn(model) && !model->profile->access.vpn.endpoint)
        rf_emit_message(
            env->events, RF_PROGRESS,
            "VPN peers still use this node's previous hostname and can connect only while it resolves to this node; "
            "'richtfest vpn show PEER' prints their new configuration (or set `access.vpn.endpoint`)");
}

/* /etc/hosts first: sudo looks up the name that the kernel has. */
static int hostname_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    rf_autofree char *name = rf_host_name(model->profile), *line = rf_format("%s\n", name);
    rf_autofree char *path = rf_node_path(model, RF_HOSTNAME_FILE);
    rf_autojson json_t *facts = rf_host_facts(model->root);
    if (write_hosts(model, err) < 0)
        return -1;
    remind_of_peers(env, model);
    if (says(facts, "running", name) && says(facts, "hostname", name))
        return 0; /* another domain, or somebody's change to /etc/hosts */
    if (drop_cockpit_certificate(model, err) < 0 || rf_write_file(path, line, strlen(line), 0644, err) < 0)
        return -1;
    return rf_run_argv(env->runner, RF_ARGV("hostname", name), err);
}

const struct rf_step_ops rf_step_hostname = {"hostname", hostname_probe, hostname_apply, NULL};

int rf_timezone_link(const char *root, const rf_profile *profile, rf_error **err)
{
    rf_autofree char *zone = rf_format(RF_ZONEINFO_DIR "/%s", profile->node.timezone);
    rf_autofree char *there = rf_format("%s%s", root, zone), *link = rf_format("%s" LOCALTIME, root);
    rf_autofree char *temporary = rf_format("%s.new", link);
    if (!rf_exists(there))
        return rf_fail(err, RF_BAD_PROFILE, "node.timezone: time zone %s is not available in this image",
                       profile->node.timezone);
    unlink(temporary);
    if (symlink(zone, temporary) < 0 || rename(temporary, link) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", link);
    return 0;
}

static enum rf_probe timezone_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const rf_node_model *model = arg;
    rf_autojson json_t *facts = rf_host_facts(model->root);
    return rf_timezone_differs(model->profile, facts) ? RF_PROBE_TODO : RF_PROBE_DONE;
}

/* Nobody has to be told: systemd watches the link, and the C library looks at it again. */
static int timezone_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const rf_node_model *model = arg;
    rf_autofree char *path = rf_node_path(model, RF_TIMEZONE_FILE);
    rf_autofree char *line = rf_format("%s\n", model->profile->node.timezone);
    if (rf_timezone_link(model->root, model->profile, err) < 0)
        return -1;
    return rf_write_file(path, line, strlen(line), 0644, err);
}

const struct rf_step_ops rf_step_timezone = {"timezone", timezone_probe, timezone_apply, NULL};
