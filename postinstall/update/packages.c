/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/update/packages.h"

#include "base/core/memory.h"

#include <string.h>

enum { QUERY_SECONDS = 900, INSTALL_SECONDS = 3 * 3600 };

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

/* With this priority, a newer version from a point release does not hide the one from the security archive. */
json_t *rf_packages_pending(rf_runner *runner, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const char *const *argv = RF_ARGV("apt-get", "--simulate", "--quiet", "--ignore-hold",
                                      "--target-release=l=Debian-Security", "dist-upgrade");
    if (run(runner, argv, QUERY_SECONDS, &result, err) < 0)
        return NULL;
    json_t *names = json_array();
    for (char *rest = result.out, *line; (line = strsep(&rest, "\n"));) /* Inst NAME [OLD] (NEW LABEL:SUITE [ARCH]) */
        if (strncmp(line, "Inst ", 5) == 0 && strstr(line, "Debian-Security:"))
            json_array_append_new(names, json_stringn(line + 5, strcspn(line + 5, " ")));
    return names;
}

int rf_packages_repair(rf_runner *runner, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    return run(runner, RF_ARGV("dpkg", "--force-confdef", "--force-confold", "--configure", "--pending"),
               INSTALL_SECONDS, &result, err);
}

int rf_packages_install(rf_runner *runner, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    if (run(runner, RF_ARGV("unattended-upgrade"), INSTALL_SECONDS, &result, err) < 0)
        return rf_wrap(err, "cannot install the updates (log: /var/log/unattended-upgrades)");
    return 0;
}

int rf_packages_installable(rf_runner *runner, const json_t *names, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    if (!json_array_size(names))
        return 0;
    if (run(runner, RF_ARGV("apt-mark", "showhold"), QUERY_SECONDS, &result, err) < 0)
        return -1;
    rf_autofree char *held = rf_format("\n%s", result.out);
    for (size_t i = 0; i < json_array_size(names); i++) {
        rf_autofree char *line = rf_format("\n%s\n", json_string_value(json_array_get(names, i)));
        if (!strstr(held, line))
            return 1;
    }
    return 0;
}
