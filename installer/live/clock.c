/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/live/clock.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "image/medium/medium.h"

#include <string.h>
#include <sys/stat.h>
#include <time.h>

/* chronyd's own limit: four samples two seconds apart (`iburst`), the name, and as much again for a slow network. */
#define ASK_SECONDS "20"

enum { KILL_SECONDS = 30 };

static time_t moved_back; /* seconds, by network time */

time_t rf_clock_latest(void)
{
    return time(NULL) + moved_back;
}

/* When the medium was made; 0 where that can't be seen. */
static time_t made(const char *medium)
{
    rf_autofree char *path = rf_format("%s" RF_MEDIUM_MANIFEST_FILE, medium);
    struct stat status;
    if (stat(path, &status) < 0)
        return 0;
    if (status.st_mtime)
        return status.st_mtime;
    rf_autojson json_t *manifest = rf_medium_manifest_at(medium); /* files in an iPXE initrd have no date */
    const char *date = rf_json_string(manifest, "date");
    struct tm parsed = {0};
    return date && strptime(date, "%Y-%m-%dT%H:%M:%SZ", &parsed) ? timegm(&parsed) : 0;
}

bool rf_clock_is_impossible(const char *medium)
{
    return time(NULL) < made(medium);
}

/* The time that it would be without what was done since `before`. */
static void put_back(time_t before, double since)
{
    clock_settime(CLOCK_REALTIME, &(struct timespec){.tv_sec = before + (time_t)(rf_now() - since)});
}

static int ask(rf_runner *runner, rf_error **err)
{
    const struct rf_command command = {.argv = RF_ARGV("chronyd", "-q", "-t", ASK_SECONDS), .seconds = KILL_SECONDS};
    rf_autoresult struct rf_result result = {0};
    rf_run_argv(runner, RF_ARGV("/usr/lib/richtfest/ntp-sources"), NULL); /* without it, the pool remains */
    return rf_run(runner, &command, &result, err);
}

bool rf_clock_mend(struct rf_session *session, const char *medium, const char *why)
{
    rf_autoerror rf_error *error = NULL;
    const time_t before = time(NULL), oldest = made(medium);
    const double since = rf_now();
    rf_emit_message(session->events, RF_WAITING, "for time servers, up to " ASK_SECONDS " s, to set the clock: %s",
                    why);
    if (ask(session->runner, &error) < 0) {
        rf_autofree char *reason = rf_error_text(error);
        rf_emit_message(session->events, RF_WAITING, "no time server responded, so the clock is unchanged: %s", reason);
        return false;
    }
    rf_autofree char *was = rf_date_text(before + (time_t)(rf_now() - since)), *is = rf_date_text(time(NULL));
    if (time(NULL) < oldest) {
        put_back(before, since);
        rf_emit_message(session->events, RF_WAITING,
                        "ignoring the network time %s, which predates this installation medium; the clock is unchanged",
                        is);
        return false;
    }
    const time_t behind = before + (time_t)(rf_now() - since) + moved_back - time(NULL);
    moved_back = behind > 0 ? behind : 0;
    rf_emit_message(session->events, RF_PROGRESS, "the clock was set from %s to %s by network time", was, is);
    return true;
}
