/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/health/silence.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/pool_room.h"

#include <sys/stat.h>

static off_t console_size(const struct rf_node_guest *guest)
{
    rf_autofree char *path = rf_guest_console_path(guest);
    struct stat facts;
    return stat(path, &facts) == 0 ? facts.st_size : 0;
}

/* Growing a file system over a large disk takes minutes without a word. */
static struct timespec last_write(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    struct stat facts;
    return stat(disks.items[0].path, &facts) == 0 ? facts.st_mtim : (struct timespec){0};
}

static bool same(struct timespec left, struct timespec right)
{
    return left.tv_sec == right.tv_sec && left.tv_nsec == right.tv_nsec;
}

/* Has it said or written anything since it was last listened to? */
static bool heard(struct rf_silence *silence, const struct rf_node_guest *guest, double now)
{
    off_t size = console_size(guest);
    struct timespec written = last_write(guest);
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    const uint64_t taken = rf_pool_taken_by(disks.items[0].path);
    if (silence->since > 0 && taken == silence->taken && size == silence->heard && same(written, silence->written))
        return false;
    if (silence->since <= 0)
        silence->begun = now;
    silence->heard = size;
    silence->written = written;
    silence->taken = taken;
    silence->since = now;
    return true;
}

bool rf_silence_too_long(struct rf_silence *silence, const struct rf_node_guest *guest, double seconds, double now)
{
    heard(silence, guest, now);
    return now >= silence->since + seconds || now >= silence->begun + RF_SILENCE_FACTOR * seconds;
}

static void tell(struct rf_step_env *env, const struct rf_node_guest *guest, double seconds)
{
    rf_step_note(
        env,
        "%s has hung in its first boot for %.0f s (no console output, disk writes or guest agent); resetting it once",
        guest->asked->name, seconds);
}

int rf_silence_break(struct rf_silence *silence, struct rf_step_env *env, const struct rf_node_guest *guest, double now,
                     rf_error **err)
{
    if (silence->woken || rf_guest_settled(guest) || rf_guest_fetch_url(guest))
        return 0;
    if (heard(silence, guest, now) || now - silence->since < RF_SILENCE_SECONDS)
        return 0;
    tell(env, guest, now - silence->since);
    silence->woken = true;
    return rf_domain_reset(guest, err) < 0 ? -1 : 1;
}
