/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Distinguished names (RFC 4514), and cells that list them or plain names. The caller owns each result. */
#pragma once

#include <jansson.h>

/* Whether a name is distinguished, as opposed to plain. */
bool rf_dn_is(const char *text);

/* The same text for all spellings of a distinguished or plain name. */
char *rf_dn_key(const char *name);

/* The value of the first component. */
char *rf_dn_common_name(const char *dn);

/* The names in a cell. They are separated by semicolons, bars, line ends or commas, and distinguished names also by
 * spaces. Stops after `most` names. NULL if it is unclear where a distinguished name ends. */
json_t *rf_dn_split(const char *list, size_t most);
