/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether an exported account belongs to a person who may still log in. */
#pragma once

#include "postinstall/office/rows.h"

#include <time.h>

struct rf_user_state {
    const char *skipped;             /* completes "NAME is ...", or NULL */
    bool has_left;                   /* skipped as disabled, expired or deleted */
    const struct rf_column *unclear; /* a column that may or may not disable the account, or NULL */
    const char *value;               /* in that column; NULL if it is empty */
    const struct rf_column *hint;    /* a column without a role that suggests that the user has left, or NULL */
    const struct rf_column *missing; /* userAccountControl, if only other users have it; or NULL */
    const char *expires;             /* the title of a column with an expiry date in the future, or NULL */
};

/* The result borrows from `rows`. */
struct rf_user_state rf_user_state(const struct rf_rows *rows, const struct rf_record *user, const char *name,
                                   time_t now);
