/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/deploy/restore_guests.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/deploy/recover_cluster.h"
#include "installer/system/identity.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/records.h"
#include "postinstall/backup/restic.h"
#include "postinstall/backup/series.h"
#include "profiles/schema/delivery.h"

#include <string.h>

#define GUESTS "guests" /* in the identity: name → snapshot, of those to restore */
#define VPN_KEY "vpn/node.key"

static const json_t *choose(const rf_profile *profile, const json_t *snapshots, const char *key, const char *name)
{
    const struct rf_series series = {.profile = profile, .key = key, .name = name};
    const char *before = profile->node.restore.before;
    return rf_series_newest(&series, snapshots, before ? rf_cutoff_time(before) - 1 : 0);
}

/* What the node is to restore. If the choice needs an administrator, the node's own restore refuses and asks for it. */
static char *choice_of(struct rf_step_env *env, const rf_profile *profile, const json_t *snapshots,
                       const json_t *snapshot)
{
    const struct rf_series series = {.profile = profile, .key = "guest", .name = rf_json_string(snapshot, "guest")};
    const char *before = profile->node.restore.before;
    rf_autofree char *cutoff = rf_series_cutoff_text(before ? rf_cutoff_time(before) : 0);
    rf_autoerror rf_error *doubt = NULL;
    if (rf_series_refuse_older(&series, snapshots, cutoff, snapshot, &doubt) == 0)
        return rf_strdup(rf_json_string(snapshot, "id"));
    rf_autofree char *why = rf_error_text(doubt);
    rf_step_note(env, "%s will stay off: %s", series.name, why);
    return RF_STEAL(cutoff);
}

/* NULL and *err if it cannot be read; NULL alone if there is none. */
static json_t *read_identity(const rf_restic *restic, const json_t *snapshot, rf_error **err)
{
    rf_autosecret char *text = NULL;
    json_t *identity = NULL;
    if (snapshot &&
        rf_restic_run(restic, RF_ARGV("dump", "--no-lock", rf_json_string(snapshot, "id"), "/identity.json"), &text,
                      err) == 0)
        rf_identity_parse(text, rf_json_string(snapshot, "node"), &identity, err);
    return identity;
}

struct placement {
    json_t *guests; /* name → {"node", "address"} */
    json_int_t time;
};

static void placement_clear(struct placement *placement)
{
    json_decref(placement->guests);
}

/* The newest that any member has backed up, or else the export's. Richtfest 0.1 recorded none. */
static struct placement last_placement(const rf_deploy *deploy, const rf_restic *restic, const json_t *snapshots)
{
    const rf_profile *profile = deploy->profile;
    struct placement last = {json_incref(json_object_get(json_object_get(*deploy->identity, "cluster"), "guests")), 0};
    for (size_t i = 0; i < profile->cluster.nodes_count; i++) {
        const json_t *snapshot = choose(profile, snapshots, "node", profile->cluster.nodes[i].id);
        const json_int_t when = rf_json_integer(snapshot, "time", 0);
        rf_autojson json_t *identity = when > last.time ? read_identity(restic, snapshot, NULL) : NULL;
        json_t *guests = json_object_get(json_object_get(identity, "cluster"), "guests");
        if (!guests)
            continue;
        placement_clear(&last);
        last = (struct placement){json_incref(guests), when};
    }
    return last;
}

static const char *last_host(const rf_profile *profile, const struct rf_guest *guest, const json_t *snapshot,
                             const struct placement *placement)
{
    const char *writer = rf_json_string(snapshot, "by");
    const char *recorded = rf_json_string(json_object_get(placement->guests, guest->name), "node");
    const char *const hosts[] = {rf_json_integer(snapshot, "time", 0) > placement->time ? writer : NULL, recorded,
                                 writer, rf_profile_home(profile, guest)};
    for (size_t i = 0; i < RF_COUNT(hosts); i++)
        if (hosts[i] && rf_profile_cluster_node(profile, hosts[i]))
            return hosts[i];
    return profile->node.id;
}

static int require_backup(struct rf_step_env *env, const rf_profile *profile, const char *name, const json_t *snapshot,
                          rf_error **err)
{
    rf_autofree char *today = rf_date_text(time(NULL)), *date = rf_date_text(rf_json_integer(snapshot, "time", 0));
    if (!snapshot)
        return rf_fail(err, RF_BAD_PROFILE,
                       "the repository has no backup of %s from before %s; remove that guest from the profile, or "
                       "set `backup: false` for now to create it empty",
                       name, profile->node.restore.before ? profile->node.restore.before : today);
    rf_step_note(env, "%s will be restored from its backup of %s", name, date);
    return 0;
}

/* Another member may have a repository of its own, so it chooses the backup itself. */
static int place_guest(struct rf_step_env *env, const rf_deploy *deploy, const struct rf_guest *guest,
                       const json_t *snapshot, const struct placement *placement, rf_error **err)
{
    const rf_profile *profile = deploy->profile;
    const char *host = last_host(profile, guest, snapshot, placement), *before = profile->node.restore.before;
    const char *address =
        rf_json_string(snapshot ? snapshot : json_object_get(placement->guests, guest->name), "address");
    const bool here = strcmp(host, profile->node.id) == 0;
    if (guest->backup && (here || snapshot) && require_backup(env, profile, guest->name, snapshot, err) < 0)
        return -1;
    if (guest->backup && !snapshot)
        rf_step_note(env, "this repository has no backup of %s, which stays off unless %s has one", guest->name, host);
    rf_step_note(env, "%s will run on %s", guest->name, host);
    json_t *restore = NULL;
    if (guest->backup && here)
        restore = json_pack("{s:s}", "snapshot", rf_json_string(snapshot, "choice"));
    else if (guest->backup)
        restore = json_pack("{s:I}", "before", (json_int_t)(before ? rf_cutoff_time(before) : 0));
    rf_recover_place(profile, *deploy->identity, guest->name, host, address, restore);
    return 0;
}

