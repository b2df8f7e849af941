/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Commands of the QEMU guest agent protocol: guest-ping, guest-exec, guest-exec-status. */
#include "postinstall/probe/agent.h"

#include "base/core/ident.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"

#include <openssl/evp.h>
#include <string.h>

enum {
    COMMAND_SECONDS = 10,
    FIRST_POLL_MS = 20, /* doubles: most commands end at once, and each poll costs the guest time */
    POLL_MS = 500,
    LATER_SECONDS = 5, /* the node gives up first, and says so */
    /* libvirt corrupts a command that does not fit into the socket's send buffer of 208 KiB: after a partial write,
     * qemuAgentIOWrite() starts again at the first byte. Base64 adds a third. */
    INPUT_MAX = 96 << 10,
    PIECE_SECONDS = 120,
};

/* A larger input is collected in the file $0, on a tmpfs because it may hold secrets. The first script also deletes what
 * an interrupted upload has left. The last runs the program only if all $1 bytes are there. */
#define UPLOAD "richtfest-input-"
static const char APPEND[] = "find /run -maxdepth 1 -name '" UPLOAD "*' -mmin +10 -delete; umask 077; cat >>\"$0\"";
static const char CONSUME[] =
    "size=$(wc -c <\"$0\"); exec <\"$0\"; rm \"$0\"; "
    "[ \"$size\" = \"$1\" ] || { echo 'the input is incomplete' >&2; exit 1; }; shift; exec \"$@\"";

void rf_agent_free(rf_agent *agent)
{
    if (agent)
        agent->ops->release(agent);
}

json_t *rf_agent_call(rf_agent *agent, const char *name, json_t *arguments, unsigned seconds, rf_error **err)
{
    rf_autojson json_t *command = json_pack("{s:s}", "execute", name);
    if (arguments)
        json_object_set_new(command, "arguments", arguments);
    rf_autosecret char *text = json_dumps(command, JSON_COMPACT | JSON_ENSURE_ASCII); /* libvirt refuses raw UTF-8 */
    rf_autofree char *answer = NULL;
    if (agent->ops->command(agent, text, seconds, &answer, err) < 0)
        return NULL;
    rf_autojson json_t *parsed = json_loads(answer, 0, NULL);
    json_t *value = json_object_get(parsed, "return");
    if (!value)
        rf_fail(err, RF_FAILED, "the guest agent's response to %s has no result", name);
    return json_incref(value);
}

int rf_agent_ping(rf_agent *agent, unsigned seconds, rf_error **err)
{
    rf_autojson json_t *answer = rf_agent_call(agent, "guest-ping", NULL, seconds, err);
    return answer ? 0 : -1;
}

void rf_agent_result_clear(struct rf_agent_result *result)
{
    free(result->out);
    free(result->err);
    *result = (struct rf_agent_result){0};
}

static char *decode(const json_t *status, const char *key)
{
    const char *text = rf_json_string(status, key);
    size_t size = text ? strlen(text) : 0;
    if (size == 0 || size > RF_AGENT_OUTPUT_MAX || size % 4)
        return rf_strdup("");
    unsigned char *plain = rf_alloc(size / 4 * 3 + 1);
    int length = EVP_DecodeBlock(plain, (const unsigned char *)text, (int)size);
    if (length < 0)
        length = 0;
    plain[length] = '\0'; /* padding decodes to NULs, which end the text as well */
    return (char *)plain;
}

static char *encode(const char *input)
{
    size_t size = strlen(input);
    unsigned char *text = rf_alloc((size + 2) / 3 * 4 + 1);
    EVP_EncodeBlock(text, (const unsigned char *)input, (int)size);
    return (char *)text;
}

static json_t *exec_arguments(const json_t *argv, const char *input)
{
    rf_autojson json_t *rest = json_array();
    for (size_t i = 1; i < json_array_size(argv); i++)
        json_array_append(rest, json_array_get(argv, i));
    json_t *arguments = json_pack("{s:O,s:O,s:b}", "path", json_array_get(argv, 0), "arg", rest, "capture-output", 1);
    if (input) {
        rf_autosecret char *encoded = encode(input);
        json_object_set_new(arguments, "input-data", json_string(encoded));
    }
    return arguments;
}

