/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/live/live_remote.h"

#include "base/core/file.h"
#include "base/core/units.h"
#include "installer/live/live_ssh.h"
#include "installer/run/cmdline.h"

#include <fcntl.h>
#include <math.h>

enum { POLL_MICROSECONDS = 200000, RESULT_SECONDS = 60 };

static int events_fd = -1; /* shared by all sessions of a run */
static bool cut_off;

bool rf_live_is_remote(void)
{
    rf_autofree char *value = rf_cmdline(RF_REMOTE_ARGUMENT);
    return value != NULL;
}

static bool wait_for_file(const char *path, double seconds)
{
    const double deadline = rf_now() + seconds;
    while (!rf_exists(path) && rf_now() < deadline)
        usleep(POLL_MICROSECONDS);
    return rf_exists(path);
}

static bool wait_for_contact(void)
{
    rf_autofree char *seconds = rf_cmdline(RF_REMOTE_ARGUMENT);
    return wait_for_file(RF_REMOTE_CONTACT, seconds ? strtod(seconds, NULL) : 0);
}

bool rf_live_remote_wait(struct rf_session *session, const char *medium)
{
    if (cut_off)
        return false;
    if (!rf_exists(RF_REMOTE_CONTACT))
        rf_live_ssh_offer(session, medium, NULL);
    rf_emit_message(session->events, RF_WAITING, "for `richtfest install` to start the installation");
    if (!wait_for_contact()) {
        rf_emit_message(session->events, RF_STATE_FAILED,
                        "the workstation did not connect in time; nothing was written, rebooting");
        return false;
    }
    wait_for_file(RF_REMOTE_START, INFINITY);
    events_fd = open(RF_REMOTE_EVENTS, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    return true;
}

void rf_live_remote_attach(struct rf_session *session)
{
    if (events_fd >= 0)
        rf_events_add(session->events, rf_sink_fd(events_fd));
}

int rf_live_remote_ping(rf_error **err)
{
    if (events_fd < 0)
        return 0;
    unlink(RF_REMOTE_CONTACT);
    dprintf(events_fd, "{\"ping\":true}\n");
    if (wait_for_contact())
        return 0;
    cut_off = true;
    return rf_fail(err, RF_BAD_MACHINE,
                   "the workstation did not connect after the profile's network settings were applied; check "
                   "network.uplink. Nothing was written, rebooting");
}

void rf_live_remote_finish(int code)
{
    if (code != RF_OK)
        unlink(RF_REMOTE_START);
    dprintf(events_fd, "{\"exit\":%d}\n", code);
    close(events_fd);
    events_fd = -1;
    if (code == RF_OK && wait_for_file(RF_REMOTE_SEEN, RESULT_SECONDS))
        sleep(1); /* lets the acknowledging connection close */
}
