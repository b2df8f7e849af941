/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest report: one archive for a bug report. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/cli/frame.h"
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

static int write_archive(const char *path, const struct rf_result *archive, rf_error **err)
{
    if (strcmp(path, "-") == 0)
        return fwrite(archive->out, 1, archive->out_size, stdout) == archive->out_size && fflush(stdout) == 0
                   ? 0
                   : rf_fail_errno(err, RF_FAILED, errno, "cannot write to standard output");
    if (rf_write_file(path, archive->out, archive->out_size, 0600, err) < 0)
        return -1;
    rf_give_to_sudo_user(path);
    printf("wrote %s\n", path);
    return 0;
}

static int report(struct rf_call *call, rf_error **err)
{
    rf_autofree char *path = call->count ? rf_strdup(call->words[0]) : default_name();
    rf_autoresult struct rf_result archive = {0};
    if (strcmp(path, "-") == 0 && isatty(STDOUT_FILENO))
        return rf_usage(call, "redirect standard output to a file");
    if (geteuid() != 0)
        return rf_fail(err, RF_FAILED, "run it as root, which can read the logs and the secrets to remove from them");
    if (strcmp(path, "-") != 0 && access(path, F_OK) == 0)
        return rf_fail(err, RF_FAILED, "%s exists already; name a new file", path);
    if (rf_bug_report(rf_call_runner(call), &archive, err) < 0 || write_archive(path, &archive, err) < 0)
        return -1;
    fputs(rf_bug_report_notice, stderr);
    return 0;
}

const struct rf_subcommand rf_cmd_report = {
    RF_COMMAND("report", "[FILE]", report),
    .summary = "write an archive for a bug report, without secrets",
    .help = "Collects versions, inventory, firmware, the profile, status and logs in a .tar.gz file, and says which\n"
            "personal data that contains. It sends nothing. It also works in the live system.\n"
            "FILE is richtfest-report-TIME.tar.gz by default, and - is standard output, as for the live system:\n"
            "  ssh root@SERVER richtfest report - >report.tar.gz\n",
    .words = {0, 1, "give at most one file"},
    .effects = RF_READS_NODE | RF_USES_FILES,
};
