/* SPDX-License-Identifier: GPL-3.0-or-later */
/* LVM's commands for one pool. They see only its device, so that they do not wait for another pool's. */
#pragma once

#include "postinstall/storage/kind.h"

#define RF_VG_TOKEN_TAG "richtfest."

/* The physical volume, which the caller frees. */
char *rf_vg_device(const json_t *pool, rf_error **err);

/* Runs a command such as lvcreate. */
int rf_vg_change(const json_t *pool, const char *const *words, rf_error **err);

/* The rows of `vgs` or `lvs`, as an array that the caller owns. Takes no lock, which a hung command would keep. */
json_t *rf_vg_report(const json_t *pool, const char *program, const char *columns, rf_error **err);

/* A column of such a row. */
double rf_vg_number(const json_t *row, const char *column);

/* `directory`, `usage` and `token` of kind.h, for the volume group. */
char *rf_vg_directory(const json_t *pool);
int rf_vg_usage(const json_t *pool, struct rf_pool_usage *ret_usage, rf_error **err);
char *rf_vg_token(const json_t *pool, rf_error **err);
