/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/remote/ssh.h"

#include "base/core/error_prefix.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/command.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

static const char *const fixed_options[] = {"-T",
                                            "-a",
                                            "-x",
                                            "-oConnectTimeout=20",
                                            "-oServerAliveInterval=10",
                                            "-oServerAliveCountMax=6",
                                            "-oClearAllForwardings=yes",
                                            "-oRemoteCommand=none",
                                            "-oLogLevel=ERROR",
                                            "--"};

char *rf_shell_quote(const char *text)
{
    rf_autofree char *escaped = rf_replace(text, "'", "'\\''");
    return rf_format("'%s'", escaped);
}

void rf_ssh_option(struct rf_ssh *ssh, const char *flag, const char *value)
{
    if (!value)
        return;
    *(char **)rf_array_add(&ssh->options, &ssh->options_count, sizeof(char *)) = rf_strdup(flag);
    *(char **)rf_array_add(&ssh->options, &ssh->options_count, sizeof(char *)) = rf_strdup(value);
}

void rf_ssh_path_option(struct rf_ssh *ssh, const char *name, const char *path)
{
    rf_autofree char *literal = rf_replace(path, "%", "%%"), *option = rf_format("%s=\"%s\"", name, literal);
    rf_ssh_option(ssh, "-o", option);
}

void rf_ssh_pin(struct rf_ssh *ssh, const char *alias, const char *known_hosts)
{
    static const char *const strict[] = {"StrictHostKeyChecking=yes",
                                         "GlobalKnownHostsFile=/dev/null",
                                         "NoHostAuthenticationForLocalhost=no",
                                         "VerifyHostKeyDNS=no",
                                         "CheckHostIP=no",
                                         "UpdateHostKeys=no",
                                         "ControlPath=none",
                                         "BatchMode=yes"};
    rf_autofree char *option = rf_format("HostKeyAlias=%s", alias);
    rf_ssh_option(ssh, "-o", option);
    rf_ssh_path_option(ssh, "UserKnownHostsFile", known_hosts);
    for (size_t i = 0; i < RF_COUNT(strict); i++)
        rf_ssh_option(ssh, "-o", strict[i]);
}

void rf_ssh_clear(struct rf_ssh *ssh)
{
    for (size_t i = 0; i < ssh->options_count; i++)
        free(ssh->options[i]);
    free(ssh->options);
    *ssh = (struct rf_ssh){0};
}

const char **rf_ssh_argv(const struct rf_ssh *ssh, const char *remote)
{
    const char **argv = rf_alloc((ssh->options_count + RF_COUNT(fixed_options) + 4) * sizeof(*argv));
    size_t count = 0;
    argv[count++] = "ssh";
    for (size_t i = 0; i < ssh->options_count; i++)
        argv[count++] = ssh->options[i];
    for (size_t i = 0; i < RF_COUNT(fixed_options); i++)
        argv[count++] = fixed_options[i];
    argv[count++] = ssh->host;
    argv[count] = remote;
    return argv;
}

static int spawn(const struct rf_ssh *ssh, const char *script, const int streams[3], pid_t *ret_pid, rf_error **err)
{
    rf_autofree char *quoted = rf_shell_quote(script);
    rf_autofree char *remote = rf_format("%ssh -c %s", ssh->sudo ? "sudo -n " : "", quoted);
    rf_autofree const char **argv = rf_ssh_argv(ssh, remote);
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    for (int fd = 0; fd < 3; fd++)
        posix_spawn_file_actions_adddup2(&actions, streams[fd], fd);
    const int failure = posix_spawnp(ret_pid, argv[0], &actions, NULL, (char *const *)argv, environ);
    posix_spawn_file_actions_destroy(&actions);
    return failure ? rf_fail_errno(err, RF_FAILED, failure, "cannot start ssh (install openssh-client)") : 0;
}

