/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/health/guest_exec.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/probe/probe.h"

#include <string.h>

enum {
    EMULATED_FACTOR = 4, /* without KVM; measured: a first boot takes eight to ten minutes instead of two */
    NEVER = 2,
    PAUSE_MS = 2000,
    LEAST_SECONDS = 30, /* that the last attempt gets */
};

unsigned rf_guest_patience(const struct rf_node_guest *guest, unsigned seconds)
{
    return seconds * (guest->node->kvm ? 1 : EMULATED_FACTOR);
}

unsigned rf_guest_answer_seconds(const struct rf_node_guest *guest, unsigned seconds)
{
    return seconds * (guest->node->kvm && !guest->node->emulated ? 1 : EMULATED_FACTOR);
}

#define NOTE "note: "

void rf_guest_progress(struct rf_step_env *env, const char *words)
{
    rf_emit(env->events, &(struct rf_event){.step = env->step ? env->step->id : NULL,
                                            .title = env->step ? env->step->title : NULL,
                                            .state = RF_PROGRESS,
                                            .message = words,
                                            .seconds = rf_now() - env->started});
}

/* What its notes say (guest.py, `note`), each a line; the others are its log. */
static void tell_notes(struct rf_step_env *env, const char *out)
{
    for (size_t length; *out; out += length + (out[length] == '\n')) {
        length = strcspn(out, "\n");
        if (!rf_starts_with(out, NOTE))
            continue;
        rf_autofree char *line = rf_format("%.*s", (int)length, out), *text = rf_probe_last_line(line + strlen(NOTE));
        rf_step_note(env, "%s", text);
    }
}

/* 0 done, 1 not yet, -1 never. `ret_words` is always set. */
static int once(struct rf_step_env *env, rf_agent *agent, const json_t *argv, const char *input, unsigned seconds,
                char **ret_words)
{
    rf_error *why = NULL;
    rf_autoagentresult struct rf_agent_result result = {0};
    if (rf_agent_ask(agent, argv, input, seconds, &result, &why) < 0) {
        *ret_words = rf_error_text(why);
        rf_error_free(why);
        return 1;
    }
    rf_autofree char *line = rf_probe_last_line(*result.err && result.status ? result.err : result.out);
    *ret_words = rf_format("%s%sstatus %d", line, *line ? ", " : "", result.status);
    if (result.status == 0)
        tell_notes(env, result.out);
    return result.status == 0 ? 0 : result.status == NEVER ? -1 : 1;
}

/* Without the exit status, which reads like a failure, unless the program printed nothing else. */
static void show_progress(struct rf_step_env *env, const char *words)
{
    const char *comma = strrchr(words, ',');
    const bool has_status = comma && rf_starts_with(comma, ", status ");
    rf_autofree char *line = rf_format("%.*s", (int)(has_status ? (size_t)(comma - words) : strlen(words)), words);
    if (strcmp(line, "done") != 0 && strcmp(line, "status 0") != 0)
        rf_guest_progress(env, line);
}

static unsigned seconds_until(double deadline)
{
    const double left = deadline - rf_now();
    return left > LEAST_SECONDS ? (unsigned)left : LEAST_SECONDS;
}

char *rf_guest_exec_reply(struct rf_step_env *env, rf_agent *agent, const json_t *argv, const char *input,
                          unsigned seconds, rf_error **err)
{
    const char *program = json_string_value(json_array_get(argv, 0));
    rf_autofree char *last = NULL;
    double deadline = rf_now() + seconds;
    for (unsigned left = seconds;; left = seconds_until(deadline)) {
        rf_autofree char *words = NULL;
        int outcome = once(env, agent, argv, input, left, &words);
        if (!last || strcmp(last, words) != 0)
            show_progress(env, words);
        if (outcome == 0)
            return RF_STEAL(words);
        if (outcome < 0 || rf_now() > deadline) {
            rf_fail(err, RF_FAILED, "%s in the guest: %s (%s)", program, words,
                    outcome < 0 ? "retrying will not help" : "timed out");
            return NULL;
        }
        free(last);
        last = RF_STEAL(words);
        usleep(PAUSE_MS * 1000);
    }
}

int rf_guest_exec(struct rf_step_env *env, rf_agent *agent, const json_t *argv, const char *input, unsigned seconds,
                  rf_error **err)
{
    rf_autofree char *reply = rf_guest_exec_reply(env, agent, argv, input, seconds, err);
    return reply ? 0 : -1;
}
