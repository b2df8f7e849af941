/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/link.h"

#include "base/core/error_prefix.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/role.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/param.h>

#define CHECK_SECONDS 0.25
#define BURST_SECONDS 0.1 /* of unused bandwidth may be caught up */

enum { PAUSE_MS = 10, EXIT_MS = 5000 };

uint64_t rf_link_rate(const struct rf_node_guest *guest)
{
    const rf_node_model *model = guest->node;
    const uint64_t own = guest->asked->replicate.bandwidth, shared = model->profile->cluster.bandwidth;
    size_t senders = 1;
    for (const struct rf_node_guest *other = model->guests; shared && other < model->guests + model->guests_count;
         other++)
        senders +=
            other != guest && rf_copy_role(other) == RF_COPY_SOURCE && rf_copy_transferring(model, other->asked->name);
    return own && (!shared || own < shared / senders) ? own : shared / senders;
}

static int check(void *data, rf_error **err)
{
    struct rf_link *link = data;
    if (rf_now() - link->checked < CHECK_SECONDS)
        return 0;
    link->checked = rf_now();
    link->rate = link->bandwidth ?: rf_link_rate(link->guest);
    return link->proceed(link->data, err);
}

int rf_link_open(struct rf_link *link, rf_error **err)
{
    const char *const *argv = RF_ARGV("ssh", "-F", RF_CLUSTER_SSH_CONFIG, "-e", "none", "--",
                                      rf_copy_standby(link->guest), "copy-receive", link->guest->asked->name);
    signal(SIGPIPE, SIG_IGN);
    if (rf_child_start(&(struct rf_child_command){.argv = argv, .feed = true, .stream = true}, &link->ssh, err) < 0)
        return -1;
    link->stream = (struct rf_stream){.in = link->ssh.out, .out = link->ssh.in, .waiting = check, .data = link};
    if (fcntl(link->ssh.in, F_SETFL, O_NONBLOCK) < 0 || fcntl(link->ssh.out, F_SETFL, O_NONBLOCK) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot configure the pipes to ssh");
    return 0;
}

void rf_link_close(struct rf_link *link)
{
    rf_child_close(&link->ssh);
}

static int fail_refused(struct rf_link *link, const struct rf_frame *frame, rf_error **err)
{
    rf_autojson json_t *reply = frame->type == RF_FRAME_ERROR ? rf_stream_json(&link->stream, frame, NULL) : NULL;
    return rf_fail(err, RF_FAILED, "%s: %s", rf_copy_standby(link->guest),
                   rf_json_string(reply, "error") ?: "invalid reply");
}

static int fail_disconnected(struct rf_link *link, rf_error **err)
{
    rf_child_wait(&link->ssh, EXIT_MS);
    rf_autofree char *log = rf_child_text(link->ssh.log);
    const char *cause = rf_error_in_output(log) ?: log;
    return rf_fail(err, RF_FAILED, "lost the connection to %s%s%.*s", rf_copy_standby(link->guest), *cause ? ": " : "",
                   (int)strcspn(cause, "\r\n"), cause);
}

/* Takes `error` over. A broken pipe says less than what the standby or ssh has left behind. */
static int explain(struct rf_link *link, rf_error *error, rf_error **err)
{
    rf_autoerror rf_error *own = error;
    struct rf_frame frame;
    if (link->stream.broken)
        return rf_stream_next(&link->stream, &frame, NULL) == 0 ? fail_refused(link, &frame, err)
                                                                : fail_disconnected(link, err);
    if (err)
        *err = RF_STEAL(own);
    return -1;
}

static int pace(struct rf_link *link, uint64_t bytes, rf_error **err)
{
    if (check(link, err) < 0)
        return -1;
    link->free_at =
        MAX(link->free_at, rf_now() - BURST_SECONDS) + (link->rate ? (double)bytes / (double)link->rate : 0);
    for (; rf_now() < link->free_at; usleep(PAUSE_MS * 1000))
        if (check(link, err) < 0)
            return -1;
    return 0;
}

int rf_link_send(struct rf_link *link, struct rf_frame frame, const void *payload, rf_error **err)
{
    rf_error *error = NULL;
    const uint64_t before = link->stream.sent;
    if (rf_stream_send(&link->stream, frame, payload, &error) < 0)
        return explain(link, error, err);
    return pace(link, link->stream.sent - before, err);
}

int rf_link_send_json(struct rf_link *link, enum rf_frame_type type, const json_t *message, rf_error **err)
{
    rf_error *error = NULL;
    return rf_stream_send_json(&link->stream, type, message, &error) < 0 ? explain(link, error, err) : 0;
}

static int await_frame(struct rf_link *link, enum rf_frame_type type, struct rf_frame *ret_frame, rf_error **err)
{
    rf_error *error = NULL;
    if (rf_stream_next(&link->stream, ret_frame, &error) < 0)
        return explain(link, error, err);
    return ret_frame->type == type ? 0 : fail_refused(link, ret_frame, err);
}

int rf_link_await_ok(struct rf_link *link, rf_error **err)
{
    struct rf_frame frame;
    rf_autojson json_t *reply =
        await_frame(link, RF_FRAME_OK, &frame, err) < 0 ? NULL : rf_stream_json(&link->stream, &frame, err);
    return reply ? 0 : -1;
}

int rf_link_await_hashes(struct rf_link *link, unsigned char *ret_hashes, size_t size, rf_error **err)
{
    struct rf_frame frame;
    if (await_frame(link, RF_FRAME_HASHES, &frame, err) < 0)
        return -1;
    return frame.length == size ? rf_stream_payload(&link->stream, &frame, ret_hashes, err)
                                : fail_refused(link, &frame, err);
}
