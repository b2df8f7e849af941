/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Users from a spreadsheet or a directory's export, checked like those of a profile. */
#pragma once

#include "base/core/json.h"

#include <time.h>

#define RF_USER_FILE_MAX (32U << 20)
#define RF_USER_FILE_USERS 5000

struct rf_user_file_options {
    const char *columns, *encoding; /* as on the command line; NULL: detect them */
    time_t now;                     /* for expiry dates */
};

/* {"users": [{name, given, surname, mail, groups}], "lines": [the line of each], "problems": [{line, message}],
 * "skipped": [{line, message}], "notes": [{line or none, message}], "columns": [{column, value}], "ignored": [column],
 * "encoding": NAME}. `users` lacks the rows with problems, and the disabled, expired and built-in accounts, which are
 * skipped. NULL if the file as a whole is unusable or ambiguous. Pure; the caller owns the result. */
json_t *rf_user_file_read(const char *bytes, size_t size, const struct rf_user_file_options *options, rf_error **err);

/* One such user in its canonical spelling, which the caller owns; `groups` may be a comma-separated list. */
json_t *rf_user_checked(const json_t *user, rf_error **err);
