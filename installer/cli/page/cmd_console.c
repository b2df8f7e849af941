// SPDX-License-Identifier: GPL-3.0-or-later
/* richtfest guest screen and console. */
#include "base/core/memory.h"
#include "base/run/argv.h"
#include "installer/cli/frame.h"
#include "postinstall/operations/guest_file.h"

#include <errno.h>
#include <poll.h>
#include <pty.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>

struct options {
    bool force;
};

/* False once either side has closed. */
static bool pass_on(int from, int to)
{
    char buffer[1 << 16];
    const ssize_t size = read(from, buffer, sizeof(buffer));
    for (ssize_t done = 0, written; done < size; done += written)
        if ((written = write(to, buffer + done, (size_t)(size - done))) < 0)
            return false;
    return size > 0;
}

/* Connects standard input and output to `fd`. Returns whether that side has ended it. */
static bool relay(int fd)
{
    struct pollfd sources[] = {{STDIN_FILENO, POLLIN, 0}, {fd, POLLIN, 0}};
    signal(SIGPIPE, SIG_IGN);
    while (TEMP_FAILURE_RETRY(poll(sources, RF_COUNT(sources), -1)) > 0) {
        if (sources[1].revents && !pass_on(fd, STDOUT_FILENO))
            return true;
        if (sources[0].revents && !pass_on(STDIN_FILENO, fd))
            break;
    }
    return false;
}

static int show_screen(struct rf_call *call, rf_error **err)
{
    const char *name = call->words[0];
    rf_autofree char *path = NULL;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (isatty(STDOUT_FILENO))
        return rf_usage(call, "this prints the VNC protocol; open the guest's screen on the web page");
    if (rf_guest_consoles(call->node.model, name, &path, err) < 0)
        return -1;
    if (!path)
        return rf_fail(err, RF_FAILED, "%s has no screen; use its serial console", name);
    rf_on_node_close(&call->node);
    snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    rf_autofd int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot connect to the screen of %s", name);
    relay(fd);
    return 0;
}

const struct rf_subcommand rf_cmd_guest_screen = {
    RF_COMMAND("guest screen", "GUEST", show_screen),
    .summary = "connect standard input and output to a guest's VNC server",
    .help = "The web page shows the screen through this command.\n",
    RF_ONE_GUEST,
    .access = RF_ACCESS_OPEN,
    .effects = RF_READS_GUEST | RF_CHANGES_GUEST,
    .staff = RF_STAFF_GUEST,
};

/* virsh insists on a terminal, which the web page and `cluster run` do not have. */
static int relay_terminal(char *const *argv, rf_error **err)
{
    rf_autofd int terminal = -1;
    int status = 0;
    const pid_t pid = forkpty(&terminal, NULL, NULL, NULL);
    if (pid < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open a terminal");
    if (pid == 0) {
        execvp(argv[0], argv);
        _exit(RF_FAILED);
    }
    const bool ended = relay(terminal);
    if (!ended)
        kill(pid, SIGKILL);
    waitpid(pid, &status, 0);
    return ended && status ? RF_FAILED : RF_OK;
}

static int attach(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    char *const *argv = (char *const *)RF_ARGV("virsh", "--connect", RF_LIBVIRT_URI, "console", "--domain",
                                               call->words[0], options->force ? "--force" : NULL);
    rf_autofree char *screen = NULL;
    if (rf_guest_consoles(call->node.model, call->words[0], &screen, err) < 0)
        return -1;
    rf_on_node_close(&call->node);
    if (!isatty(STDIN_FILENO))
        return relay_terminal(argv, err);
    execvp(argv[0], argv);
    return rf_fail_errno(err, RF_FAILED, errno, "virsh");
}

const struct rf_subcommand rf_cmd_guest_console = {
    RF_COMMAND("guest console", "GUEST [--force]", attach),
    .summary = "attach to a guest's serial console",
    .help = "Press Ctrl-] to detach. Guest accounts have no password; to log in, set one first:\n"
            "    sudo virsh set-user-password GUEST ADMIN PASSWORD\n",
    RF_OPTIONS(RF_FLAG(force, "force", "disconnect whoever is attached", .staff = true)),
    RF_ONE_GUEST,
    .access = RF_ACCESS_OPEN,
    .effects = RF_READS_GUEST | RF_CHANGES_GUEST,
    .staff = RF_STAFF_GUEST,
};
