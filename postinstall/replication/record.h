/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The guest's record (postinstall/backup/records.h) as a part of the stream: an object of path → base64. */
#pragma once

#include "base/core/json.h"
#include "postinstall/model/node.h"

#define RF_RECORD_DOMAIN "domain.xml"

/* Reads the record of a guest that is defined here. The caller owns it; it holds secrets. */
json_t *rf_record_pack(const struct rf_node_guest *guest, rf_error **err);

/* Writes an untrusted record below `directory`, readable by root alone. Refuses paths that leave it. */
int rf_record_unpack(const json_t *record, const char *directory, rf_error **err);