/* 1 when the program has ended, 0 while it runs. */
static int exec_ended(rf_agent *agent, json_int_t pid, struct rf_agent_result *ret_result, rf_error **err)
{
    rf_autojson json_t *status =
        rf_agent_call(agent, "guest-exec-status", json_pack("{s:I}", "pid", pid), COMMAND_SECONDS, err);
    if (!status)
        return -1;
    if (!rf_json_true(status, "exited"))
        return 0;
    json_int_t on_signal = 128 + rf_json_integer(status, "signal", 0);
    *ret_result = (struct rf_agent_result){.status = (int)rf_json_integer(status, "exitcode", on_signal),
                                           .out = decode(status, "out-data"),
                                           .err = decode(status, "err-data")};
    return 1;
}

/* `program` is what people are told of. */
static int run_once(rf_agent *agent, const char *program, const json_t *argv, const char *input, unsigned seconds,
                    struct rf_agent_result *ret_result, rf_error **err)
{
    double deadline = rf_now() + seconds;
    rf_autojson json_t *started = rf_agent_call(agent, "guest-exec", exec_arguments(argv, input), COMMAND_SECONDS, err);
    if (!started)
        return rf_wrap(err, "cannot start %s in the guest", program);
    json_int_t pid = rf_json_integer(started, "pid", 0);
    for (unsigned pause = FIRST_POLL_MS;; pause = 2 * pause < POLL_MS ? 2 * pause : POLL_MS) {
        int ended = exec_ended(agent, pid, ret_result, err);
        if (ended < 0)
            return rf_wrap(err, "cannot wait for %s in the guest", program);
        if (ended)
            return 0;
        if (rf_now() > deadline)
            return rf_fail(err, RF_FAILED, "%s did not finish within %u s in the guest", program, seconds);
        usleep(pause * 1000);
    }
}

static int upload(rf_agent *agent, const char *path, const char *input, rf_error **err)
{
    rf_autojson json_t *argv = json_pack("[s,s,s,s]", "/bin/sh", "-c", APPEND, path);
    for (size_t sent = 0, size = strlen(input); sent < size; sent += INPUT_MAX) {
        rf_autosecret char *piece = rf_format("%.*s", INPUT_MAX, input + sent);
        rf_autoagentresult struct rf_agent_result result = {0};
        if (run_once(agent, "/bin/sh", argv, piece, PIECE_SECONDS, &result, err) < 0)
            return -1;
        if (result.status)
            return rf_fail(err, RF_FAILED, "cannot write to /run in the guest; is it full?");
    }
    return 0;
}

static int run(rf_agent *agent, const char *program, const json_t *argv, const char *input, unsigned seconds,
               struct rf_agent_result *ret_result, rf_error **err)
{
    if (!input || strlen(input) <= INPUT_MAX)
        return run_once(agent, program, argv, input, seconds, ret_result, err);
    char id[RF_UUID_TEXT];
    rf_uuid_random(id);
    rf_autofree char *path = rf_format("/run/" UPLOAD "%s", id), *size = rf_format("%zu", strlen(input));
    if (upload(agent, path, input, err) < 0)
        return rf_wrap(err, "cannot send the input of %s", program);
    rf_autojson json_t *redirected = json_pack("[s,s,s,s,s]", "/bin/sh", "-c", CONSUME, path, size);
    json_array_extend(redirected, (json_t *)argv);
    return run_once(agent, program, redirected, NULL, seconds, ret_result, err);
}

int rf_agent_exec(rf_agent *agent, const json_t *argv, const char *input, unsigned seconds,
                  struct rf_agent_result *ret_result, rf_error **err)
{
    return run(agent, json_string_value(json_array_get(argv, 0)), argv, input, seconds, ret_result, err);
}

int rf_agent_ask(rf_agent *agent, const json_t *argv, const char *input, unsigned seconds,
                 struct rf_agent_result *ret_result, rf_error **err)
{
    const char *program = json_string_value(json_array_get(argv, 0));
    if (*program != '/') /* "C:\\…" */
        return rf_agent_exec(agent, argv, input, seconds, ret_result, err);
    rf_autofree char *limit = rf_format("%u", seconds + LATER_SECONDS);
    rf_autojson json_t *bounded = json_pack("[s,s,s,s,s,s]", "/usr/bin/timeout", "-s", "INT", "-k", "30", limit);
    json_array_extend(bounded, (json_t *)argv);
    return run(agent, program, bounded, input, seconds, ret_result, err);
}
