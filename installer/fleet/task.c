/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/task.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "installer/fleet/call.h"
#include "installer/fleet/identity.h"
#include "installer/fleet/job.h"
#include "installer/fleet/status.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>
#include <sys/stat.h>

enum { OUTPUT_MAX = 16 << 20, RETRY_SECONDS = 5 };

const char *rf_task_state_name(enum rf_task_state state)
{
    static const char *const names[] = {"untouched", "unchanged", "done", "skipped", "failed"};
    return names[state];
}

void rf_fleet_task_fail(struct rf_fleet_task *task, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    free(task->failure);
    task->failure = rf_printable(rf_format_list(format, args));
    va_end(args);
    task->state = RF_TASK_FAILED;
}

void rf_fleet_batch_open(struct rf_fleet_batch *batch)
{
    batch->tasks = rf_alloc(batch->fleet->count * sizeof(*batch->tasks));
    for (size_t i = 0; i < batch->fleet->count; i++) {
        struct rf_fleet_task *task = &batch->tasks[i];
        task->node = &batch->fleet->nodes[i];
        const json_t *row = task->node->row;
        if (rf_fleet_row_is(row, "failed") || task->node->tolerated)
            rf_fleet_task_fail(task, "%s", rf_fleet_row_problem(row));
        else if (!rf_json_string(row, "profile_sha256"))
            rf_fleet_task_fail(task, "its release accepts no fleet requests; upgrade it with 'richtfest root deploy'");
        else if (!rf_json_true(row, "fleet"))
            rf_fleet_task_fail(task, "it accepts no fleet requests; apply `access.fleet: true` once on the node");
        if (task->node->tolerated)
            task->state = RF_TASK_SKIPPED;
    }
}

void rf_fleet_batch_close(struct rf_fleet_batch *batch)
{
    for (size_t i = 0; batch->tasks && i < batch->fleet->count; i++) {
        rf_free_secret(batch->tasks[i].payload);
        rf_profile_free(batch->tasks[i].source);
        free(batch->tasks[i].output);
        free(batch->tasks[i].failure);
    }
    free(RF_STEAL(batch->tasks));
    free(RF_STEAL(batch->list));
    free(RF_STEAL(batch->signature));
}

