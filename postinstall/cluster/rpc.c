/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/rpc.h"

#include "base/core/memory.h"
#include "postinstall/cluster/keys.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>

#define KEY_REFUSED "refused the key: it is unknown there, or was replaced or revoked"

enum { SSH_FAILED = 255, MESSAGE_MAX = 2 * RF_CLUSTER_BUNDLE_MAX, TICKET_MESSAGE_MAX = 4096, TICKET_READ_SECONDS = 30 };

static const char *last_line(char *text)
{
    for (size_t end = strlen(text); end && strchr("\r\n ", text[end - 1]); end--)
        text[end - 1] = '\0';
    const char *newline = strrchr(text, '\n');
    return newline ? newline + 1 : text;
}

static int fail_transport(const struct rf_ssh_target *target, struct rf_result *result, rf_error **err)
{
    if (result->status != SSH_FAILED)
        return rf_fail(err, RF_FAILED, "%s sent no valid reply (exit status %d): %s", target->name, result->status,
                       last_line(result->err));
    if (strstr(result->err, "Host key verification failed"))
        return rf_fail(err, RF_FAILED, "%s presented a host key that is not the pinned key of %s; nothing was sent",
                       target->endpoint, target->name);
    if (strstr(result->err, "Permission denied (publickey"))
        return rf_fail(err, RF_FAILED, "%s " KEY_REFUSED, target->name);
    return rf_fail(err, RF_FAILED, "cannot reach %s: %s", target->name, last_line(result->err));
}

int rf_rpc_to(rf_runner *runner, const struct rf_ssh_target *target, const struct rf_rpc_call *call,
              json_t **ret_result, rf_error **err)
{
    rf_autojson json_t *request = json_pack("{s:i,s:s,s:o}", "format", RF_CLUSTER_FORMAT, "version", RF_VERSION, "args",
                                            call->args ? json_deep_copy(call->args) : json_object());
    rf_autosecret char *input = json_dumps(request, JSON_COMPACT);
    const struct rf_command command = {.input = input,
                                       .input_size = strlen(input),
                                       .secret = true,
                                       .seconds = call->seconds ? call->seconds : RF_COMMAND_SECONDS,
                                       .output_max = MESSAGE_MAX};
    rf_autoresult struct rf_result result = {0};
    if (rf_cluster_ssh(runner, target, call->verb, command, &result, err) < 0)
        return rf_wrap(err, "no answer from %s", target->name);
    rf_autojson json_t *reply = json_loadb(result.out, result.out_size, 0, NULL);
    explicit_bzero(result.out, result.out_size);
    const json_int_t code = rf_json_integer(reply, "code", RF_OK);
    if (rf_json_string(reply, "error"))
        return rf_fail(err, code == RF_OK ? RF_FAILED : (enum rf_code)code, "%s: %s", target->name,
                       rf_json_string(reply, "error"));
    if (!json_object_get(reply, "result"))
        return fail_transport(target, &result, err);
    if (ret_result)
        *ret_result = json_incref(json_object_get(reply, "result"));
    return 0;
}

int rf_rpc(const rf_cluster *cluster, rf_runner *runner, const struct rf_cluster_member *member,
           const struct rf_rpc_call *call, json_t **ret_result, rf_error **err)
{
    if (!member->host_key)
        return rf_fail(err, RF_FAILED, "the keys of %s are revoked; its replacement has not joined yet", member->id);
    rf_autofree char *identity = rf_format("%s" RF_CLUSTER_CLIENT_KEY, cluster->root);
    const bool self = strcmp(member->id, cluster->self->id) == 0; /* behind NAT its endpoint may not lead back */
    const struct rf_ssh_target target = {member->id, self ? "127.0.0.1" : member->endpoint, member->host_key, identity};
    return rf_rpc_to(runner, &target, call, ret_result, err);
}

struct job {
    const rf_cluster *cluster;
    rf_runner *runner;
    const struct rf_cluster_member *member;
    const struct rf_rpc_call *call;
    json_t *answer;
    pthread_t thread;
    bool threaded;
};

/* Tools may print bytes that are not UTF-8, which JSON cannot hold. */
static json_t *failure_json(const rf_error *error)
{
    rf_autofree char *text = error ? rf_error_text(error) : rf_strdup("unknown error");
    rf_autojson json_t *valid = json_string(text);
    for (char *c = text; !valid && *c; c++)
        if (*c & 0x80)
            *c = '?';
    return json_pack("{s:s,s:i}", "error", text, "code", (int)rf_error_code(error));
}

