/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The encrypted data array for who works with it: the rest of the installation, `richtfest unlock`, `richtfest status`. */
#pragma once

#include "base/core/problem.h"
#include "raid/disk/steps.h"

/* What the profile asks for and this machine can't give: a TPM that is not there; an array with data that would have to be encrypted or decrypted. Each is
 * a problem of storage.encryption. Pure. */
void rf_encryption_problems(const rf_layout *layout, const rf_machine *machine, rf_problems *problems);

/* Is it encrypted, and open, as the machine's description has it? Pure. */
bool rf_encryption_recorded(const struct rf_layout_encryption *encryption, const rf_machine *machine);

/* Is the running array encrypted, whatever the profile says? Pure. */
bool rf_encryption_found(const rf_layout *layout, const rf_machine *machine);

/* Opens the array, so that its volume group can be seen: by `key`, or, NULL, by what needs no person. Open already: 0. */
int rf_encryption_open(struct rf_step_env *env, const struct rf_layout_encryption *encryption, const char *key,
                       rf_error **err);

/* The same in a live system, before anything of the node can be mounted: by what needs no person. Where that does not work the error says what a person can type
 * there; what they have opened so is taken as it is. */
int rf_encryption_open_live(struct rf_step_env *env, const struct rf_layout_encryption *encryption, rf_error **err);

/* From now on the array may hold data that nobody has elsewhere: no installation makes it anew. Repeatable; asks the header first. */
int rf_encryption_use(struct rf_step_env *env, const struct rf_layout_encryption *encryption, rf_error **err);
