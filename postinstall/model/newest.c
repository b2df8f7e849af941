/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/newest.h"

struct rf_version rf_version_of(const json_t *described)
{
    return (struct rf_version){rf_json_integer(described, "time", 0),
                               rf_json_integer(described, "epoch", RF_EPOCH_UNKNOWN)};
}

/* Without an epoch, the writer is as likely to be the present host. */
bool rf_version_abandoned(struct rf_version version, time_t epoch)
{
    return version.epoch != RF_EPOCH_UNKNOWN && version.epoch < epoch && version.time > epoch;
}

bool rf_version_newer(struct rf_version one, struct rf_version other)
{
    if (rf_version_abandoned(one, other.epoch))
        return false;
    return one.time > other.time || rf_version_abandoned(other, one.epoch);
}

bool rf_version_left_behind(struct rf_version version, struct rf_fork fork)
{
    const time_t history = version.epoch == RF_EPOCH_UNKNOWN ? version.time : version.epoch;
    return history < fork.epoch && version.time > fork.from;
}

/* A time needs no knowledge of the other histories, and still grows after a whole cluster was founded again. */
struct rf_fork rf_fork_after(time_t latest, time_t from, time_t now)
{
    return (struct rf_fork){now > latest ? now : latest + 1, from};
}
