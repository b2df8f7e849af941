/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What an answer file for Windows says about passwords and time. All functions are pure. */
#pragma once

#include "postinstall/model/node.h"

#define RF_ANSWER_PASSWORD "{{password}}"

/* `text` with the password in place of its placeholder, encoded where <PlainText> is false. The caller frees it. */
char *rf_answer_insert_password(const char *text, const char *password);

/* Warnings for a valid answer file, as an array of texts that the caller owns. */
json_t *rf_answer_warnings(const char *text, const struct rf_node_guest *guest);
