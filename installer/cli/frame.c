/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/frame.h"

#include "base/core/memory.h"
#include "base/core/paths.h"

#include <fcntl.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

void rf_give_to_sudo_user(const char *path)
{
    const char *owner = getenv("SUDO_UID");
    if (owner && lchown(path, (uid_t)strtoul(owner, NULL, 10), (gid_t)-1) < 0)
        fprintf(stderr, "warning: only root can read %s\n", path);
}

int rf_usage(struct rf_call *call, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    free(call->mistake);
    call->mistake = rf_format_list(format, arguments);
    va_end(arguments);
    return -1;
}

int rf_wrong_words(struct rf_call *call)
{
    const struct rf_subcommand *command = call->command;
    const char *surplus = call->count > command->words.max ? command->too_many : NULL;
    return rf_usage(call, "%s", surplus ?: command->words.complaint ?: "expected no arguments");
}

rf_runner *rf_call_runner(struct rf_call *call)
{
    return call->runner = call->runner ?: rf_runner_real();
}

struct rf_step_env *rf_call_env(struct rf_call *call)
{
    if (call->env.runner)
        return &call->env;
    call->notes = rf_events_new(NULL);
    rf_events_add(call->notes, rf_sink_console(STDERR_FILENO));
    call->env = (struct rf_step_env){.runner = rf_call_runner(call), .events = call->notes};
    return &call->env;
}

struct rf_session *rf_call_session(struct rf_call *call, const char *event_file, const char *machine)
{
    rf_call_deliver(call);
    rf_session_open(&call->session, call->audience, event_file, machine);
    call->env = (struct rf_step_env){.runner = call->session.runner, .events = call->session.events};
    return &call->session;
}

struct rf_session *rf_call_report(struct rf_call *call, const rf_profile *profile, const char *spool)
{
    rf_session_report(rf_call_session(call, RF_STATE_EVENTS, profile->node.id), NULL, profile->report.url, spool);
    return &call->session;
}

int rf_call_end(struct rf_call *call, const rf_error *error, const char *message)
{
    call->failure_emitted |= error != NULL;
    rf_session_end(&call->session, error, message);
    return (int)rf_error_code(error);
}

void rf_call_deliver(struct rf_call *call)
{
    rf_session_close(&call->session);
    rf_events_free(RF_STEAL(call->notes));
    call->env = (struct rf_step_env){0};
}

int rf_call_print(const struct rf_call *call, json_t *result, void (*print_text)(const json_t *))
{
    rf_autojson json_t *owned = result;
    if (owned && call->json)
        rf_print_json(json_incref(owned));
    else if (owned)
        print_text(owned);
    return owned ? 0 : -1;
}

int rf_call_refuse(const struct rf_call *call, rf_problems *problems, enum rf_code code)
{
    if (call->error)
        rf_problem_from_error(problems, call->error);
    if (call->json)
        rf_print_json(json_pack("{s:o}", "errors", rf_problems_json(problems)));
    return call->error ? -1 : rf_say_problems(problems, code);
}

void rf_guest_result(const rf_profile *profile, const char *action, const char *guest, const char *message, bool json)
{
    rf_autoevents rf_events *events = rf_events_new(profile->node.id);
    rf_autofree char *step = rf_format("%s/%s", action, guest), *title = rf_format("Guest %s", guest);
    rf_sink *log = rf_sink_file(RF_STATE_EVENTS, NULL);
    if (log)
        rf_events_add(events, log);
    if (json)
        rf_events_add(events, rf_sink_fd(STDOUT_FILENO));
    else
        puts(message);
    rf_emit(events,
            &(struct rf_event){.step = step, .title = title, .state = RF_DONE, .message = message, .seconds = -1});
}

const struct rf_node_guest *rf_find_guest(const rf_node_model *model, const char *name, enum rf_guest_hint hint,
                                          rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    const char *remedy =
        hint == RF_HINT_ADD ? "add it to the profile first" : "'richtfest guest list' lists the guests";
    if (!guest && hint == RF_HINT_REPLICATION)
        rf_fail(err, RF_BAD_MACHINE, "the profile has no guest '%s'; %s", name, remedy);
    else if (!guest)
        rf_fail(err, RF_FAILED, "the node's profile has no guest '%s'; %s", name, remedy);
    return guest;
}

unsigned rf_command_effects(const struct rf_subcommand *command, int argc, char **argv)
{
    const struct rf_options_given given = rf_options_scan(command->options, argc, argv);
    return (given.query ? 0 : command->effects) | given.effects;
}

