/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which columns of a file are used, once all its rows are known. */
#pragma once

#include "postinstall/office/rows.h"

/* Takes the roles from the columns that are not used. Fails if the choice is ambiguous. */
int rf_user_columns_choose(struct rf_rows *rows, rf_error **err);

/* {"columns": [{column, value}], "ignored": [column]}; the caller owns it. */
json_t *rf_user_columns_report(const struct rf_rows *rows);

/* In lower case, and without the domain of "DOMAIN\name" or "name@domain". The caller frees it. */
char *rf_user_account_name(const char *value);
