/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Sends one plain-text e-mail (libcurl). */
#pragma once

#include "base/core/error.h"
#include "profiles/schema/upkeep.h"

/* One attempt. `subject` is ASCII; `body` is any UTF-8 text; `password` may be NULL. A recipient that the server rejects
 * fails the call with RF_BAD_PROFILE, after the others have got the message. */
int rf_smtp_send(const struct rf_email *email, const char *hostname, const char *password, const char *subject,
                 const char *body, rf_error **err);
