/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/call.h"

#include "base/core/error_prefix.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "base/run/child.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

#define DENIED "Permission denied ("

enum { CHUNK = 64 << 10, POLL_MS = 100, LOG_MAX = 1 << 20, NOTICE_SECONDS = 60 };

struct exchange {
    struct rf_fleet_call *call;
    struct rf_child child;
    const char *input; /* what is left of it */
    int file;
    size_t size, total; /* of the output that is kept, and of all */
    const char *node;
    double notice; /* when to say that the node is awaited */
    bool closed;
};

static void exchange_clear(struct exchange *self)
{
    rf_child_close(&self->child);
    rf_guard_fd(&self->file);
}

/* -i switches ssh's default files off, but a user may sign with one key and log in with another. */
static void offer_identity(const char *identity, struct rf_ssh *ssh)
{
    RF_CLEANUP(globfree) glob_t defaults = {0};
    glob("~/.ssh/id_{rsa,ecdsa,ecdsa_sk,ed25519,ed25519_sk}", GLOB_TILDE | GLOB_BRACE, NULL, &defaults);
    rf_ssh_option(ssh, "-i", identity);
    for (size_t i = 0; i < defaults.gl_pathc; i++)
        rf_ssh_option(ssh, "-i", defaults.gl_pathv[i]);
}

void rf_fleet_ssh(const struct rf_fleet *fleet, const struct rf_fleet_node *node, struct rf_ssh *ssh)
{
    rf_autofree char *known_hosts = rf_format("%s/known_hosts", fleet->directory);
    rf_autofree char *timeout = rf_format("ConnectTimeout=%u", fleet->seconds + 1);
    ssh->host = node->host;
    rf_ssh_option(ssh, "-F", fleet->ssh_config);
    rf_ssh_option(ssh, "-l", fleet->user);
    rf_ssh_option(ssh, "-o", timeout);
    if (fleet->identity)
        offer_identity(fleet->identity, ssh);
    rf_ssh_pin(ssh, node->id, known_hosts);
}

/* A node that has the request already stops reading, which is no failure. */
static void feed(struct exchange *self)
{
    const ssize_t sent = *self->input      ? write(self->child.in, self->input, strlen(self->input))
                         : self->file >= 0 ? sendfile(self->child.in, self->file, NULL, CHUNK)
                                           : 0;
    if (sent > 0 && *self->input)
        self->input += sent;
    if (sent == 0 || (sent < 0 && errno != EAGAIN)) {
        close(self->child.in);
        self->child.in = -1;
    }
}

static void collect(struct exchange *self)
{
    struct rf_fleet_call *call = self->call;
    char *output = realloc(call->output, self->size + CHUNK + 1);
    if (!output)
        abort(); /* as in base/core/memory.h */
    call->output = output;
    const ssize_t got = TEMP_FAILURE_RETRY(read(self->child.out, output + self->size, CHUNK));
    self->closed = got <= 0;
    char *line = output, *fresh = output + self->size, *last = fresh + (self->closed ? 0 : got);
    self->total += (size_t)(last - fresh);
    *last = '\0';
    for (char *end; call->line && (end = memchr(fresh, '\n', (size_t)(last - fresh))); line = fresh = end + 1) {
        *end = '\0';
        call->line(call->data, line);
    }
    self->size = (size_t)(last - line);
    if (line != output)
        memmove(output, line, self->size + 1);
}

static int converse(struct exchange *self, rf_error **err)
{
    const double deadline = rf_now() + self->call->seconds;
    struct stat log = {0};
    while (!self->closed || !rf_child_wait(&self->child, POLL_MS)) {
        struct pollfd streams[] = {{self->child.out, POLLIN, 0}, {self->child.in, POLLOUT, 0}};
        if (!self->closed && poll(streams, RF_COUNT(streams), POLL_MS) > 0)
            (streams[0].revents ? collect : feed)(self);
        fstat(self->child.log, &log);
        if (self->total > self->call->max || log.st_size > LOG_MAX)
            return rf_fail(err, RF_FAILED, "its answer exceeds %zu MiB", self->call->max >> 20);
        if (rf_now() > deadline)
            return rf_fail(err, RF_FAILED, "no complete answer within %u s", self->call->seconds);
        if (self->call->line && rf_now() > self->notice) {
            fprintf(stderr, "%s: waiting for its answer, for up to %.0f s more\n", self->node, deadline - rf_now());
            self->notice = rf_now() + NOTICE_SECONDS;
        }
    }
    return 0;
}

