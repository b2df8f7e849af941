/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/running_sshd.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define PID_FILE "/run/sshd.pid" /* sshd writes it again at each reload */

enum { FILE_MAX = 1 << 16 };

static bool is_later(struct timespec one, struct timespec other)
{
    return one.tv_sec != other.tv_sec ? one.tv_sec > other.tv_sec : one.tv_nsec > other.tv_nsec;
}

/* The change time also covers an older file that was moved back. A time in the future is from before the clock was
 * corrected, and no reload could overtake it. */
bool rf_sshd_predates(const rf_node_model *model, const char *path)
{
    rf_autofree char *pid_file = rf_node_path(model, PID_FILE);
    struct stat loaded, file;
    return stat(pid_file, &loaded) == 0 && stat(path, &file) == 0 && !is_later(loaded.st_mtim, file.st_ctim) &&
           file.st_ctime <= time(NULL) + 1;
}

static bool overrides(char *arguments)
{
    for (const char *word; (word = strsep(&arguments, " \t\"'="));)
        if (*word == '-' && strpbrk(word, "of"))
            return true;
    return false;
}

/* sshd replaces its command line by one string, which includes its arguments. */
bool rf_sshd_has_overrides(const rf_node_model *model)
{
    rf_autofree char *pid_file = rf_node_path(model, PID_FILE), *pid = rf_read_line(pid_file);
    rf_autofree char *process = rf_node_path(model, "/proc/%s/cmdline", pid ?: "0"), *title = NULL;
    rf_autofree char *defaults = rf_node_path(model, "/etc/default/ssh"), *text = NULL;
    rf_read_file(process, FILE_MAX, &title, NULL, NULL);
    rf_read_file(defaults, FILE_MAX, &text, NULL, NULL);
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
        if (line[strspn(line, " \t")] != '#' && overrides(line))
            return true;
    return overrides(title);
}
