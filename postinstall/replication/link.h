/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The source's connection to the standby: the stream over the cluster's SSH service, within the rate limit. */
#pragma once

#include "base/run/step.h"
#include "postinstall/cluster/disk_stream.h"
#include "postinstall/model/node.h"
#include "postinstall/replication/stream.h"

/* Set the first four; the rest starts as zeroes. */
struct rf_link {
    const struct rf_node_guest *guest;
    uint64_t bandwidth;                         /* bytes per second; 0: the profile's */
    int (*proceed)(void *data, rf_error **err); /* asked at least once a second; a failure ends the transfer */
    void *data;
    struct rf_child ssh;
    struct rf_stream stream;
    uint64_t rate;
    double checked;
    struct rf_pacer pacer;
};

/* Starts the receiver on the guest's standby. */
int rf_link_open(struct rf_link *link, rf_error **err);
void rf_link_close(struct rf_link *link);

/* Send a frame. If the standby has given up, these fail with its reason. */
int rf_link_send(struct rf_link *link, struct rf_frame frame, const void *payload, rf_error **err);
int rf_link_send_json(struct rf_link *link, enum rf_frame_type type, const json_t *message, rf_error **err);

/* Waits for the standby's OK, or for exactly `size` bytes of HASHES. */
int rf_link_await_ok(struct rf_link *link, rf_error **err);
int rf_link_await_hashes(struct rf_link *link, unsigned char *ret_hashes, size_t size, rf_error **err);

/* The bytes per second that the guest may send now; 0: unlimited. Its transfer shares cluster.bandwidth with the others
 * that this node is sending. */
uint64_t rf_link_rate(const struct rf_node_guest *guest);
