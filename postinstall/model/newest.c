/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/newest.h"

struct rf_version rf_version_of(const json_t *described)
{
    const time_t epoch = rf_json_integer(described, "epoch", RF_EPOCH_UNKNOWN);
    return (struct rf_version){rf_json_integer(described, "time", 0), epoch, rf_json_integer(described, "term", epoch)};
}

/* Without an epoch, the writer is as likely to be the present host. */
bool rf_version_abandoned(struct rf_version version, time_t term)
{
    return version.epoch != RF_EPOCH_UNKNOWN && version.term < term && version.time > term;
}

bool rf_version_newer(struct rf_version one, struct rf_version other)
{
    if (rf_version_abandoned(one, other.term))
        return false;
    return one.time > other.time || rf_version_abandoned(other, one.term);
}

bool rf_version_left_behind(struct rf_version version, struct rf_fork fork)
{
    const bool earlier = version.epoch == RF_EPOCH_UNKNOWN
                             ? version.time < fork.epoch
                             : rf_fork_later(fork, (struct rf_fork){.epoch = version.epoch, .term = version.term});
    return earlier && version.time > fork.from;
}

/* A time needs no knowledge of the other histories, and still grows after a whole cluster was founded again. */
struct rf_fork rf_fork_in_place(struct rf_fork latest, time_t from, time_t now)
{
    return (struct rf_fork){now > latest.epoch ? now : latest.epoch + 1, from, latest.term};
}

struct rf_fork rf_fork_taken_over(struct rf_fork latest, time_t from, time_t now)
{
    const time_t epoch = rf_fork_in_place(latest, from, now).epoch;
    return (struct rf_fork){epoch, from, epoch};
}