static int parse(struct rf_call *call, int argc, char **argv)
{
    const struct rf_subcommand *command = call->command;
    rf_autoerror rf_error *error = NULL;
    call->words = argv + 1;
    call->count = command->verbatim
                      ? argc - 1
                      : rf_options_parse(command->options, argc, argv, call->options, &call->words, &error);
    rf_autofree char *why = rf_error_text(error);
    if (why)
        return rf_usage(call, "%s", why);
    if (call->count < command->words.min || call->count > command->words.max)
        return rf_wrong_words(call);
    return command->check ? command->check(call) : 0;
}

static rf_events *events_to(int fd)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_node_profile(&profile, &ignored, NULL);
    fflush(stdout);
    rf_events *events = rf_events_new(profile ? profile->node.id : "unknown");
    rf_events_add(events, rf_sink_fd(fd));
    return events;
}

static void open_output(struct rf_call *call)
{
    if (call->output == RF_OUTPUT_SESSION)
        rf_call_session(call, NULL, "cluster");
    if (call->output != RF_OUTPUT_WRAPPED || !call->json)
        return;
    call->stream = events_to(fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0));
    dup2(STDERR_FILENO, STDOUT_FILENO);
    rf_emit(call->stream, &(struct rf_event){.state = RF_STARTED, .seconds = -1});
}

static int open_node(struct rf_call *call, rf_error **err)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autofree char *what = rf_format("richtfest %s", call->command->name);
    switch (call->access) {
    case RF_ACCESS_NONE:
        break;
    case RF_ACCESS_NODE:
        return rf_node_check(err);
    case RF_ACCESS_PROFILE:
        return rf_node_profile(&call->node.profile, &ignored, err);
    case RF_ACCESS_LOOK:
        return rf_on_node_look(&call->node, err);
    case RF_ACCESS_OPEN:
        return rf_on_node_open(&call->node, err);
    case RF_ACCESS_PARTLY:
        return rf_on_node_open_partly(&call->node, err);
    case RF_ACCESS_ALONE:
        return rf_on_node_open_alone(&call->node, what, err);
    case RF_ACCESS_CLAIM:
        return rf_on_node_claim(&call->node, call->words[0], call->command->operation, err);
    }
    return 0;
}

static void end_output(struct rf_call *call, enum rf_code code)
{
    if (!call->json || call->output == RF_OUTPUT_TEXT || call->failure_emitted || (code == RF_OK && !call->stream))
        return;
    rf_autofree char *why = rf_strdup(call->mistake) ?: rf_error_text(call->error);
    const struct rf_event last = {
        .state = code ? RF_STATE_FAILED : RF_DONE, .message = why, .seconds = -1, .code = code};
    if (call->output == RF_OUTPUT_SESSION && call->session.events)
        rf_call_end(call, call->error, NULL);
    else
        rf_emit(call->stream = call->stream ?: events_to(STDOUT_FILENO), &last);
}

static void close_call(struct rf_call *call)
{
    rf_call_deliver(call);
    rf_events_free(call->stream);
    rf_runner_free(call->runner);
    rf_on_node_close(&call->node);
    rf_options_clear(call->command->options, call->options);
    free(call->options);
    free(call->mistake);
    rf_error_free(call->error);
}

static int perform(struct rf_call *call, int argc, char **argv)
{
    if (parse(call, argc, argv) < 0)
        return -1;
    open_output(call);
    if (open_node(call, &call->error) < 0)
        return -1;
    if (call->command->run)
        return call->command->run(call, &call->error);
    return call->command->job(&call->error) < 0 ? -1 : 0;
}

int rf_command_run(const struct rf_subcommand *command, int argc, char **argv)
{
    const struct rf_options_given given = rf_options_scan(command->options, argc, argv);
    rf_autofree char **reordered = rf_options_copy(argc, argv);
    RF_CLEANUP(close_call)
    struct rf_call call = {.command = command,
                           .argv = argv,
                           .json = given.json,
                           .access = command->access,
                           .output = given.query ? RF_OUTPUT_TEXT : command->output,
                           .audience = given.json ? RF_AUDIENCE_JSON : RF_AUDIENCE_TERMINAL};
    call.options = rf_alloc(command->options_size + 1);
    if (command->defaults)
        memcpy(call.options, command->defaults, command->options_size);
    const int result = perform(&call, argc, reordered);
    const int status = result >= 0 ? result : call.mistake ? RF_USAGE : (int)rf_error_code(call.error) ?: RF_FAILED;
    end_output(&call, (enum rf_code)status);
    rf_call_deliver(&call); /* ends an open progress line */
    if (call.mistake)
        fprintf(stderr, "richtfest %s: %s\nusage: richtfest %s %s\n", command->name, call.mistake, command->name,
                command->usage);
    else if (result < 0)
        rf_say_error(RF_STEAL(call.error));
    return status;
}
