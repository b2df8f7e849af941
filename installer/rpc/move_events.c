/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/rpc/move_events.h"

#include "base/core/json.h"
#include "base/core/memory.h"

#include <string.h>

static enum rf_state state_named(const char *name)
{
    for (enum rf_state state = RF_STARTED; state <= RF_WAITING; state++)
        if (strcmp(rf_state_name(state), name) == 0)
            return state;
    return RF_PROGRESS;
}

static void relay_line(struct rf_relay *relay, const char *line)
{
    rf_autojson json_t *json = json_loads(line, 0, NULL);
    const json_t *seconds = json_object_get(json, "seconds");
    if (!rf_json_string(json, "state")) {
        fprintf(relay->text, "%s\n", line);
        fflush(relay->text);
        return;
    }
    const struct rf_event event = {
        .step = rf_json_string(json, "step"),
        .title = rf_json_string(json, "title"),
        .state = state_named(rf_json_string(json, "state")),
        .message = rf_json_string(json, "message"),
        .seconds = seconds ? json_number_value(seconds) : -1,
        .done = (uint64_t)rf_json_integer(json, "done", 0),
        .total = (uint64_t)rf_json_integer(json, "total", 0),
        .unit = rf_json_string(json, "unit"),
        .code = (enum rf_code)rf_json_integer(json, "code", RF_OK),
    };
    if (!event.step && !relay->end && (event.state == RF_DONE || event.state == RF_STATE_FAILED))
        relay->end = RF_STEAL(json);
    else
        rf_emit(relay->events, &event);
}

void rf_relay_output(void *data, const char *text, size_t size)
{
    struct rf_relay *relay = data;
    rf_append(&relay->pending, "%.*s", (int)size, text);
    for (char *end; (end = strchr(relay->pending, '\n')); memmove(relay->pending, end + 1, strlen(end + 1) + 1)) {
        *end = '\0';
        relay_line(relay, relay->pending);
    }
}

int rf_relay_outcome(const struct rf_relay *relay, rf_error **err)
{
    if (!json_object_get(relay->end, "code"))
        return 0;
    return rf_fail(err, (enum rf_code)rf_json_integer(relay->end, "code", RF_FAILED), "%s",
                   rf_json_string(relay->end, "message"));
}

void rf_relay_clear(struct rf_relay *relay)
{
    free(RF_STEAL(relay->pending));
    json_decref(RF_STEAL(relay->end));
}
