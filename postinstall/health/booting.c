/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/health/booting.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/health/silence.h"

#include <fcntl.h>
#include <sys/stat.h>

#define QEMU_STATE_DIR "/run/libvirt/qemu" /* libvirt writes NAME.pid here when it starts a domain */
#define RESPONSES_DIR RF_RUN_DIR "/agent-responses"

/* 0 if the file does not exist. */
static time_t modified(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 ? status.st_mtime : 0;
}

static char *response_path(const struct rf_node_guest *guest)
{
    return rf_node_path(guest->node, RESPONSES_DIR "/%s", guest->asked->name);
}

char *rf_booting_pid_path(const struct rf_node_guest *guest)
{
    return rf_node_path(guest->node, QEMU_STATE_DIR "/%s.pid", guest->asked->name);
}

void rf_booting_end(const struct rf_node_guest *guest)
{
    rf_autofree char *directory = rf_node_path(guest->node, "%s", RESPONSES_DIR), *path = response_path(guest);
    if (rf_make_dirs(directory, 0700, NULL) < 0)
        return;
    rf_autofd int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0)
        futimens(fd, NULL);
}

/* A time in the future means that the clock was set back, and must not extend a boot. */
static bool within(time_t then, time_t now, time_t seconds)
{
    return then <= now + 1 && now - then < seconds;
}

bool rf_booting(const struct rf_node_guest *guest, time_t now)
{
    rf_autofree char *pid = rf_booting_pid_path(guest), *response = response_path(guest),
                     *console = rf_guest_console_path(guest);
    const time_t started = modified(pid), responded = modified(response), output = modified(console);
    const time_t timeout = rf_guest_patience(guest, guest->recipe->health_seconds);
    /* No response since QEMU started: the same limits as for the health step (silence.h). */
    if (responded < started)
        return within(output > started ? output : started, now, timeout) &&
               within(started, now, RF_SILENCE_FACTOR * timeout);
    /* A reboot from inside the guest keeps the QEMU process, and shows only as new console output. */
    return output > responded && within(output, now, RF_SILENCE_SECONDS) && within(responded, now, timeout);
}
