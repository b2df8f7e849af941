/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Copies disk images byte for byte, without sending their holes, over the cluster's SSH service. libvirt's volume
 * upload is not used: in 11.3 a write error during it ends the target's daemon.
 *
 * The stream is a series of extents: offset and length as 64-bit little-endian numbers, then the data. An extent of
 * length 0 ends it, and its offset is the file's size.
 */
#pragma once

#include "postinstall/move/job.h"

/* On the source: runs the verb `move-receive GUEST ID [INDEX]` for each disk, and reports progress. The boot disk has
 * no index. The copies are not verified. */
rf_move_function rf_transfer_send;

/* On the target: writes the stream to an empty disk of the move `id`. Releases the move's lock first. */
int rf_transfer_receive(struct rf_move *move, const char *id, size_t index, FILE *stream, rf_error **err);
