/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Collects events as lines of "STEP STATE CODE MESSAGE". */
#pragma once

#include "base/run/event.h"
#include "tests/unit/unit.h"

struct collector {
    rf_sink sink;
    char *text;
};

static inline void collector_emit(rf_sink *sink, const struct rf_event *event, const char *line)
{
    (void)line;
    rf_append(&((struct collector *)sink)->text, "%s %s %d %s\n", event->step, rf_state_name(event->state), event->code,
              event->message);
}

static inline void collector_release(rf_sink *sink)
{
    free(((struct collector *)sink)->text);
}

/* `collector` must outlive the result. */
static inline rf_events *collect(struct collector *collector)
{
    static const struct rf_sink_ops ops = {"collector", collector_emit, collector_release};
    *collector = (struct collector){{&ops}, rf_strdup("")};
    rf_events *events = rf_events_new("test");
    rf_events_add(events, &collector->sink);
    return events;
}