/* From the start of its line, which names the user and tells a jump host from the node. */
static const char *denial(const char *log)
{
    const char *before = memrchr(log, '\n', (size_t)(strstr(log, DENIED) - log));
    return before ? before + 1 : log;
}

static char *complaint(const struct rf_child *child, const struct rf_fleet *fleet, const char *id)
{
    rf_autofree char *log = rf_child_text(child->log);
    if (child->status == RF_SSH_LOST && strstr(log, "HOST IDENTIFICATION HAS CHANGED"))
        return rf_format("its host key has changed; if it was reinstalled, run 'richtfest fleet trust %s %s'",
                         fleet->directory, id);
    if (child->status == RF_SSH_LOST && strstr(log, "Host key verification failed"))
        return rf_format("its host key is unknown; run 'richtfest fleet trust %s %s'", fleet->directory, id);
    if (child->status == RF_SSH_LOST && strstr(log, DENIED))
        return rf_format("%.*s); check --user, and load a key that has a passphrase or PIN with 'ssh-add'",
                         (int)strcspn(denial(log), ")\r\n"), denial(log));
    for (size_t length = strlen(log); length && strchr("\r\n", log[length - 1]);)
        log[--length] = '\0';
    const char *error = rf_error_in_output(log), *last = strrchr(log, '\n');
    return *log ? rf_format("%.400s", error  ? error
                                      : last ? last + 1
                                             : log)
                : rf_format("ssh ended with status %d", child->status);
}

int rf_fleet_call(const struct rf_fleet *fleet, const struct rf_fleet_node *node, struct rf_fleet_call *call,
                  rf_error **err)
{
    RF_CLEANUP(exchange_clear)
    struct exchange self = {call, .input = call->input ?: "", .file = -1, .node = node->id,
                            .notice = rf_now() + fleet->seconds};
    rf_autossh struct rf_ssh ssh = {0};
    if (call->anonymous)
        rf_ssh_option(&ssh, "-o", "PreferredAuthentications=none");
    else
        rf_fleet_connections_use(&fleet->connections, node->id, &ssh);
    rf_fleet_ssh(fleet, node, &ssh);
    rf_autofree const char **argv = rf_ssh_argv(&ssh, call->command);
    if (call->input_file && (self.file = open(call->input_file, O_RDONLY | O_CLOEXEC)) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", call->input_file);
    if (rf_child_start(&(struct rf_child_command){argv, .stream = true, .feed = call->input}, &self.child, err) < 0)
        return -1;
    if (call->input)
        fcntl(self.child.in, F_SETFL, O_NONBLOCK);
    if (converse(&self, err) < 0)
        return -1;
    call->status = self.child.status;
    call->complaint = call->status ? rf_printable(complaint(&self.child, fleet, node->id)) : NULL;
    return 0;
}

char *rf_fleet_unreachable(const struct rf_fleet *fleet, const struct rf_fleet_node *node)
{
    rf_autocall struct rf_fleet_call call = {"true", .seconds = fleet->seconds, .max = LOG_MAX, .anonymous = true};
    rf_autoerror rf_error *error = NULL;
    if (rf_fleet_call(fleet, node, &call, &error) == 0 &&
        (call.status != RF_SSH_LOST || strstr(call.complaint, DENIED)))
        return NULL;
    rf_autofree char *why = rf_error_text(error);
    return rf_format("it accepts no new SSH connection: %s", why ?: call.complaint);
}

void rf_fleet_call_clear(struct rf_fleet_call *call)
{
    free(RF_STEAL(call->output));
    free(RF_STEAL(call->complaint));
}
