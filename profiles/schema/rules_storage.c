/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Rules about storage: what a level takes. */
#include "profiles/schema/level.h"
#include "profiles/schema/rule.h"

static bool level_is_known(const struct rf_rule_run *run)
{
    return !rf_rule_broken(run, "storage.level") && !rf_rule_broken(run, "storage.disks.count");
}

/* What to write instead: another level where one fits the count, else the least that this one takes. */
static void report_count(const struct rf_rule_run *run, const struct rf_level_limits *limits, unsigned count)
{
    const char *other = count == 1 ? "single" : count == 2 ? "raid1" : count == 3 ? "raid5" : NULL;
    if (other)
        rf_rule_report(run, "storage.disks.count", "`%s` needs %u to %u disks, not %u; write %u, or `level: %s`",
                       limits->name, limits->disks_min, limits->disks_max, count, limits->disks_min, other);
    else
        rf_rule_report(run, "storage.disks.count", "`%s` needs %u to %u disks, not %u; write %u", limits->name,
                       limits->disks_min, limits->disks_max, count, limits->disks_min);
}

void rf_rule_level(const struct rf_rule_run *run)
{
    unsigned count = run->profile->storage.count;
    const struct rf_level_limits *limits = rf_level_limits(run->profile->storage.level);
    if (!level_is_known(run) || (count >= limits->disks_min && count <= limits->disks_max))
        return;
    if (run->profile->storage.level == RF_LEVEL_SINGLE)
        rf_rule_report(run, "storage.disks.count", "`single` is one disk, not %u; write 1, or `level: raid1`", count);
    else
        report_count(run, limits, count);
}

void rf_rule_spares(const struct rf_rule_run *run)
{
    static const char key[] = "storage.disks.spares";
    if (!run->profile->storage.spares || !level_is_known(run))
        return;
    if (run->profile->storage.level == RF_LEVEL_SINGLE)
        rf_rule_report(run, key,
                       "`single` has no redundancy to rebuild a spare from; remove this key, or write `level: raid1`");
    else if (run->profile->storage.missing)
        rf_rule_report(run, key, "a spare would immediately replace the missing member; write 0");
}

void rf_rule_missing(const struct rf_rule_run *run)
{
    static const char key[] = "storage.missing";
    enum rf_level level = run->profile->storage.level;
    unsigned missing = run->profile->storage.missing, count = run->profile->storage.count;
    if (!missing || !level_is_known(run))
        return;
    unsigned copes = rf_level_copes(level, count);
    if (level == RF_LEVEL_SINGLE)
        rf_rule_report(run, key, "`single` cannot run with a missing member; remove this key");
    else if (missing > copes)
        rf_rule_report(run, key, "`%s` with %u disks tolerates %u missing, not %u; write at most %u",
                       rf_level_name(level), count, copes, missing, copes);
}

void rf_rule_layout(const struct rf_rule_run *run)
{
    const rf_node *storage = rf_node_child(run->root, "storage");
    bool written = storage && rf_node_child(storage, "layout");
    if (written && level_is_known(run) && run->profile->storage.level != RF_LEVEL_RAID10)
        rf_rule_report(run, "storage.layout", "only `raid10` has a layout; remove this key, or write `level: raid10`");
}

/* A group that is written without its one word would silently leave the data as it is. */
void rf_rule_encryption(const struct rf_rule_run *run)
{
    static const char unlock[] = "storage.encryption.unlock", tang[] = "storage.encryption.tang";
    const rf_node *storage = rf_node_child(run->root, "storage");
    const rf_node *written = storage ? rf_node_child(storage, "encryption") : NULL;
    const rf_node *server = written ? rf_node_child(written, "tang") : NULL;
    if (!written || rf_rule_broken(run, "storage.encryption") || rf_rule_broken(run, unlock))
        return;
    if (run->profile->storage.encryption.unlock == RF_UNLOCK_NONE)
        rf_rule_report(run, unlock, "is missing; write `tpm2`, `tang` or `passphrase`, or remove `encryption`");
    else if (run->profile->storage.encryption.unlock != RF_UNLOCK_TANG && server)
        rf_rule_report(run, tang, "requires `unlock: tang`; set that, or remove this key");
    else if (run->profile->storage.encryption.unlock == RF_UNLOCK_TANG &&
             (!server || !rf_node_child(server, "url") || !rf_node_child(server, "thumbprint")))
        rf_rule_report(run, tang,
                       "needs the server's `url` and its key's `thumbprint` (run `tang-show-keys` on the server)");
}
