/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/rpc/move_unit.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/child.h"
#include "installer/rpc/move_events.h"
#include "installer/run/session.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>

#define MARK "RICHTFEST_MOVE_UNIT"

enum { POLL_MS = 200, CHUNK = 4096 };

static volatile sig_atomic_t cancelled;

bool rf_move_in_unit(void)
{
    return getenv(MARK) != NULL;
}

bool rf_move_needs_unit(const struct rf_move_unit *unit)
{
    rf_autofree char *kill_at = rf_session_kill_at();
    const size_t length = strspn(unit->subject, "abcdefghijklmnopqrstuvwxyz0123456789-");
    return !rf_move_in_unit() && !kill_at && rf_exists("/run/systemd/system") && length && !unit->subject[length];
}

static void on_signal(int number)
{
    (void)number;
    cancelled = 1;
}

/* A second signal ends the command, and the service undoes the move unobserved. */
static void handle_signals(void (*handler)(int))
{
    const struct sigaction action = {.sa_handler = handler, .sa_flags = (int)(SA_RESTART | SA_RESETHAND)};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

/* Undoing a move needs libvirt, the network and the service's own SSH clients, and may wait for a guest's shutdown. */
static int start(const struct rf_move_unit *unit, const char *name, struct rf_child *ret_child, rf_error **err)
{
    rf_autofree char *program = realpath("/proc/self/exe", NULL);
    if (!program)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot find this program");
    const char *const head[] = {"systemd-run",
                                "--quiet",
                                "--collect",
                                "--wait",
                                "--pipe",
                                "--expand-environment=no",
                                "--setenv=" MARK "=1",
                                "--property=KillMode=mixed",
                                "--property=TimeoutStopSec=15min",
                                "--property=After=libvirtd.service network.target",
                                "--unit",
                                name,
                                "--",
                                program};
    size_t count = 0;
    while (unit->words[count])
        count++;
    rf_autofree const char **argv = rf_alloc(sizeof(head) + (count + 1) * sizeof(*argv));
    memcpy(argv, head, sizeof(head));
    memcpy(argv + RF_COUNT(head), unit->words, (count + 1) * sizeof(*argv));
    return rf_child_start(&(struct rf_child_command){.argv = argv, .stream = true}, ret_child, err);
}

static void show_messages(const struct rf_child *child, off_t *shown)
{
    char text[CHUNK];
    for (ssize_t got; (got = pread(child->log, text, sizeof(text), *shown)) > 0; *shown += got)
        fwrite(text, 1, (size_t)got, stderr);
}

/* Stopping fails until systemd knows the service. */
static void follow(const struct rf_child *child, const char *name, rf_runner *runner, struct rf_relay *relay)
{
    char text[CHUNK];
    off_t shown = 0;
    bool stopping = false;
    for (bool open = true; open; show_messages(child, &shown)) {
        if (cancelled && !stopping)
            stopping = rf_run_argv(runner, RF_ARGV("systemctl", "stop", "--no-block", name), NULL) == 0;
        if (poll(&(struct pollfd){.fd = child->out, .events = POLLIN}, 1, POLL_MS) <= 0)
            continue;
        const ssize_t got = read(child->out, text, sizeof(text));
        open = got > 0;
        if (open)
            rf_relay_output(relay, text, (size_t)got);
    }
}

int rf_move_unit_run(const struct rf_move_unit *unit, struct rf_step_env *env, rf_error **err)
{
    rf_autofree char *name = rf_format("richtfest-%s-%s", unit->kind, unit->subject), *pid = NULL;
    rf_autorelay struct rf_relay relay = {.events = env->events, .text = stdout};
    rf_autochild struct rf_child child = {0};
    if (rf_run_output(env->runner, RF_ARGV("systemctl", "show", "--value", "--property=MainPID", name), &pid, err) < 0)
        return -1;
    if (atoi(pid) > 0)
        return rf_fail(
            err, RF_BAD_MACHINE,
            "a %s of %s is running; follow it with 'journalctl -fu %s', or cancel it with 'systemctl stop %s'",
            unit->kind, unit->subject, name, name);
    handle_signals(on_signal);
    const int started = start(unit, name, &child, err);
    if (started == 0) {
        follow(&child, name, env->runner, &relay);
        rf_child_wait(&child, -1);
    }
    handle_signals(SIG_DFL);
    if (started < 0)
        return -1;
    if (relay.end)
        return rf_relay_outcome(&relay, err);
    return rf_fail(err, RF_FAILED,
                   "the %s %s; 'richtfest status' on the guest's host shows whether anything is left to do", unit->kind,
                   cancelled ? "was cancelled" : "ended unexpectedly");
}
