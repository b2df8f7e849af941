/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The CD that answers an installer's questions: Windows' autounattend.xml, or the contents of a directory. */
#pragma once

#include "postinstall/model/node.h"

/* Writes it to rf_node_answers_path. In an answer file, {{name}}, {{domain}}, {{ca}}, {{join_data}} and {{password}}
 * are replaced; *ret_password is the last of these, which the caller frees, or NULL. */
int rf_answer_cd_write(const struct rf_node_guest *guest, const char *source, char **ret_password, rf_error **err);

/* Fails if `source` is unsuitable for that. Changes nothing. */
int rf_answer_cd_check(const struct rf_node_guest *guest, const char *source, rf_error **err);
