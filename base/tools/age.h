/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Encrypting to people: whoever holds one of the private keys reads it with `age -d -i ~/.ssh/id_ed25519`. */
#pragma once

#include "base/run/command.h"

/* `age --encrypt --armor`, the secret on its standard input. `recipients`: SSH public keys, one per line. They are a temporary file (0600) below
 * `directory`, which is made where it is absent. The armored text goes to *ret_armored, the caller frees it. Blocks for a moment. */
int rf_age_encrypt(rf_runner *runner, const char *directory, const char *recipients, const char *secret,
                   char **ret_armored, rf_error **err);
