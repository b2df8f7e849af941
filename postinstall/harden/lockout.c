/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/harden/lockout.h"

#include "base/core/config_file.h"
#include "base/core/file.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "postinstall/harden/access.h"
#include "postinstall/network/vpn.h"

#include <string.h>

enum { ENVIRONMENT_MAX = 1 << 20, ANCESTORS_MAX = 64 };

/* The first word of the variable whose entry starts with `name`. */
static char *variable_of(const char *proc, long pid, const char *name)
{
    rf_autofree char *path = rf_format("%s/%ld/environ", proc, pid), *text = NULL;
    size_t size = 0;
    if (rf_read_file(path, ENVIRONMENT_MAX, &text, &size, NULL) < 0)
        return NULL;
    for (const char *entry = text; entry < text + size; entry += strlen(entry) + 1)
        if (rf_starts_with(entry, name))
            return rf_format("%.*s", (int)strcspn(entry + strlen(name), " %"), entry + strlen(name));
    return NULL;
}

static long parent_of(const char *proc, long pid)
{
    rf_autofree char *path = rf_format("%s/%ld/stat", proc, pid), *line = rf_read_line(path);
    const char *end_of_name = line ? strrchr(line, ')') : NULL;
    long parent;
    return end_of_name && sscanf(end_of_name + 1, " %*c %ld", &parent) == 1 ? parent : 0;
}

/* sudo removes the variable, so the ancestors are searched too. */
static char *inherited(const char *proc, long pid, const char *name)
{
    char *value = NULL;
    for (int i = 0; !value && pid > 1 && i < ANCESTORS_MAX; i++, pid = parent_of(proc, pid))
        value = variable_of(proc, pid, name);
    return value;
}

char *rf_ssh_client(const char *proc, long pid)
{
    return inherited(proc, pid, "SSH_CONNECTION=");
}

/* Cockpit tells only PAM where a login comes from, with IPv4 addresses in their mapped form. */
static char *cockpit_client(rf_runner *runner)
{
    static const char mapped[] = "::ffff:";
    rf_autofree char *session = inherited("/proc", getpid(), "XDG_SESSION_ID="), *out = NULL;
    if (!session || rf_run_output(runner, RF_ARGV("loginctl", "show-session", "--", session), &out, NULL) < 0)
        return NULL;
    rf_autofree char *service = rf_config_value(out, "Service"), *host = rf_config_value(out, "RemoteHost");
    if (!service || !host || strcmp(service, "cockpit") != 0)
        return NULL;
    host[strcspn(host, "%")] = '\0';
    const char *address = rf_starts_with(host, mapped) ? host + strlen(mapped) : host;
    return rf_ip_family(address) ? rf_strdup(address) : NULL;
}

/* Who loses only Cockpit can correct that over SSH. */
static bool admits(const rf_profile *profile, rf_runner *runner, const char *client, bool cockpit)
{
    return rf_access_admits("", profile, runner, client) ||
           (cockpit && rf_access_port_admits("", profile, &profile->access.cockpit, client));
}

/* An address that is blocked already is stale, as in a reattached tmux session. The stored profile tells that only if
 * its rules are in force: it may have been edited. */
static bool blocked_already(rf_runner *runner, const char *client, bool cockpit)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *stored = NULL;
    rf_profile_load(RF_STATE_PROFILE, &stored, &ignored, NULL);
    rf_autofree char *rules = stored ? rf_access_text(&(rf_node_model){.profile = stored}, true) : NULL;
    rf_autofree char *peer = rf_vpn_peer_in_force("", client);
    if (!stored || (peer && rf_sources_have(&stored->access.ssh.from, RF_SOURCE_VPN)))
        return false;
    return rf_config_file_is("", RF_ACCESS_FILE, rules) && !admits(stored, runner, client, cockpit);
}

int rf_lockout_check(const rf_profile *profile, rf_error **err)
{
    if (!profile->access.ssh.from.count || !rf_exists(RF_STATE_PROFILE))
        return 0;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofree char *ssh = rf_ssh_client("/proc", getpid()), *cockpit = ssh ? NULL : cockpit_client(runner);
    const char *client = ssh ? ssh : cockpit;
    if (!client || admits(profile, runner, client, !ssh) || blocked_already(runner, client, !ssh))
        return 0;
    rf_autofree char *peer = rf_vpn_peer_in_force("", client);
    if (peer && rf_sources_have(&profile->access.ssh.from, RF_SOURCE_VPN))
        return rf_fail(err, RF_BAD_MACHINE,
                       "access.vpn would lock you out: this session comes from the VPN peer %s, whose configuration "
                       "would stop working. Nothing was changed; keep that peer's name and key and the VPN's port and "
                       "subnet, or apply the profile from another peer, an allowed address or the console",
                       client);
    return rf_fail(err, RF_BAD_MACHINE,
                   "access.ssh.from%s would lock you out: this session comes from %s. Nothing was changed; add that "
                   "address, or apply the profile from an allowed address or the console",
                   ssh ? "" : " and access.cockpit.from", client);
}
