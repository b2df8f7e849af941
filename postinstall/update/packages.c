/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/update/packages.h"

#include "base/core/config_file.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/printable.h"

#include <regex.h>
#include <string.h>
#include <sys/stat.h>

#define DPKG_LOG "/var/log/unattended-upgrades/unattended-upgrades-dpkg.log"
#define LOG_MAX (64 << 20)
#define WITHOUT_STACK RF_RUN_DIR "/apt-without-stack.conf"

enum { QUERY_SECONDS = 900, INSTALL_SECONDS = 3 * 3600 };

/* Each matches the start of a name, in the syntax that POSIX and unattended-upgrades' Python share. */
static const char *const stack_patterns[] = {
    "corosync",
    "libcorosync",
    "libcfg[0-9]",
    "libcmap[0-9]",
    "libcpg[0-9]",
    "libquorum[0-9]",
    "libvotequorum[0-9]",
    "libknet[0-9]",
    "libnozzle[0-9]",
    "libqb[0-9]",
    "libqb-tools",
    "pacemaker",
    "libpacemaker",
    "libcib[0-9]",
    "libcrmcluster",
    "libcrmcommon",
    "libcrmservice",
    "liblrmd[0-9]",
    "libpe-rules",
    "libpe-status",
    "libstonithd",
    "resource-agents",
    "sbd$",
    "drbd-utils",
    "ceph",
    "libceph",
    "librados",
    "librbd",
    "librgw",
    "libsqlite3-mod-ceph",
    "python3-(ceph|rados|rbd|rgw)",
};

static int run(rf_runner *runner, const char *const *argv, unsigned seconds, struct rf_result *result, rf_error **err)
{
    const struct rf_command command = {
        .argv = argv, .seconds = seconds, .env = RF_ARGV("DEBIAN_FRONTEND=noninteractive", "RICHTFEST_UPDATE=1")};
    return rf_run(runner, &command, result, err);
}

int rf_packages_refresh(rf_runner *runner, rf_error **err)
{
    rf_autoresult struct rf_result update = {0}, policy = {0};
    if (run(runner, RF_ARGV("apt-get", "-qq", "--error-on=any", "update"), QUERY_SECONDS, &update, err) < 0)
        return rf_wrap(err, "cannot fetch the package lists; check the network and /etc/apt/sources.list");
    if (run(runner, RF_ARGV("apt-cache", "policy"), QUERY_SECONDS, &policy, err) < 0)
        return -1;
    if (!strstr(policy.out, "l=Debian-Security"))
        return rf_fail(err, RF_FAILED, "no security archive is configured; add one to /etc/apt/sources.list");
    return 0;
}

json_t *rf_packages_pending(rf_runner *runner, json_t *from_debian, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    if (run(runner, RF_ARGV("apt-get", "--simulate", "--quiet", "--ignore-hold", "dist-upgrade"), QUERY_SECONDS,
            &result, err) < 0)
        return NULL;
    json_t *names = json_array();
    for (char *rest = result.out, *line; (line = strsep(&rest, "\n"));) { /* Inst NAME [OLD] (NEW LABEL:SUITE [ARCH]) */
        if (strncmp(line, "Inst ", 5) != 0)
            continue;
        rf_autojson json_t *name = json_stringn(line + 5, strcspn(line + 5, " "));
        json_array_append(names, name);
        if (strstr(line, " Debian:") || strstr(line, " Debian-Security:"))
            json_array_append(from_debian, name);
    }
    return names;
}

int rf_packages_repair(rf_runner *runner, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    return run(runner, RF_ARGV("dpkg", "--force-confdef", "--force-confold", "--configure", "--pending"),
               INSTALL_SECONDS, &result, err);
}

/* apt reads APT_CONFIG first, and the administrator's own blacklist adds to this one. */
static int write_blacklist(bool stack, rf_error **err)
{
    rf_autofree char *text = rf_strdup("");
    for (size_t i = 0; !stack && i < RF_COUNT(stack_patterns); i++)
        rf_append(&text, "Unattended-Upgrade::Package-Blacklist:: \"%s\";\n", stack_patterns[i]);
    return rf_config_file_set("", WITHOUT_STACK, text, 0644, err);
}

