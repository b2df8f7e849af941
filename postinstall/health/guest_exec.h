/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Programs of a recipe that change something in a guest: 0 done, 1 not yet, 2 never; their last line says why. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/probe/agent.h"

/* Runs it through the guest's agent with `input` on standard input, and again while it says "not yet" (or the agent is away), for up to
 * `seconds` in all. What it says is told as progress of env's step. Neither argv nor what is told may hold a secret. */
int rf_guest_exec(struct rf_step_env *env, rf_agent *agent, const json_t *argv, const char *input, unsigned seconds,
                  rf_error **err);

/* As rf_guest_exec, but returns the program's last line with its exit status, or NULL. The caller frees it. */
char *rf_guest_exec_reply(struct rf_step_env *env, rf_agent *agent, const json_t *argv, const char *input,
                          unsigned seconds, rf_error **err);

/* The same time, longer where the node has no KVM and its guests are emulated. */
unsigned rf_guest_patience(const struct rf_node_guest *guest, unsigned seconds);

/* The same for one question, which does not end sooner because the guest gets on with others: longer on an emulated processor, too. */
unsigned rf_guest_answer_seconds(const struct rf_node_guest *guest, unsigned seconds);

/* Emits a progress event with these words for the current step. */
void rf_guest_progress(struct rf_step_env *env, const char *words);
