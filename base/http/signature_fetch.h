/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Downloads detached OpenPGP signatures; base/tools/signature.h verifies them. */
#pragma once

#include "base/core/error.h"

/* Replaces `path` with the signature at `url`. After a failure `path` does not exist. RF_BAD_PROFILE: the server
 * answered, but not with a signature. RF_FAILED: it is unreachable, or `path` cannot be written. */
int rf_signature_fetch(const char *url, const char *path, unsigned attempts, rf_error **err);