static void *run_job(void *data)
{
    struct job *job = data;
    rf_autoerror rf_error *error = NULL;
    json_t *result = NULL;
    rf_rpc(job->cluster, job->runner, job->member, job->call, &result, &error);
    job->answer = result ? json_pack("{s:o}", "result", result) : failure_json(error);
    return NULL;
}

json_t *rf_rpc_result(const json_t *answers, const char *id)
{
    return json_object_get(json_object_get(answers, id), "result");
}

bool rf_rpc_key_refused(const json_t *answer)
{
    return rf_json_string(answer, "error") && strstr(rf_json_string(answer, "error"), KEY_REFUSED);
}

int rf_rpc_require_accepted(const json_t *answers, rf_error **err)
{
    const char *id;
    json_t *answer;
    json_object_foreach((json_t *)answers, id, answer)
    {
        if (rf_rpc_key_refused(answer))
            return rf_fail(err, RF_BAD_MACHINE,
                           "%s is running and refuses this node's key, so this node was replaced or removed", id);
    }
    return 0;
}

json_t *rf_rpc_reachable(const rf_cluster *cluster, rf_runner *runner, const json_t *earlier,
                         const struct rf_rpc_call *call)
{
    struct job jobs[RF_CLUSTER_NODES_MAX];
    size_t count = 0;
    json_t *answers = earlier ? json_deep_copy(earlier) : json_object();
    for (size_t i = 0; i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        if (member == cluster->self || (earlier && !rf_rpc_result(earlier, member->id)))
            continue;
        struct job *job = &jobs[count++];
        *job = (struct job){.cluster = cluster, .runner = runner, .member = member, .call = call};
        job->threaded = pthread_create(&job->thread, NULL, run_job, job) == 0;
    }
    for (size_t i = 0; i < count; i++) {
        if (jobs[i].threaded)
            pthread_join(jobs[i].thread, NULL);
        else
            run_job(&jobs[i]);
        json_object_set_new(answers, jobs[i].member->id, jobs[i].answer);
    }
    return answers;
}

json_t *rf_rpc_all(const rf_cluster *cluster, rf_runner *runner, const struct rf_rpc_call *call)
{
    return rf_rpc_reachable(cluster, runner, NULL, call);
}

static size_t read_bounded(void *buffer, size_t size, void *data)
{
    size_t *left = data;
    const size_t got = fread(buffer, 1, size < *left ? size : *left, stdin);
    *left -= got;
    return got;
}

static int handle(const struct rf_rpc_verb *verb, struct rf_rpc_request request, json_t **ret_result, rf_error **err)
{
    size_t left = request.caller ? MESSAGE_MAX : TICKET_MESSAGE_MAX;
    alarm(request.caller ? 0 : TICKET_READ_SECONDS); /* a ticket's holder must not keep a root process waiting */
    rf_autojson json_t *message = json_load_callback(read_bounded, &left, JSON_REJECT_DUPLICATES, NULL);
    alarm(0);
    const char *version = rf_json_string(message, "version");
    request.args = json_object_get(message, "args");
    if (version && rf_json_integer(message, "format", 0) != RF_CLUSTER_FORMAT)
        return rf_fail(err, RF_FAILED,
                       "version mismatch: Richtfest " RF_VERSION " cannot serve Richtfest %.32s; "
                       "upgrade the older node",
                       version);
    if (!version || !json_is_object(request.args))
        return rf_fail(err, RF_FAILED, "the request is incomplete or too large");
    if (!verb->name)
        return rf_fail(err, RF_FAILED, "%s",
                       request.caller ? "Richtfest " RF_VERSION " does not know this request"
                                      : "a ticket only permits joining");
    return verb->handle(&request, ret_result, err);
}

int rf_rpc_serve(const struct rf_rpc_verb *verbs, const char *command, struct rf_rpc_request *request, rf_error **err)
{
    const size_t length = strcspn(command, " ");
    const struct rf_rpc_verb *verb = verbs;
    while (verb->name && (strlen(verb->name) != length || strncmp(verb->name, command, length) != 0))
        verb++;
    request->words = command + length + strspn(command + length, " ");
    if (verb->stream)
        return verb->stream(request, err);
    signal(SIGPIPE, SIG_IGN); /* a client that disconnects must not end a change half-way */
    rf_autofile FILE *out = fdopen(fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3), "w");
    if (!out || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot redirect standard output");
    rf_autoerror rf_error *error = NULL;
    rf_autojson json_t *result = NULL;
    rf_autojson json_t *reply = handle(verb, *request, &result, &error) < 0
                                    ? failure_json(error)
                                    : json_pack("{s:o}", "result", result ? json_incref(result) : json_object());
    if (json_dumpf(reply, out, JSON_COMPACT) < 0 || fflush(out) != 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot send the reply");
    return 0;
}
