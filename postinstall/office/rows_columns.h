/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the title of a column means: by itself, or because --columns says so. */
#pragma once

#include "postinstall/office/rows.h"

/* For rf_rows_is_any(). */
#define RF_YES_WORDS "true|wahr|yes|y|ja|j|1|x|vrai|oui|waar"
#define RF_NO_WORDS "false|falsch|no|n|nein|0|faux|non|onwaar|nee"
#define RF_ACTIVE_WORDS "active|enabled|allowed|unlocked|aktiv|aktiviert|zugelassen|zulässig"
#define RF_INACTIVE_WORDS                                                                                              \
    "disabled|inactive|not active|deactivated|suspended|archived|blocked|locked|deleted|expired|terminated|retired|"   \
    "deprovisioned|deaktiviert|inaktiv|nicht aktiv|gesperrt|blockiert|archiviert|gelöscht|abgelaufen|ausgeschieden|"  \
    "ausgetreten|ehemalig"

/* Parses "VALUE=COLUMN,...", which may be NULL, for `rf_rows.named`. The caller owns the result. */
json_t *rf_columns_parse(const char *list, rf_error **err);

/* Sets what the column means, from its title and its number, which counts from 1. */
void rf_columns_identify(const struct rf_rows *rows, struct rf_column *column, size_t number);

/* Fails unless each entry of --columns names exactly one column. Several may share a title if they hold groups. */
int rf_columns_check_named(const struct rf_rows *rows, rf_error **err);

/* Whether --columns gives the column of the account name by its number, as a table without a header needs. */
bool rf_columns_numbered(const struct rf_rows *rows);

/* The VALUE of --columns for a role, or "type" if the role only tells what kind of entry a record is. */
const char *rf_columns_value(unsigned role);

/* How to name the column in a quoted --columns. The caller frees it. */
char *rf_columns_argument(const struct rf_column *column);

/* The titles of all columns as one line. The caller frees it. */
char *rf_columns_titles(const struct rf_rows *rows);
