/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest report: one archive for a bug report. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/cli/subcommand.h"
#include "installer/status/bug_report.h"

#include <errno.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static char *default_name(void)
{
    char stamp[32];
    const time_t now = time(NULL);
    strftime(stamp, sizeof(stamp), "%Y%m%d-%H%M%S", gmtime(&now));
    return rf_format("richtfest-report-%s.tar.gz", stamp);
}

/* The admin who ran sudo copies it with scp. */
static int write_archive(const char *path, const struct rf_result *archive, rf_error **err)
{
    const char *owner = getenv("SUDO_UID");
    if (strcmp(path, "-") == 0)
        return fwrite(archive->out, 1, archive->out_size, stdout) == archive->out_size && fflush(stdout) == 0
                   ? 0
                   : rf_fail_errno(err, RF_FAILED, errno, "cannot write to standard output");
    if (rf_write_file(path, archive->out, archive->out_size, 0600, err) < 0)
        return -1;
    if (owner && lchown(path, (uid_t)strtoul(owner, NULL, 10), (gid_t)-1) < 0)
        fprintf(stderr, "warning: only root can read %s\n", path);
    printf("wrote %s\n", path);
    return 0;
}

static int report(const char *path, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoresult struct rf_result archive = {0};
    if (geteuid() != 0)
        return rf_fail(err, RF_FAILED, "run it as root, which can read the logs and the secrets to remove from them");
    if (strcmp(path, "-") != 0 && access(path, F_OK) == 0)
        return rf_fail(err, RF_FAILED, "%s exists already; name a new file", path);
    if (rf_bug_report(runner, &archive, err) < 0 || write_archive(path, &archive, err) < 0)
        return -1;
    fputs(rf_bug_report_notice, stderr);
    return 0;
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    char **words;
    rf_error *error = NULL;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count < 0)
        return RF_USAGE;
    if (count > 1)
        return rf_say_usage(self, "give at most one file");
    rf_autofree char *path = count ? rf_strdup(words[0]) : default_name();
    if (strcmp(path, "-") == 0 && isatty(STDOUT_FILENO))
        return rf_say_usage(self, "redirect standard output to a file");
    return report(path, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_report = {
    .name = "report",
    .usage = "[FILE]",
    .summary = "write an archive for a bug report, without secrets",
    .help = "Collects versions, inventory, firmware, the profile, status and logs in a .tar.gz file, and says which\n"
            "personal data that contains. It sends nothing. It also works in the live system.\n"
            "FILE is richtfest-report-TIME.tar.gz by default, and - is standard output:\n"
            "  ssh ADMIN@NODE sudo richtfest report - >report.tar.gz\n",
    .run = run,
};
