/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/connections.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>

enum { PARENT_MAX = 40 }; /* a socket's path has at most 107 bytes, including ssh's temporary suffix */

static void disconnect_all(const char *directory)
{
    for (rf_autolisting entry = rf_list_directory(directory); rf_listing_next(&entry);) {
        rf_autossh struct rf_ssh ssh = {.host = "unused.invalid"};
        rf_ssh_option(&ssh, "-F", "none");
        rf_ssh_path_option(&ssh, "ControlPath", entry.path);
        if (*entry.name != '.')
            rf_ssh_disconnect(&ssh);
    }
    rf_remove_tree(directory, NULL);
}

/* ssh puts each connection into a daemon, which no signal for this command reaches. */
[[noreturn]] static void close_after(int pipe, const char *directory)
{
    const int nothing = open("/dev/null", O_RDWR);
    char byte;
    setsid();
    signal(SIGTERM, SIG_IGN);
    dup2(pipe, STDIN_FILENO);
    dup2(nothing, STDOUT_FILENO);
    dup2(nothing, STDERR_FILENO);
    close_range(3, ~0U, 0);
    TEMP_FAILURE_RETRY(read(STDIN_FILENO, &byte, 1));
    disconnect_all(directory);
    _exit(0);
}

int rf_fleet_connections_open(struct rf_fleet_connections *connections, rf_error **err)
{
    const char *parent = getenv("TMPDIR") ?: "";
    rf_autofree char *directory =
        rf_format("%s/richtfest-ssh.XXXXXX", *parent == '/' && strlen(parent) <= PARENT_MAX ? parent : "/tmp");
    int ends[2];
    if (!mkdtemp(directory) || pipe2(ends, O_CLOEXEC) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", directory);
    rf_autofd int theirs = ends[0];
    *connections = (struct rf_fleet_connections){RF_STEAL(directory), fork(), ends[1]};
    if (connections->closer == 0)
        close_after(theirs, connections->directory);
    return connections->closer < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot start a process") : 0;
}

void rf_fleet_connections_use(const struct rf_fleet_connections *connections, const char *id, struct rf_ssh *ssh)
{
    char digest[RF_SHA256_HEX];
    if (!connections->directory)
        return;
    rf_sha256(id, strlen(id), digest);
    rf_autofree char *path = rf_format("%s/%.24s", connections->directory, digest);
    rf_ssh_path_option(ssh, "ControlPath", path);
    rf_ssh_option(ssh, "-o", "ControlMaster=auto");
    rf_ssh_option(ssh, "-o", "ControlPersist=12h");
}

void rf_fleet_connections_close(struct rf_fleet_connections *connections)
{
    if (!connections->directory)
        return;
    close(connections->pipe);
    if (connections->closer > 0)
        TEMP_FAILURE_RETRY(waitpid(connections->closer, NULL, 0));
    free(RF_STEAL(connections->directory));
}
