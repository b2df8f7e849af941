/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/trust.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "installer/fleet/call.h"

#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>

enum { FILE_MAX = 16 << 20 };

/* With ssh itself, because ssh-keyscan ignores the user's ports and jump hosts. */
char *rf_fleet_host_key(const struct rf_fleet *fleet, const struct rf_fleet_node *node, rf_error **err)
{
    rf_autotemporary char *seen = rf_format("%s/.known_hosts.%d", fleet->directory, (int)getpid());
    rf_autoerror rf_error *error = NULL;
    rf_autossh struct rf_ssh ssh = {0};
    rf_autofree char *line = NULL;
    rf_ssh_path_option(&ssh, "UserKnownHostsFile", seen);
    rf_ssh_option(&ssh, "-o", "StrictHostKeyChecking=accept-new");
    rf_ssh_option(&ssh, "-o", "PreferredAuthentications=none");
    rf_fleet_ssh(fleet, node, &ssh);
    if (rf_write_file(seen, "", 0, 0600, err) < 0)
        return NULL;
    rf_ssh_script(&ssh, "true", NULL, &error);
    rf_read_file(seen, FILE_MAX, &line, NULL, NULL);
    const char *key = line ? strchr(line, ' ') : NULL;
    if (key)
        return rf_format("%.*s", (int)strcspn(key + 1, "\n"), key + 1);
    rf_autofree char *why = rf_error_text(error);
    rf_fail(err, RF_FAILED, "cannot read the host key of %s: %s", node->id,
            why ? rf_printable(why) : "ssh stored none");
    return NULL;
}

int rf_fleet_trust(const char *directory, const char *id, const char *key, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/known_hosts", directory), *before = NULL, *after = NULL;
    rf_autofree char *start = rf_format("%s ", id);
    rf_autofd int lock = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC); /* installations may run side by side */
    size_t length = 0;
    flock(lock, LOCK_EX);
    if (rf_exists(path) && rf_read_file(path, FILE_MAX, &before, NULL, err) < 0)
        return -1;
    for (char *rest = before, *line; (line = strsep(&rest, "\n"));)
        if (*line && !rf_starts_with(line, start))
            rf_append_at(&after, &length, "%s\n", line);
    rf_append(&after, "%s%s\n", start, key);
    return rf_write_file(path, after, strlen(after), 0644, err);
}

bool rf_fleet_is_trusted(const char *directory, const char *id)
{
    rf_autofree char *path = rf_format("%s/known_hosts", directory);
    rf_autorunner rf_runner *runner = rf_runner_real();
    return rf_run_argv(runner, RF_ARGV("ssh-keygen", "-F", id, "-f", path), NULL) == 0;
}

char *rf_fleet_directory_of(const char *profile)
{
    rf_autofree char *copy = rf_strdup(profile);
    const char *own = dirname(copy);
    rf_autofree char *above = realpath(own, NULL);
    for (; above && *above; *strrchr(above, '/') = '\0') {
        rf_autofree char *path = rf_format("%s/known_hosts", above);
        struct stat status;
        if (stat(path, &status) == 0 && status.st_uid == geteuid())
            return RF_STEAL(above);
    }
    return rf_strdup(own);
}
