/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/call.h"

#include "base/core/error_prefix.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "base/run/child.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

enum { CHUNK = 64 << 10, POLL_MS = 100, LOG_MAX = 1 << 20 };

struct exchange {
    struct rf_fleet_call *call;
    struct rf_child child;
    const char *input; /* what is left of it */
    int file;
    size_t size, passed; /* of the output, and of its part that `line` has had */
    bool closed;
};

static void exchange_clear(struct exchange *self)
{
    rf_child_close(&self->child);
    rf_guard_fd(&self->file);
}

void rf_fleet_ssh(const struct rf_fleet *fleet, const struct rf_fleet_node *node, struct rf_ssh *ssh)
{
    rf_autofree char *known_hosts = rf_format("%s/known_hosts", fleet->directory);
    rf_autofree char *timeout = rf_format("ConnectTimeout=%u", fleet->seconds + 1);
    ssh->host = node->host;
    rf_ssh_option(ssh, "-F", fleet->ssh_config);
    rf_ssh_option(ssh, "-l", fleet->user);
    rf_ssh_option(ssh, "-o", timeout);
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
    self->size += self->closed ? 0 : (size_t)got;
    output[self->size] = '\0';
    for (char *end; call->line && (end = memchr(output + self->passed, '\n', self->size - self->passed));) {
        *end = '\0';
        call->line(call->data, output + self->passed);
        *end = '\n';
        self->passed = (size_t)(end + 1 - output);
    }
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
        if (self->size > self->call->max || log.st_size > LOG_MAX)
            return rf_fail(err, RF_FAILED, "its answer exceeds %zu MiB", self->call->max >> 20);
        if (rf_now() > deadline)
            return rf_fail(err, RF_FAILED, "no complete answer within %u s", self->call->seconds);
    }
    return 0;
}

static char *complaint(const struct rf_child *child, const struct rf_fleet *fleet, const char *id)
{
    rf_autofree char *log = rf_child_text(child->log);
    if (child->status == RF_SSH_LOST && strstr(log, "HOST IDENTIFICATION HAS CHANGED"))
        return rf_format("its host key has changed; if it was reinstalled, run 'richtfest fleet trust %s %s'",
                         fleet->directory, id);
    if (child->status == RF_SSH_LOST && strstr(log, "Host key verification failed"))
        return rf_format("its host key is unknown; run 'richtfest fleet trust %s %s'", fleet->directory, id);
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
    RF_CLEANUP(exchange_clear) struct exchange self = {call, .input = call->input ?: "", .file = -1};
    rf_autossh struct rf_ssh ssh = {0};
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

void rf_fleet_call_clear(struct rf_fleet_call *call)
{
    free(RF_STEAL(call->output));
    free(RF_STEAL(call->complaint));
}
