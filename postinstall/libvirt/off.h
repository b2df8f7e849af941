/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Why a domain does not run. libvirt knows it as long as its daemon runs. */
#pragma once

#include "base/core/lock.h"
#include "base/run/step.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/model/node.h"

enum rf_off {
    RF_OFF_RUNS,
    RF_OFF_SHUT, /* somebody shut it down, from inside or outside: it stays so until a person, or the node's next boot, starts it */
    RF_OFF_DIED,    /* its QEMU ended by itself (killed for memory, crashed): nobody wanted that */
    RF_OFF_STOPPED, /* it is there and does not work: paused, suspended */
    RF_OFF_UNKNOWN, /* off since the node or libvirt was started; or nobody can say */
};

/* *ret_words is for people, and constant: "it was shut down". */
enum rf_off rf_off_why(virDomainPtr domain, const char **ret_words);

/* Whether the guest's domain is RF_OFF_SHUT. */
bool rf_off_was_shut_down(const struct rf_node_guest *guest);

/* How long a retired guest may take to shut down. */
#define RF_RETIRE_SECONDS 300

/* For a guest that is in the profile again: where the node has told this very machine to shut down, and it may still do so, waits until it is off; for
 * minutes at most. 0: it is off, or runs on. -1 and *err: libvirt could not say. Changes nothing. */
int rf_retire_outlast(struct rf_step_env *env, const struct rf_node_guest *guest, virDomainPtr domain, rf_error **err);

/* It runs for the profile: who shuts it down from now on is a person. */
void rf_retire_forget(const struct rf_node_guest *guest);

/* Presses the power button until the guest is off. Fails after `seconds`, or once a cut is announced. */
int rf_off_shut_down(const rf_node_model *model, const char *name, unsigned seconds, rf_error **err);

/* While the lock is held, a shutdown or reboot of this guest stops waiting and fails, which frees its locks. */
int rf_off_announce_cut(const rf_node_model *model, const char *name, struct rf_lock *ret_lock, rf_error **err);
