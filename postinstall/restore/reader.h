/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads the disks of mounted snapshots. Sequential reads are fetched ahead and concurrently, which hides latency. On a
 * slow link it fetches less ahead, because that would delay the guests' own reads. */
#pragma once

#include "postinstall/backup/manifest.h"

/* A backup in the mounted repository. */
struct rf_stored {
    char *directory;
    rf_manifest *manifest;
};

/* Takes `directory` over and reads the manifest in it. */
int rf_stored_open(char *directory, struct rf_stored *ret_stored, rf_error **err);
void rf_stored_clear(struct rf_stored *stored);

typedef struct rf_reader rf_reader;

/* Starts its threads. Unmount the repository before freeing it, or they may wait for the server. */
rf_reader *rf_reader_new(void);
void rf_reader_free(rf_reader *reader);

enum rf_read { RF_READ_OK, RF_READ_FAILED, RF_READ_LATE };

/* Reads a part of one segment, and waits until `deadline` (see rf_now) unless that is 0. Thread-safe. */
enum rf_read rf_reader_read(rf_reader *reader, const struct rf_stored *stored, struct rf_segment_part part, char *bytes,
                            double deadline);

/* The bytes fetched so far. */
uint64_t rf_reader_fetched(const rf_reader *reader);
