/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/deploy/restore_guests.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/system/identity.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/records.h"
#include "postinstall/backup/restic.h"

#include <string.h>

#define GUESTS "guests" /* in the identity: name → address, of those to restore */

static bool is_restored(const rf_profile *profile, const struct rf_guest *guest)
{
    return guest->backup && (!profile->cluster.id || strcmp(rf_profile_home(profile, guest), profile->node.id) == 0);
}

static int find_guests(struct rf_step_env *env, const rf_profile *profile, const json_t *snapshots, json_t *guests,
                       rf_error **err)
{
    for (size_t i = 0; i < profile->guests_count; i++) {
        const struct rf_guest *guest = &profile->guests[i];
        if (!is_restored(profile, guest))
            continue;
        const json_t *snapshot = rf_restic_choose(snapshots, "guest", guest->name, NULL, NULL);
        if (!snapshot)
            return rf_fail(err, RF_BAD_PROFILE,
                           "the repository has no backup of %s; remove that guest from the profile, or set `backup: "
                           "false` for now to create it empty",
                           guest->name);
        rf_autofree char *date = rf_date_text(rf_json_integer(snapshot, "time", 0));
        rf_step_note(env, "%s will be restored from its backup of %s", guest->name, date);
        json_object_set_new(guests, guest->name, json_pack("s?", rf_json_string(snapshot, "address")));
    }
    return 0;
}

/* The exported file may predate VPN peers. Its repository keys stay, because they have just worked. */
static void refresh(struct rf_step_env *env, const rf_deploy *deploy, const rf_restic *restic, const json_t *snapshots)
{
    const char *node = deploy->profile->node.id, *name;
    const char *snapshot = rf_json_string(rf_restic_choose(snapshots, "node", node, NULL, NULL), "id");
    rf_autosecret char *text = NULL;
    rf_autojson json_t *newest = NULL;
    rf_autoerror rf_error *why = NULL;
    if (!snapshot)
        return;
    if (rf_restic_run(restic, RF_ARGV("dump", "--no-lock", snapshot, "/identity.json"), &text, &why) < 0 ||
        rf_identity_parse(text, node, &newest, &why) < 0) {
        rf_autofree char *reason = rf_error_text(why);
        rf_step_note(env, "using the exported identity, because its newest backup cannot be read: %s", reason);
        return;
    }
    json_t *content;
    json_object_foreach(json_object_get(*deploy->identity, "files"), name, content)
    {
        if (strncmp(name, RF_BACKUP_KEYS_NAME "/", strlen(RF_BACKUP_KEYS_NAME "/")) == 0)
            json_object_set(json_object_get(newest, "files"), name, content);
    }
    json_object_update(*deploy->identity, newest);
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
    if (!snapshots || find_guests(env, deploy->profile, snapshots, guests, err) < 0)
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
    for (size_t i = 0; i < deploy->profile->guests_count; i++) {
        const struct rf_guest *guest = &deploy->profile->guests[i];
        const json_t *address = json_object_get(json_object_get(*deploy->identity, GUESTS), guest->name);
        if (address && rf_restore_mark(state, guest, json_string_value(address), err) < 0)
            return -1;
    }
    return 0;
}
