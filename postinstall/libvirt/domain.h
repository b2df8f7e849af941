/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A guest's domain in libvirt: defined and started. */
#pragma once

#include "base/run/step.h"
#include "postinstall/libvirt/identity.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/model/node.h"
#include "postinstall/probe/agent.h"

/* 1 running, 0 not running or not defined, -1 and *err where libvirt can't be asked. */
int rf_domain_running(const struct rf_node_guest *guest, rf_error **err);

/* The memory that further guests may take on this node, including their overhead. */
int rf_domain_memory_left(const rf_node_model *model, uint64_t *ret_bytes, rf_error **err);

/* Fails unless that is enough for the guest, which is off. */
int rf_domain_require_memory(const struct rf_node_guest *guest, rf_error **err);

/* Presses its reset button: what it had not yet written to its disk is lost. -1 and *err where libvirt refuses. */
int rf_domain_reset(const struct rf_node_guest *guest, rf_error **err);

/* Weight and limits as the domain has them (postinstall/libvirt/tuning.h), and that it runs with others where it does. The caller frees it. */
char *rf_domain_tuning_of(virDomainPtr domain);

/* The same, for whether something is left to be given: as the next start has it also where the running domain refuses that. */
char *rf_domain_tuning_given(virDomainPtr domain);

/* Does it run with another weight or other limits than its definition has, because the machine refused to change them? */
bool rf_domain_tuning_refused(virDomainPtr domain);

/* Does libvirt start it with the node? A settled guest, yes; but a member of a directory is started by this program, after its
 * directory is healthy. */
bool rf_domain_autostart(const struct rf_node_guest *guest);

/* Does the running domain have another definition than its next start will have? */
bool rf_domain_restart_needed(virDomainPtr domain);

/* Defines the domain, with the seed's drive as long as the guest is not settled. Defining the same again changes nothing.
 * A running guest takes changes over at its next start, which is said; but weight and limits at once. Argument: rf_node_guest. */
extern const struct rf_step_ops rf_step_domain;

/* Starts it. Argument: rf_node_guest. */
extern const struct rf_step_ops rf_step_start;
