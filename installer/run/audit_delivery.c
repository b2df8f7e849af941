/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/audit_delivery.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "base/http/fetch.h"
#include "base/http/report_queue.h"
#include "base/run/event.h"
#include "installer/run/audit_log.h"

#include <string.h>
#include <sys/stat.h>

#define SENT RF_STATE_DIR "/audit.sent"         /* how the first undelivered entry begins */
#define RECEIVER RF_STATE_DIR "/audit.receiver" /* a digest of the URL that the earlier ones went to */
#define FAILURE RF_STATE_DIR "/audit.failure"
#define OLD_SPOOL RF_STATE_DIR "/report-audit-log.spool" /* the queue of release 0.2.0 */

enum { POST_SECONDS = 10, RUN_SECONDS = 240, BATCH = 200, FAILED_SECONDS = 600, STALLED_SECONDS = 3600 };

struct sender {
    rf_sink sink;
    const char *url;
    double deadline;
    rf_error *error;
};

static void post(rf_sink *sink, const struct rf_event *event, const char *line)
{
    struct sender *sender = (struct sender *)sink;
    (void)event;
    rf_post_json(sender->url, line, POST_SECONDS, &sender->error);
}

static void release(rf_sink *sink)
{
    rf_error_free(((struct sender *)sink)->error);
}

static bool goes_on(const struct sender *sender)
{
    return !sender->error && rf_now() < sender->deadline;
}

static void send_old_spool(struct sender *sender)
{
    struct rf_report_queue *queue = rf_report_queue_new(OLD_SPOOL);
    while (rf_report_queue_head(queue) && goes_on(sender) &&
           rf_post_json(sender->url, rf_report_queue_head(queue), POST_SECONDS, &sender->error) == 0)
        rf_report_queue_drop(queue);
    rf_report_queue_save(queue, NULL);
    rf_report_queue_free(queue);
}

static const char *first_unsent(const char *lines)
{
    rf_autofree char *sent = rf_read_line(SENT);
    return (sent ? strstr(lines, sent) : NULL) ?: lines;
}

/* The last line is only the link for the next entry. */
static bool is_entry(const char *line)
{
    return strchr(line, '\n')[1];
}

static int advance(const char *line, rf_error **err)
{
    struct rf_audit_link link;
    if (!rf_audit_link_of(line, &link))
        return 0;
    rf_autofree char *text = rf_format(RF_AUDIT_LINK, link.previous, link.number);
    return rf_write_file(SENT, text, strlen(text), 0600, err);
}

/* After a very long outage, the log has rotated past the first undelivered entry. */
static int record_loss(const char *lines, rf_error **err)
{
    rf_autofree char *sent = rf_read_line(SENT), *ranges = rf_read_line(RF_AUDIT_LOST);
    struct rf_audit_link next, oldest;
    if (!sent || !rf_audit_link_of(sent, &next) || !rf_audit_link_of(lines, &oldest) || next.number >= oldest.number)
        return 0;
    rf_append(&ranges, "%s%lld to %lld", ranges ? ", " : "", next.number, oldest.number - 1);
    return rf_write_file(RF_AUDIT_LOST, ranges, strlen(ranges), 0600, err) < 0 ? -1 : advance(lines, err);
}

/* Returns how many it has delivered. Each event has the line itself, so that the receiver can follow the chain. */
static int send_new(const struct sender *sender, rf_events *events, rf_error **err)
{
    rf_autofree char *lines = rf_audit_read(RF_STATE_DIR, err);
    if (!lines || record_loss(lines, err) < 0)
        return -1;
    const char *line = first_unsent(lines);
    int count = 0;
    while (is_entry(line) && goes_on(sender)) {
        const size_t length = strcspn(line, "\n");
        rf_autojson json_t *extra = json_pack("{s:s%}", "audit", line, length);
        rf_emit(events, &(struct rf_event){.step = "audit/log", .state = RF_DONE, .seconds = -1, .extra = extra});
        if (sender->error)
            break;
        line += length + 1;
        if (++count % BATCH == 0 && advance(line, err) < 0)
            return -1;
    }
    return count && advance(line, err) < 0 ? -1 : count;
}

static int restart_for_new_receiver(const char *url, rf_error **err)
{
    rf_autofree char *known = rf_read_line(RECEIVER);
    char digest[RF_SHA256_HEX];
    rf_sha256(url, strlen(url), digest);
    if (known && strcmp(known, digest) == 0)
        return 0;
    return known && rf_remove_file(SENT, err) < 0 ? -1 : rf_write_file(RECEIVER, digest, strlen(digest), 0600, err);
}

int rf_audit_deliver(const rf_profile *profile, rf_error **err)
{
    static const struct rf_sink_ops ops = {"audit", post, release};
    struct sender sender = {{&ops}, profile->report.url, rf_now() + RUN_SECONDS, NULL};
    rf_autoevents rf_events *events = rf_events_new(profile->node.id);
    rf_events_add(events, &sender.sink);
    if (restart_for_new_receiver(sender.url, err) < 0)
        return -1;
    send_old_spool(&sender);
    int sent = 1;
    while (sent > 0 && goes_on(&sender)) /* entries may come meanwhile */
        sent = send_new(&sender, events, err);
    if (sent < 0)
        return -1;
    rf_autofree char *why = rf_error_text(sender.error);
    if (!why)
        return rf_remove_file(FAILURE, err);
    fprintf(stderr, "richtfest: warning: report.url: %s; the audit log will be sent later\n", why);
    return rf_write_file(FAILURE, why, strlen(why), 0600, err);
}

static bool changed_lately(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && time(NULL) - status.st_mtime < STALLED_SECONDS;
}

/* Old entries are no fault while a new receiver is catching up. */
char *rf_audit_undelivered(const char *lines)
{
    const char *line = first_unsent(lines);
    rf_autojson json_t *entry = json_loadb(line, strcspn(line, "\n"), 0, NULL);
    rf_autofree char *why = rf_read_line(FAILURE), *lost = rf_read_line(RF_AUDIT_LOST);
    if (lost)
        return rf_printable(rf_format("report.url never got entries %s of the audit log, which only a backup may still "
                                      "have; to clear this, run 'sudo richtfest audit --acknowledge'",
                                      lost));
    if (!is_entry(line) || time(NULL) - rf_json_integer(entry, "time", 0) < FAILED_SECONDS ||
        (!why && (changed_lately(SENT) || changed_lately(RF_STATE_PROFILE))))
        return NULL;
    return rf_printable(rf_format("report.url lacks the audit log from entry %lld on: %s",
                                  rf_json_integer(entry, "number", 0),
                                  why ?: "nothing was sent; see 'systemctl status richtfest-audit'"));
}
