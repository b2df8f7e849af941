// SPDX-License-Identifier: GPL-3.0-or-later
/* A private directory on the data volume, for files on their way from or to a browser. */
#pragma once

#include "base/core/error.h"

struct rf_transfer {
    char *directory; /* NULL until it is opened */
    int lock;        /* keeps systemd-tmpfiles away */
};

/* Creates the directory. Fails if the data volume is not mounted. */
int rf_transfer_open(struct rf_transfer *transfer, rf_error **err);

/* Deletes the directory with its files. */
void rf_transfer_close(struct rf_transfer *transfer);
#define rf_autotransfer RF_CLEANUP(rf_transfer_close)
