/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/run/child.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

enum { NOT_STARTED = 127, PIPE_BYTES = 1 << 20, POLL_MS = 10 };

/* The first entry of a name takes effect. */
static const char **environment(const char *const *additions, const char *without)
{
    const char **env = NULL;
    size_t count = 0;
    for (; additions && *additions; additions++)
        *(const char **)rf_array_add(&env, &count, sizeof(*env)) = *additions;
    for (char **entry = environ; *entry; entry++)
        if (!without || !rf_starts_with(*entry, without))
            *(const char **)rf_array_add(&env, &count, sizeof(*env)) = *entry;
    rf_array_add(&env, &count, sizeof(*env));
    return env;
}

[[noreturn]] static void execute(const struct rf_child_command *command, const char **env, int in, int out, int log,
                                 pid_t parent)
{
    /* Without a terminal, ssh cannot stop at a prompt. setsid(2) would also leave the caller's scheduling group. */
    setpgid(0, 0);
    ioctl(open("/dev/tty", O_RDONLY), TIOCNOTTY);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    signal(SIGPIPE, SIG_DFL);
    if (getppid() == parent && dup2(in, 0) >= 0 && dup2(out, 1) >= 0 && dup2(log, 2) >= 0 &&
        (!command->cwd || chdir(command->cwd) == 0) &&
        (!command->confine || command->confine(command->confinement) == 0)) {
        close_range(3, ~0U, 0);
        execvpe(command->argv[0], (char *const *)command->argv, (char *const *)env);
    }
    _exit(NOT_STARTED);
}

int rf_child_start(const struct rf_child_command *command, struct rf_child *ret_child, rf_error **err)
{
    int ends[2] = {-1, -1}, input[2] = {-1, -1};
    if (!command->feed)
        input[0] = command->input ? fcntl(command->input, F_DUPFD_CLOEXEC, 0) : open("/dev/null", O_RDONLY | O_CLOEXEC);
    else if (pipe2(input, O_CLOEXEC) == 0)
        fcntl(input[0], F_SETPIPE_SZ, PIPE_BYTES);
    rf_autofd int source = input[0], in = input[1];
    if (!command->stream)
        ends[0] = memfd_create("out", MFD_CLOEXEC);
    else if (pipe2(ends, O_CLOEXEC) == 0)
        fcntl(ends[0], F_SETPIPE_SZ, PIPE_BYTES);
    rf_autofd int out = ends[0], sink = ends[1], log = memfd_create("log", MFD_CLOEXEC);
    rf_autofree const char **env = environment(command->env, command->without);
    const pid_t parent = getpid(), pid = source < 0 || out < 0 || log < 0 ? -1 : fork();
    if (pid == 0)
        execute(command, env, source, command->stream ? sink : out, log, parent);
    if (pid < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot start %s", command->argv[0]);
    *ret_child = (struct rf_child){.pid = pid, .pidfd = pidfd_open(pid, 0), .in = in, .out = out, .log = log};
    in = out = log = -1;
    if (ret_child->pidfd >= 0)
        return 0;
    rf_fail_errno(err, RF_FAILED, errno, "cannot watch %s", command->argv[0]);
    rf_child_close(ret_child);
    return -1;
}

bool rf_child_wait(struct rf_child *child, int milliseconds)
{
    int status = 0;
    struct pollfd ready = {child->pidfd, POLLIN, 0};
    if (child->ended || (milliseconds >= 0 && poll(&ready, 1, milliseconds) <= 0))
        return child->ended;
    const bool reaped = TEMP_FAILURE_RETRY(waitpid(child->pid, &status, 0)) == child->pid;
    child->status = !reaped ? NOT_STARTED : WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
    child->ended = true;
    return true;
}

int rf_child_await(struct rf_child *child, const char *path, rf_error **err)
{
    while (!rf_exists(path)) {
        if (!rf_child_wait(child, POLL_MS))
            continue;
        rf_autofree char *log = rf_child_text(child->log);
        return rf_fail(err, RF_FAILED, "%.*s (exit status %d)", (int)strcspn(log, "\n"), log, child->status);
    }
    return 0;
}

void rf_child_kill(const struct rf_child *child)
{
    if (child->pid > 0)
        pidfd_send_signal(child->pidfd, SIGKILL, NULL, 0);
}

char *rf_child_text(int fd)
{
    struct stat status;
    const size_t size = fstat(fd, &status) == 0 ? (size_t)status.st_size : 0;
    char *text = rf_alloc(size + 1);
    if (pread(fd, text, size, 0) < 0)
        text[0] = '\0';
    return text;
}

void rf_child_close(struct rf_child *child)
{
    if (child->pid <= 0)
        return;
    if (!child->ended) {
        kill(-child->pid, SIGKILL);
        kill(child->pid, SIGKILL); /* it may not have its group yet */
        rf_child_wait(child, -1);
    }
    rf_guard_fd(&child->pidfd);
    rf_guard_fd(&child->in);
    rf_guard_fd(&child->out);
    rf_guard_fd(&child->log);
    *child = (struct rf_child){0};
}