/* Closes `fd`. True if the callback ended the command. A line cut off by a lost connection is dropped. */
static bool read_lines(const struct rf_ssh_command *command, int fd)
{
    rf_autofile FILE *stream = fdopen(fd, "r");
    rf_autofree char *line = NULL;
    size_t capacity = 0;
    for (ssize_t length; stream && (length = getline(&line, &capacity, stream)) > 0 && line[length - 1] == '\n';) {
        line[length - 1] = '\0';
        if (!command->line(command->data, line))
            return true;
    }
    return false;
}

/* A signal for this process ends ssh too. */
static int reap(pid_t pid)
{
    int status = 0;
    while (waitpid(pid, &status, 0) < 0) {
        if (errno != EINTR)
            return RF_SSH_LOST;
        kill(pid, SIGTERM);
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : RF_SSH_LOST;
}

static int read_captured(int fd, char **ret_text, rf_error **err)
{
    rf_autofree char *path = rf_format("/proc/self/fd/%d", fd);
    return rf_read_file(path, RF_COMMAND_OUTPUT_MAX, ret_text, NULL, err);
}

static int fail_with_stderr(const struct rf_ssh *ssh, int fd, rf_error **err)
{
    rf_autofree char *text = NULL;
    if (read_captured(fd, &text, err) < 0)
        return -1;
    for (size_t length = strlen(text); length && strchr("\r\n", text[length - 1]);)
        text[--length] = '\0';
    const char *own = rf_error_in_output(text);
    if (own && ssh->status <= RF_FAILED)
        return rf_fail(err, (enum rf_code)ssh->status, "%s", own);
    if (*text)
        return rf_fail(err, RF_FAILED, "%s", text);
    if (ssh->status == RF_SSH_LOST)
        return rf_fail(err, RF_FAILED, "the SSH connection was closed");
    return rf_fail(err, RF_FAILED, "the remote command exited with status %d", ssh->status);
}

/* Only one stream is a pipe and the others are files, so neither side can block the other. */
int rf_ssh_run(struct rf_ssh *ssh, const struct rf_ssh_command *command, rf_error **err)
{
    rf_autofd int empty = open("/dev/null", O_RDONLY | O_CLOEXEC);
    rf_autofd int output = memfd_create("stdout", MFD_CLOEXEC), errors = memfd_create("stderr", MFD_CLOEXEC);
    int ends[2];
    ssh->status = -1;
    if (empty < 0 || output < 0 || errors < 0 || pipe2(ends, O_CLOEXEC) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create the streams for ssh");
    const int ours = ends[command->line ? 0 : 1], theirs = ends[command->line ? 1 : 0];
    const int streams[] = {command->feed ? theirs : empty, command->line ? theirs : output, errors};
    pid_t pid = 0;
    const int started = spawn(ssh, command->script, streams, &pid, err);
    close(theirs);
    if (started < 0) {
        close(ours);
        return -1;
    }
    rf_autoerror rf_error *feed_error = NULL;
    bool stopped = false;
    errno = 0;
    if (command->feed)
        command->feed(command->data, ours, &feed_error);
    if (command->line)
        stopped = read_lines(command, ours);
    else
        close(ours);
    if (stopped || errno == EINTR)
        kill(pid, SIGTERM);
    ssh->status = reap(pid);
    if (ssh->status != 0 && !stopped)
        return fail_with_stderr(ssh, errors, err);
    rf_autofree char *why = rf_error_text(feed_error);
    if (why)
        return rf_fail(err, RF_FAILED, "%s", why);
    return command->ret_output ? read_captured(output, command->ret_output, err) : 0;
}

int rf_ssh_script(struct rf_ssh *ssh, const char *script, char **ret_output, rf_error **err)
{
    return rf_ssh_run(ssh, &(struct rf_ssh_command){.script = script, .ret_output = ret_output}, err);
}

void rf_ssh_disconnect(struct rf_ssh *ssh)
{
    rf_ssh_option(ssh, "-O", "exit");
    rf_ssh_script(ssh, "true", NULL, NULL);
}
