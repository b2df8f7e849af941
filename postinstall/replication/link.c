/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/link.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/role.h"

#include <errno.h>
#include <fcntl.h>

#define CHECK_SECONDS 0.25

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
    const char *const *words = RF_ARGV("copy-receive", link->guest->asked->name);
    if (rf_disk_stream_open(rf_copy_standby(link->guest), words, true, &link->ssh, err) < 0)
        return -1;
    link->pacer = (struct rf_pacer){.proceed = check, .data = link};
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

/* Takes `error` over. A broken pipe says less than what the standby or ssh has left behind. */
static int explain(struct rf_link *link, rf_error *error, rf_error **err)
{
    rf_autoerror rf_error *own = error;
    struct rf_frame frame;
    if (link->stream.broken)
        return rf_stream_next(&link->stream, &frame, NULL) == 0
                   ? fail_refused(link, &frame, err)
                   : rf_disk_stream_fail(rf_copy_standby(link->guest), &link->ssh, err);
    if (err)
        *err = RF_STEAL(own);
    return -1;
}

int rf_link_send(struct rf_link *link, struct rf_frame frame, const void *payload, rf_error **err)
{
    rf_error *error = NULL;
    const uint64_t before = link->stream.sent;
    if (rf_stream_send(&link->stream, frame, payload, &error) < 0)
        return explain(link, error, err);
    if (check(link, err) < 0) /* also updates the rate */
        return -1;
    return rf_pacer_wait(&link->pacer, link->stream.sent - before, link->rate, err);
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
