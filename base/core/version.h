/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Application versions such as 34.0.4. */
#pragma once

/* Whether `text` is one to four numbers with dots between them, and so no pre-release. False for NULL. */
bool rf_version_is_final(const char *text);

/* Orders by the first three numbers, like strcmp. A missing number is 0; a pre-release is below its release. */
int rf_version_compare(const char *a, const char *b);

/* The first number; 0 if there is none. */
unsigned rf_version_major(const char *text);

/* Whether `version` meets every condition of a range such as ">=8.2.0 <8.6.0" or "*". False if that is malformed. */
bool rf_version_in_range(const char *version, const char *range);