static int describe_iso(const char *iso, struct rf_fleet_request *request, rf_error **err)
{
    struct stat status;
    if (stat(iso, &status) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", iso);
    request->size = status.st_size;
    return rf_sha256_file(iso, request->payload, NULL, NULL, err);
}

/* Only the first member of a cluster finds the shared sections as they were at the plan. */
static const char *replaced(const struct rf_fleet_batch *batch, const struct rf_fleet_task *task)
{
    const char *cluster = task->node->cluster;
    for (const struct rf_fleet_task *other = batch->tasks; cluster && other < task; other++)
        if (other->request.action && strcmp(other->node->cluster ?: "", cluster) == 0)
            return rf_json_string(task->node->row, "own_sha256") ?: "";
    return rf_json_string(task->node->row, "profile_sha256");
}

static bool has_text(const struct rf_fleet_action *action)
{
    return action->payload == RF_PAYLOAD_PROFILE || action->payload == RF_PAYLOAD_NAME;
}

static void address(struct rf_fleet_batch *batch, struct rf_fleet_task *task)
{
    struct rf_fleet_request *request = &task->request;
    char digest[RF_SHA256_HEX];
    snprintf(request->node, sizeof(request->node), "%s", task->node->id);
    rf_uuid_random(request->id);
    if (has_text(request->action)) {
        request->size = (json_int_t)strlen(task->payload);
        rf_sha256(task->payload, (size_t)request->size, request->payload);
    }
    if (request->action->replaces)
        snprintf(request->replaces, sizeof(request->replaces), "%s", replaced(batch, task));
    rf_autofree char *text = rf_fleet_request_text(request);
    rf_sha256(text, strlen(text), digest);
    rf_append(&batch->list, "%s\n", digest);
}

int rf_fleet_batch_sign(struct rf_fleet_batch *batch, const char *action, rf_error **err)
{
    struct rf_fleet_request common = {rf_fleet_action(action), .expires = time(NULL) + RF_FLEET_LIFETIME};
    free(RF_STEAL(batch->list));
    free(RF_STEAL(batch->signature));
    if (batch->iso && describe_iso(batch->iso, &common, err) < 0)
        return -1;
    for (size_t i = 0; i < batch->fleet->count; i++) {
        struct rf_fleet_task *task = &batch->tasks[i];
        task->request = common;
        if (task->state == RF_TASK_UNTOUCHED && (task->payload || !has_text(common.action)))
            address(batch, task);
        else
            task->request.action = NULL;
    }
    return !batch->list || (batch->signature = rf_fleet_sign(batch->fleet, batch->list, err)) ? 0 : -1;
}

struct answer {
    const struct rf_fleet_batch *batch;
    const struct rf_fleet_task *task;
    FILE *output;
    size_t lines, known;        /* of this connection, and of all; each one gets the output from its beginning */
    char last[400], cause[400]; /* the last line, and the last one that reports an error */
    bool accepted, declined;
    int code; /* -1 until the end */
};

/* The node names its temporary copy of the flat profile. The key leads to the file that the user has written. */
static char *relocated(const struct rf_fleet_task *task, const char *line)
{
    rf_autofree char *copy = rf_fleet_job_payload(&task->request),
                     *format = rf_format("%s:%%*u:%%*u: %%7[a-z]: %%200[^: ]: %%n", copy);
    rf_autoproblems rf_problems problems = {0};
    const char *start = strstr(line, copy);
    char kind[8], key[201];
    int text = 0;
    if (!start || sscanf(start, format, kind, key, &text) != 2 || !text)
        return rf_replace(line, copy, task->node->file);
    rf_profile_problem(task->source, &problems, key, "%s", start + text);
    rf_autofree char *located = (strcmp(kind, "error") == 0 ? rf_problems_text : rf_warnings_text)(&problems);
    return rf_format("%.*s%.*s", (int)(start - line), line, (int)strcspn(located, "\n"), located);
}

static void take_output(struct answer *answer, const char *line)
{
    const struct rf_fleet_task *task = answer->task;
    rf_autofree char *own = task->source && strstr(line, task->request.id) ? relocated(task, line) : NULL;
    if (task->line)
        task->line(task->data, line);
    else
        fprintf(answer->output, "%s\n", own ?: line);
    snprintf(answer->last, sizeof(answer->last), "%s", own ?: line);
    if (strstr(line, "[FAILED]") || strstr(line, "error: "))
        memcpy(answer->cause, answer->last, sizeof(answer->cause));
    if (answer->batch->changes && !strstr(line, "already done"))
        fprintf(stderr, "%s: %s\n", task->node->id, rf_printable(answer->last));
}

static void take_line(void *data, const char *line)
{
    struct answer *answer = data;
    if (strncmp(line, "| ", 2) != 0) {
        answer->accepted |= strcmp(line, "accepted") == 0;
        sscanf(line, "exit %3d", &answer->code);
    } else if (++answer->lines > answer->known) {
        answer->known++;
        take_output(answer, line + 2);
    }
}

/* Sends until the answer has an exit status. */
static int converse(struct answer *answer, const char *input, rf_error **err)
{
    const struct rf_fleet_batch *batch = answer->batch;
    for (double deadline = 0;; sleep(RETRY_SECONDS)) {
        const size_t known = answer->known;
        rf_autocall struct rf_fleet_call call = {"sudo -n richtfest fleet serve",
                                                 input,
                                                 answer->accepted ? NULL : batch->iso,
                                                 batch->changes ? batch->change_seconds : batch->read_seconds,
                                                 OUTPUT_MAX,
                                                 take_line,
                                                 .data = answer};
        answer->lines = 0;
        if (rf_fleet_call(batch->fleet, answer->task->node, &call, err) < 0)
            return -1;
        if (answer->code >= 0)
            return 0;
        answer->declined = !answer->accepted && call.status != RF_SSH_LOST;
        if (!answer->accepted)
            return rf_fail(err, RF_FAILED, "%s", call.complaint ?: "it did not answer the request");
        if (answer->known && answer->task->request.action->reads) /* a second answer may differ */
            return rf_fail(err, RF_FAILED, "its answer was cut off: %s", call.complaint ?: "repeat the command");
        if (deadline <= 0 || answer->known > known)
            deadline = rf_now() + batch->patience;
        if (rf_now() > deadline)
            return rf_fail(err, RF_FAILED, "it has not returned within %u s: %s", batch->patience,
                           call.complaint ?: "it is still rebooting");
    }
}

bool rf_fleet_task_send(const struct rf_fleet_batch *batch, struct rf_fleet_task *task)
{
    rf_autofree char *request = rf_fleet_request_text(&task->request);
    rf_autosecret char *input =
        rf_fleet_envelope_text(&(struct rf_fleet_envelope){batch->signature, batch->list, request});
    rf_autoerror rf_error *error = NULL;
    size_t size;
    rf_append(&input, "%s", has_text(task->request.action) ? task->payload : "");
    free(RF_STEAL(task->output));
    struct answer answer = {batch, task, open_memstream(&task->output, &size), .code = -1};
    if (!answer.output)
        abort(); /* out of memory, as in base/core/memory.h */
    converse(&answer, input, &error);
    fclose(answer.output);
    rf_autofree char *why = rf_error_text(error);
    task->refused = answer.declined || answer.code == RF_BAD_PROFILE || answer.code == RF_BAD_MACHINE;
    if (why)
        rf_fleet_task_fail(task, "%s", why);
    else if (answer.code != RF_OK)
        rf_fleet_task_fail(task, "exit status %d: %s", answer.code,
                           *answer.cause  ? answer.cause
                           : *answer.last ? answer.last
                                          : "no output");
    return task->state != RF_TASK_FAILED;
}

static void send_one(void *data, size_t index)
{
    const struct rf_fleet_batch *batch = data;
    if (batch->tasks[index].request.action)
        rf_fleet_task_send(batch, &batch->tasks[index]);
}

int rf_fleet_batch_run(struct rf_fleet_batch *batch, const char *action, rf_error **err)
{
    if (rf_fleet_batch_sign(batch, action, err) < 0)
        return -1;
    rf_fleet_parallel(batch->fleet, batch->fleet->count, send_one, batch);
    return 0;
}
