/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/disk/division.h"

#include "base/core/memory.h"
#include "raid/disk/conditions.h"
#include "raid/disk/match.h"

#include <string.h>
#include <sys/param.h>

/* The system, or a pool with disks. */
struct claim {
    const struct rf_pool *pool; /* NULL: the system */
    size_t lacks;
};

struct slot {
    const struct rf_disk *disk;
    unsigned suits; /* a bit for each claim; 0 once the disk has an owner */
    const struct rf_pool *pool;
};

struct division {
    struct claim claims[RF_POOLS_MAX + 1];
    size_t claims_count;
    struct slot *slots; /* in the order of identity */
    size_t count;
};

static int slot_order(const void *left, const void *right)
{
    return rf_disk_order(((const struct slot *)left)->disk, ((const struct slot *)right)->disk);
}

static void add_claim(struct division *self, const rf_profile *view, const struct rf_pool *pool,
                      const rf_machine *machine)
{
    const bool tolerant = rf_disks_need_tolerance(view, machine);
    size_t members = 0;
    for (struct slot *slot = self->slots; slot < self->slots + self->count; slot++) {
        rf_autofree char *mismatch = rf_disk_mismatch(view, slot->disk, tolerant);
        members += !mismatch && rf_disk_member(view->node.id, slot->disk);
        slot->suits |= (unsigned)!mismatch << self->claims_count;
    }
    self->claims[self->claims_count++] = (struct claim){pool, MAX(rf_profile_disks(view), members) - members};
}

static void exclude_members(struct division *self, const rf_profile *profile)
{
    for (struct slot *slot = self->slots; slot < self->slots + self->count; slot++) {
        bool member = rf_disk_member(profile->node.id, slot->disk) || rf_disk_pool_name(profile->node.id, slot->disk);
        for (size_t i = 1; i < self->claims_count; i++) {
            rf_autofree char *id = rf_pool_id(profile->node.id, self->claims[i].pool->name);
            member |= rf_disk_member(id, slot->disk) > 0;
        }
        slot->suits = member ? 0 : slot->suits;
    }
}

static size_t candidates(const struct division *self, size_t claim)
{
    size_t count = 0;
    for (size_t i = 0; i < self->count; i++)
        count += self->slots[i].suits >> claim & 1;
    return count;
}

static void give(struct division *self, size_t claim)
{
    for (struct slot *slot = self->slots; slot < self->slots + self->count && self->claims[claim].lacks; slot++) {
        if (!(slot->suits >> claim & 1))
            continue;
        *slot = (struct slot){.disk = slot->disk, .pool = self->claims[claim].pool};
        self->claims[claim].lacks--;
    }
}

static bool give_exact(struct division *self)
{
    for (size_t i = 0; i < self->claims_count; i++)
        if (self->claims[i].lacks && self->claims[i].lacks == candidates(self, i)) {
            give(self, i);
            return true;
        }
    return false;
}

/* Providers mix the makes of one kind of disk, so the model does not count. */
static bool are_equal(const struct rf_disk *one, const struct rf_disk *other)
{
    const uint64_t larger = MAX(one->size, other->size);
    return larger - MIN(one->size, other->size) <= rf_size_tolerance(larger) && one->rotational == other->rotational &&
           strcmp(one->transport ?: "", other->transport ?: "") == 0;
}

static unsigned lacking(const struct division *self)
{
    unsigned claims = 0;
    for (size_t i = 0; i < self->claims_count; i++)
        claims |= (unsigned)(self->claims[i].lacks > 0) << i;
    return claims;
}

/* Whether it cannot matter which of its candidates the claim takes, because its rivals take all the others. */
static bool is_divisible(const struct division *self, size_t claim)
{
    const struct slot *first = NULL;
    for (const struct slot *slot = self->slots; slot < self->slots + self->count; slot++) {
        if (!(slot->suits >> claim & 1))
            continue;
        first = first ?: slot;
        if (!are_equal(first->disk, slot->disk) || (first->suits ^ slot->suits) & lacking(self))
            return false;
    }
    size_t demand = 0, supply = 0;
    for (size_t i = 0; first && i < self->claims_count; i++)
        demand += first->suits >> i & 1 ? self->claims[i].lacks : 0;
    for (size_t i = 0; first && i < self->count; i++)
        supply += (self->slots[i].suits & first->suits & lacking(self)) != 0;
    return first && supply == demand && candidates(self, claim) > self->claims[claim].lacks;
}

static bool give_equal(struct division *self)
{
    for (size_t i = 0; i < self->claims_count; i++)
        if (self->claims[i].lacks && is_divisible(self, i)) {
            give(self, i);
            return true;
        }
    return false;
}

const struct rf_pool **rf_disks_divide(const rf_profile *profile, const rf_machine *machine)
{
    const struct rf_pool **pools = rf_alloc((machine->disks_count + 1) * sizeof(*pools));
    if (!profile->storage.pools_count)
        return pools;
    rf_autofree struct slot *slots = rf_alloc((machine->disks_count + 1) * sizeof(*slots));
    struct division self = {.slots = slots, .count = machine->disks_count};
    for (size_t i = 0; i < self.count; i++)
        slots[i].disk = &machine->disks[i];
    qsort(slots, self.count, sizeof(*slots), slot_order);
    add_claim(&self, profile, NULL, machine);
    for (size_t i = 0; i < profile->storage.pools_count; i++) {
        const struct rf_pool *pool = &profile->storage.pools[i];
        rf_autofree char *id = rf_pool_id(profile->node.id, pool->name);
        const rf_profile view = rf_pool_view(profile, pool, id);
        if (rf_pool_has_disks(pool))
            add_claim(&self, &view, pool, machine);
    }
    exclude_members(&self, profile);
    while (give_exact(&self) || give_equal(&self))
        continue;
    for (size_t i = 0; i < self.count; i++)
        pools[slots[i].disk - machine->disks] = slots[i].pool;
    return pools;
}

char *rf_division_advice(const rf_profile *profile)
{
    unsigned total = rf_profile_disks(profile);
    char *text = rf_format("the system takes %u", total);
    for (const struct rf_pool *pool = profile->storage.pools;
         pool < profile->storage.pools + profile->storage.pools_count; pool++) {
        if (!rf_pool_has_disks(pool))
            continue;
        rf_append(&text, ", pool %s %u", pool->name, pool->count + pool->spares);
        total += pool->count + pool->spares;
    }
    rf_append(&text,
              "; they share equal disks only if exactly %u are present; look for a missing disk, set `count`, or list "
              "each one's disks in `match.serial`",
              total);
    return text;
}