/* The first error after `offset`, ending in "; "; or NULL. unattended-upgrade itself prints nothing. */
static char *dpkg_error(size_t offset)
{
    rf_autofree char *log = NULL;
    size_t size = 0;
    const char *line = rf_read_file(DPKG_LOG, LOG_MAX, &log, &size, NULL) == 0 && offset < size
                           ? strstr(log + offset, "dpkg: error")
                           : NULL;
    return line ? rf_printable(rf_format("%.*s; ", (int)strcspn(line, "(\r\n"), line)) : NULL;
}

int rf_packages_install(rf_runner *runner, bool stack, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const char *const *argv = RF_ARGV("env", "APT_CONFIG=" WITHOUT_STACK, "unattended-upgrade");
    struct stat log = {0};
    stat(DPKG_LOG, &log);
    if (write_blacklist(stack, err) == 0 && run(runner, argv, INSTALL_SECONDS, &result, err) == 0)
        return 0;
    rf_autofree char *cause = dpkg_error((size_t)log.st_size);
    return rf_wrap(err, "cannot install the updates (%slog: /var/log/unattended-upgrades)", cause ?: "");
}

json_t *rf_packages_installable(rf_runner *runner, const json_t *names, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    if (json_array_size(names) && run(runner, RF_ARGV("apt-mark", "showhold"), QUERY_SECONDS, &result, err) < 0)
        return NULL;
    rf_autofree char *held = rf_format("\n%s", result.out ?: "");
    json_t *installable = json_array();
    for (size_t i = 0; i < json_array_size(names); i++) {
        rf_autofree char *line = rf_format("\n%s\n", json_string_value(json_array_get(names, i)));
        if (!strstr(held, line))
            json_array_append(installable, json_array_get(names, i));
    }
    return installable;
}

bool rf_package_in_stack(const char *name)
{
    rf_autofree char *pattern = NULL;
    regex_t regex;
    for (size_t i = 0; i < RF_COUNT(stack_patterns); i++)
        rf_append(&pattern, "%s^%s", i ? "|" : "", stack_patterns[i]);
    if (regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB) != 0)
        abort();
    const bool found = regexec(&regex, name, 0, NULL, 0) == 0;
    regfree(&regex);
    return found;
}

int rf_packages_stack_interrupted(rf_runner *runner, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const char *const *argv = RF_ARGV("dpkg-query", "--show", "--showformat=${db:Status-Status} ${Package}\\n");
    if (run(runner, argv, QUERY_SECONDS, &result, err) < 0)
        return -1;
    for (char *rest = result.out, *line; (line = strsep(&rest, "\n"));) {
        const char *state = strsep(&line, " ");
        if (line && (strncmp(state, "half-", 5) == 0 || strcmp(state, "unpacked") == 0) && rf_package_in_stack(line))
            return 1;
    }
    return 0;
}

/* apt.conf(5): the configuration, an empty line, then "NAME OLD < NEW ACTION" for each step of dpkg. */
json_t *rf_packages_stack_changes(const char *hook_input)
{
    rf_autofree char *steps = rf_strdup(strstr(hook_input, "\n\n") ?: "");
    rf_autojson json_t *seen = json_object();
    json_t *names = json_array();
    for (char *rest = steps, *line; (line = strsep(&rest, "\n"));) {
        const char *name = strsep(&line, " ");
        if (!rf_package_in_stack(name) || json_object_get(seen, name))
            continue;
        json_object_set_new(seen, name, json_true());
        json_array_append_new(names, json_string(name));
    }
    return names;
}

int rf_packages_compile_modules(rf_runner *runner, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    return rf_exists("/usr/sbin/dkms") ? run(runner, RF_ARGV(RF_ZFS_MODULE, "update"), INSTALL_SECONDS, &result, err)
                                       : 0;
}
