/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Shows the progress of a move that runs in another process and prints its events as JSON lines. */
#pragma once

#include "base/run/step.h"

#include <stdio.h>

/* Set the first two fields; the rest starts as zeroes. */
struct rf_relay {
    rf_events *events;
    FILE *text;    /* gets the lines that are no events */
    char *pending; /* an incomplete line */
    json_t *end;   /* the run's last event, which is not shown; NULL until it has arrived */
};

/* Passes on the complete lines of the next output. `relay` is a struct rf_relay. */
void rf_relay_output(void *relay, const char *text, size_t size);

/* Fails with the message and code of `end`, if the run has failed. */
int rf_relay_outcome(const struct rf_relay *relay, rf_error **err);

void rf_relay_clear(struct rf_relay *relay);
#define rf_autorelay RF_CLEANUP(rf_relay_clear)
