/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Signs in free text that an account is not to be imported. */
#pragma once

#include "postinstall/office/rows.h"

/* Whether a value of the column shows the column's sign. */
bool rf_signs_shown(const struct rf_column *column, const char *text);

/* The first word of a remark that says "disabled" or the like, or NULL. The caller frees it. */
char *rf_signs_inactive_word(const char *text);

/* Whether a heading or a folder's name says nothing but "former staff" or the like. */
bool rf_signs_name_leavers(const char *text);

/* Whether a text looks like a date, in any format. */
bool rf_signs_is_date(const char *text);
