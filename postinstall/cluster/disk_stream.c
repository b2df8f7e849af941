/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/disk_stream.h"

#include "base/core/error_prefix.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/cluster/rpc.h"

#include <signal.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define BURST_SECONDS 0.1 /* of unused bandwidth may be caught up */

enum { PAUSE_MS = 10, EXIT_MS = 5000 };

int rf_disk_stream_open(const char *member, const char *const *words, bool replies, struct rf_child *ret_ssh,
                        rf_error **err)
{
    rf_autofree char *command = NULL; /* ssh itself would join the words like this */
    for (const char *const *word = words; *word; word++)
        rf_append(&command, "%s%s", word == words ? "" : " ", *word);
    const char *const *argv = RF_ARGV("ssh", "-F", RF_CLUSTER_SSH_CONFIG, "-e", "none", "--", member, command);
    signal(SIGPIPE, SIG_IGN);
    return rf_child_start(&(struct rf_child_command){.argv = argv, .feed = true, .stream = replies}, ret_ssh, err);
}

int rf_disk_stream_fail(const char *member, struct rf_child *ssh, rf_error **err)
{
    rf_child_wait(ssh, EXIT_MS);
    rf_autofree char *log = rf_child_text(ssh->log);
    const char *own = rf_error_in_output(log);
    if (own)
        return rf_fail(err, RF_FAILED, "%s: %.*s", member, (int)strcspn(own, "\r\n"), own);
    return rf_fail(err, RF_FAILED, "lost the connection to %s%s%.*s", member, *log ? ": " : "",
                   (int)strcspn(log, "\r\n"), log);
}

int rf_pacer_wait(struct rf_pacer *pacer, uint64_t bytes, uint64_t rate, rf_error **err)
{
    pacer->free_at = MAX(pacer->free_at, rf_now() - BURST_SECONDS) + (rate ? (double)bytes / (double)rate : 0);
    for (; pacer->proceed(pacer->data, err) == 0; usleep(PAUSE_MS * 1000))
        if (rf_now() >= pacer->free_at)
            return 0;
    return -1;
}
