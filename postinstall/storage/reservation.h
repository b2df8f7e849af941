/* SPDX-License-Identifier: GPL-3.0-or-later */
/* SCSI persistent reservations of the type "write exclusive, registrants only": only a node with a key can write. */
#pragma once

#include "base/core/error.h"

#include <stddef.h>
#include <stdint.h>

struct rf_registration {
    char *device;
    uint64_t key;
    bool durable; /* the target keeps it through a power loss (APTPL) */
};

struct rf_reservation_keys {
    size_t count;
    uint64_t items[1024]; /* as many as sg_persist reads */
};

/* The keys of all registered hosts. */
int rf_reservation_keys(const char *device, struct rf_reservation_keys *ret_keys, rf_error **err);

/* Registers own->key in place of any former one, and sets own->durable. From then on, this node can write. */
int rf_reservation_register(struct rf_registration *own, rf_error **err);

/* Replaces own->key atomically. Returns 1, or 0 if that key is no longer registered. */
int rf_reservation_change(struct rf_registration *own, uint64_t key, rf_error **err);

/* Reserves the LUN, unless a member has done so. Fails if it has a reservation of another type. */
int rf_reservation_ensure(const struct rf_registration *own, rf_error **err);

/* Removes another key. Also succeeds if either key is gone, so read them again afterwards. */
int rf_reservation_preempt(const struct rf_registration *own, uint64_t victim, rf_error **err);
