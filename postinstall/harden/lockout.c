/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/harden/lockout.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/harden/access.h"

#include <string.h>

enum { ENVIRONMENT_MAX = 1 << 20, ANCESTORS_MAX = 64 };

static char *client_of(const char *proc, long pid)
{
    static const char name[] = "SSH_CONNECTION=";
    rf_autofree char *path = rf_format("%s/%ld/environ", proc, pid), *text = NULL;
    size_t size = 0;
    if (rf_read_file(path, ENVIRONMENT_MAX, &text, &size, NULL) < 0)
        return NULL;
    for (const char *entry = text; entry < text + size; entry += strlen(entry) + 1)
        if (strncmp(entry, name, strlen(name)) == 0)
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
char *rf_ssh_client(const char *proc, long pid)
{
    char *client = NULL;
    for (int i = 0; !client && pid > 1 && i < ANCESTORS_MAX; i++, pid = parent_of(proc, pid))
        client = client_of(proc, pid);
    return client;
}

int rf_lockout_check(const rf_profile *profile, rf_error **err)
{
    rf_autofree char *client = profile->access.ssh.from.count ? rf_ssh_client("/proc", getpid()) : NULL;
    if (!client || !rf_exists(RF_STATE_PROFILE))
        return 0;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *stored = NULL;
    rf_profile_load(RF_STATE_PROFILE, &stored, &ignored, NULL);
    /* An address that is blocked already is stale, as in a reattached tmux session. */
    if (rf_access_admits("", profile, runner, client) || (stored && !rf_access_admits("", stored, runner, client)))
        return 0;
    return rf_fail(err, RF_BAD_MACHINE,
                   "access.ssh.from would lock you out: this session comes from %s. Nothing was changed; add that "
                   "address, or apply the profile from an allowed address or the console",
                   client);
}