static int find_guests(struct rf_step_env *env, const rf_deploy *deploy, const rf_restic *restic,
                       const json_t *snapshots, json_t *guests, rf_error **err)
{
    const rf_profile *profile = deploy->profile;
    RF_CLEANUP(placement_clear) struct placement placement = last_placement(deploy, restic, snapshots);
    rf_autofree char *today = rf_date_text(time(NULL));
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        if (rf_snapshot_future(json_array_get(snapshots, i)))
            rf_step_note(env, "skipping backup %.8s, which is dated in the future; this machine's clock shows %s",
                         rf_json_string(json_array_get(snapshots, i), "id"), today);
    for (size_t i = 0; i < profile->guests_count; i++) {
        const struct rf_guest *guest = &profile->guests[i];
        rf_autojson json_t *snapshot =
            guest->backup ? json_deep_copy(choose(profile, snapshots, "guest", guest->name)) : NULL;
        rf_autofree char *choice = snapshot ? choice_of(env, profile, snapshots, snapshot) : NULL;
        json_object_set_new(snapshot, "choice", json_string(choice));
        if (profile->cluster.id) {
            if (place_guest(env, deploy, guest, snapshot, &placement, err) < 0)
                return -1;
        } else if (guest->backup) {
            if (require_backup(env, profile, guest->name, snapshot, err) < 0)
                return -1;
            json_object_set(guests, guest->name, snapshot);
        }
    }
    return 0;
}

/* A peer's configuration names the node's VPN key, so it is of no use with another one. */
static void add_peers(struct rf_step_env *env, json_t *pinned, json_t *newest)
{
    const bool same_vpn = json_equal(json_object_get(pinned, VPN_KEY), json_object_get(newest, VPN_KEY));
    const char *name;
    json_t *content;
    json_object_foreach(newest, name, content)
    {
        const json_t *known = json_object_get(pinned, name);
        if (!known && same_vpn && rf_starts_with(name, "vpn/")) {
            json_object_set(pinned, name, content);
            rf_step_note(env, "%s is newer than the export and comes from the repository", name);
        } else if (!json_equal(known, content)) {
            rf_step_note(env, "ignoring %s in the repository, which differs from the export", name);
        }
    }
}

/* Whoever controlled the old node could write the repository, so the export's checksum decides about all keys. */
static void refresh(struct rf_step_env *env, const rf_deploy *deploy, const rf_restic *restic, const json_t *snapshots)
{
    const json_t *snapshot = choose(deploy->profile, snapshots, "node", deploy->profile->node.id);
    rf_autoerror rf_error *why = NULL;
    rf_autojson json_t *newest = read_identity(restic, snapshot, &why);
    if (why) {
        rf_autofree char *reason = rf_error_text(why);
        rf_step_note(env, "using only the exported VPN peers, because the identity's backup cannot be read: %s",
                     reason);
        return;
    }
    add_peers(env, json_object_get(*deploy->identity, "files"), json_object_get(newest, "files"));
}

static int verify(struct rf_step_env *env, const rf_deploy *deploy, const char *state, rf_error **err)
{
    rf_autofree char *keys = rf_format("%s/" RF_BACKUP_KEYS_NAME, state);
    if (!rf_json_string(json_object_get(*deploy->identity, "files"), RF_BACKUP_KEYS_NAME "/password"))
        return rf_fail(err, RF_BAD_PROFILE,
                       "the identity backup has no password for backup.repository; use a later export, or remove "
                       "`backup` from the profile to install without restoring guests");
    if (rf_identity_write(*deploy->identity, state, err) < 0)
        return -1;
    rf_autorestic rf_restic *restic = rf_restic_new(deploy->profile, keys, NULL, err);
    rf_autojson json_t *snapshots = restic ? rf_restic_snapshots(restic, false, err) : NULL, *guests = json_object();
    if (!snapshots || find_guests(env, deploy, restic, snapshots, guests, err) < 0)
        return -1;
    refresh(env, deploy, restic, snapshots);
    return json_object_set(*deploy->identity, GUESTS, guests);
}

int rf_restore_guests_verify(struct rf_step_env *env, const rf_deploy *deploy, rf_error **err)
{
    if (!deploy->profile->backup.repository)
        return 0;
    rf_autofree char *state = rf_format("%s.identity", deploy->target); /* in memory */
    const int verified = verify(env, deploy, state, err);
    rf_remove_tree(state, NULL);
    if (verified < 0)
        json_decref(RF_STEAL(*deploy->identity)); /* the step is not done */
    return verified;
}

int rf_restore_guests_mark(const rf_deploy *deploy, const char *state, rf_error **err)
{
    const char *password = rf_json_string(json_object_get(*deploy->identity, "files"), RF_BACKUP_KEYS_NAME "/password");
    for (size_t i = 0; i < deploy->profile->guests_count; i++) {
        const struct rf_guest *guest = &deploy->profile->guests[i];
        const json_t *snapshot = json_object_get(json_object_get(*deploy->identity, GUESTS), guest->name);
        if (snapshot && rf_restore_mark(state, guest, rf_json_string(snapshot, "address"),
                                        rf_json_string(snapshot, "choice"), err) < 0)
            return -1;
    }
    if (rf_recover_write(*deploy->identity, state, err) < 0)
        return -1;
    return password ? rf_backup_key_mark_imported(state, password, err) : 0;
}
