/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/move/job.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "postinstall/cluster/update.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/record.h"

#include <string.h>

static const char *const sides[] = {[RF_MOVE_SOURCE] = "out", [RF_MOVE_TARGET] = "in"};
static const char *const intent_keys[] = {"id", "from", "to", "kind"};

static const struct rf_move_ops *const variants[] = {
    [RF_MOVE_LIVE] = &rf_move_live,
    [RF_MOVE_OFFLINE] = &rf_move_offline,
    [RF_MOVE_REPLICATED] = &rf_move_replicated,
    [RF_MOVE_REPLICATED_OFFLINE] = &rf_move_replicated_offline,
    [RF_MOVE_INCREMENT] = &rf_move_increment,
    [RF_MOVE_POOLED] = &rf_move_pooled,
    [RF_MOVE_POOLED_OFFLINE] = &rf_move_pooled_offline,
    [RF_MOVE_POOLED_HA] = &rf_move_pooled_ha,
    [RF_MOVE_POOLED_HA_OFFLINE] = &rf_move_pooled_ha_offline,
};

const struct rf_move_ops *rf_move_variant(enum rf_move_kind kind)
{
    return variants[kind];
}

int rf_move_identify(struct rf_move *move, const json_t *record, rf_error **err)
{
    const char *kind = rf_json_string(record, "kind");
    for (size_t i = 0; kind && i < RF_COUNT(variants); i++)
        if (strcmp(variants[i]->kind, kind) == 0) {
            move->ops = variants[i];
            return 0;
        }
    return rf_fail(err, RF_FAILED, "Richtfest " RF_VERSION " does not know this kind of move; upgrade the node");
}

static struct rf_record journal_of(const struct rf_move *move, enum rf_move_side side)
{
    return (struct rf_record){move->model->root, RF_REC_MOVE, move->name, .part = sides[side]};
}

static int take_lock(struct rf_move *move, bool wait, rf_error **err)
{
    const struct rf_record lock = rf_record(move->model->root, RF_LOCK_MOVE_JOURNAL, move->name);
    if (wait)
        return rf_record_lock(lock, "richtfest cluster", &move->lock, err) < 0 ? -1 : 1;
    return rf_record_try_lock(lock, "richtfest cluster", &move->lock, err);
}

int rf_move_open(struct rf_move *move, bool wait, rf_error **err)
{
    if (!move->name || !*move->name || strpbrk(move->name, "./"))
        return rf_fail(err, RF_BAD_MACHINE, "'%s' is not a guest name", move->name ? move->name : "");
    const int taken = take_lock(move, wait, err);
    if (taken <= 0)
        return taken;
    if (rf_record_read(journal_of(move, move->side), &move->journal, err) < 0)
        return -1;
    if (move->journal && rf_move_identify(move, move->journal, err) < 0)
        return -1;
    return rf_move_reload(move, err) < 0 ? -1 : 1;
}

void rf_move_close(struct rf_move *move)
{
    rf_image_unlock_all(&move->images);
    rf_libvirt_free(RF_STEAL(move->peer));
    rf_cluster_free(RF_STEAL(move->cluster));
    json_decref(RF_STEAL(move->journal));
    rf_lock_release(&move->lock);
}

int rf_move_reload(struct rf_move *move, rf_error **err)
{
    rf_cluster *fresh = rf_cluster_load(move->model->root, err);
    if (!fresh)
        return -1;
    rf_cluster_free(move->cluster);
    move->cluster = fresh;
    return 0;
}

const char *rf_move_text(const struct rf_move *move, const char *key)
{
    const char *text = rf_json_string(move->journal, key);
    return text ? text : "";
}

bool rf_move_flag(const struct rf_move *move, const char *key)
{
    return rf_json_true(move->journal, key);
}

int rf_move_note(struct rf_move *move, const char *key, json_t *value, rf_error **err)
{
    rf_autojson json_t *next = json_copy(move->journal);
    json_object_set_new(next, key, value);
    if (rf_record_save(journal_of(move, move->side), next, err) < 0)
        return -1;
    json_object_update(move->journal, next); /* only now: nothing may act on what a crash would forget */
    return 0;
}

int rf_move_forget(const struct rf_move *move, rf_error **err)
{
    return rf_record_remove(journal_of(move, move->side), err);
}

bool rf_move_has_journal(const struct rf_move *move, enum rf_move_side side)
{
    return rf_record_exists(journal_of(move, side));
}

json_t *rf_move_journals(const char *root, enum rf_move_side side)
{
    json_t *names = json_object();
    rf_autofree char *pattern = rf_record_path((struct rf_record){root, RF_REC_MOVE, .part = sides[side]});
    for (rf_autolisting found = rf_list_matches(pattern); rf_listing_next(&found);) {
        const char *file = found.name;
        json_object_setn_new(names, file, strcspn(file, "."), json_true());
    }
    return names;
}

bool rf_move_intended(const struct rf_move *move)
{
    const char *id = rf_json_string(rf_cluster_entry(move->cluster, move->name).move, "id");
    return id && strcmp(id, rf_move_text(move, "id")) == 0;
}

bool rf_move_placed(const struct rf_move *move, const char *node)
{
    const char *placement = rf_cluster_placement(move->cluster, move->name);
    return placement && strcmp(placement, node) == 0;
}

static json_t *intent(const struct rf_move *move)
{
    json_t *object = json_object();
    for (size_t i = 0; i < RF_COUNT(intent_keys); i++)
        json_object_set_new(object, intent_keys[i], json_string(rf_move_text(move, intent_keys[i])));
    return object;
}

/* Changes the guest's entry; takes both objects over. The view is current afterwards, also after a failure. */
static int change_entry(struct rf_move *move, json_t *entry, json_t *expected, bool minority, rf_error **err)
{
    rf_autojson json_t *patch = json_pack("{s:{s:o}}", "guests", move->name, entry);
    rf_autojson json_t *expect = json_pack("{s:{s:o}}", "guests", move->name, expected);
    const struct rf_cluster_update update = {.patch = patch, .expect = expect, .minority = minority};
    if (rf_cluster_update(move->cluster, move->env->runner, &update, err) == 0)
        return rf_move_reload(move, err);
    rf_cluster_sync(move->cluster, move->env->runner, NULL, NULL);
    rf_move_reload(move, NULL);
    return -1;
}

int rf_move_announce(struct rf_move *move, rf_error **err)
{
    return change_entry(move, json_pack("{s:o}", "move", intent(move)),
                        json_pack("{s:s,s:n}", "node", rf_move_text(move, "from"), "move"), false, err);
}

/* Both nodes may commit, so losing that race is a success. */
int rf_move_commit(struct rf_move *move, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    if (change_entry(move, json_pack("{s:s,s:n,s:n}", "node", rf_move_text(move, "to"), "move", "lost"),
                     json_pack("{s:s}", "node", rf_move_text(move, "from")), false, &error) == 0 ||
        (!rf_move_placed(move, rf_move_text(move, "from")) && !rf_move_intended(move)))
        return 0;
    if (err)
        *err = RF_STEAL(error);
    return -1;
}

/* The source alone decides to keep a guest, so this needs no majority. */
int rf_move_withdraw(struct rf_move *move, rf_error **err)
{
    if (!rf_move_intended(move))
        return 0;
    return change_entry(move, json_pack("{s:n}", "move"),
                        json_pack("{s:{s:s}}", "move", "id", rf_move_text(move, "id")), true, err);
}

int rf_move_call(const struct rf_move *move, const char *verb, json_t *args, unsigned seconds, json_t **ret_result,
                 rf_error **err)
{
    const struct rf_cluster_member *target = rf_cluster_member(move->cluster, rf_move_text(move, "to"));
    rf_autojson json_t *all = args ? args : json_object();
    if (!target)
        return rf_fail(err, RF_FAILED, "%s is no longer a member of the cluster", rf_move_text(move, "to"));
    json_object_update_new(all, intent(move));
    json_object_set_new(all, "guest", json_string(move->name));
    json_object_set_new(all, "version", rf_bundle_version(move->cluster->shared));
    const struct rf_rpc_call call = {.verb = verb, .args = all, .seconds = seconds};
    return rf_rpc(move->cluster, move->env->runner, target, &call, ret_result, err);
}

size_t rf_move_disk_count(const json_t *record)
{
    const json_int_t count = rf_json_integer(record, "disks", 1);
    return count < 1 ? 1 : count > RF_GUEST_DISKS_MAX ? RF_GUEST_DISKS_MAX : (size_t)count;
}

char *rf_move_disk(const struct rf_move *move, size_t index)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(move->model, move->name);
    return rf_strdup(disks.items[index].image);
}

char *rf_move_released_disk(const struct rf_move *move, size_t index)
{
    return rf_image_hidden_path(move->model->root, move->name, index, ".qcow2.moved");
}

struct rf_firmware rf_move_firmware(const struct rf_move *move)
{
    return rf_definition_firmware(move->model->root, json_object_get(move->journal, "definition"));
}

bool rf_move_copies(const struct rf_move *move)
{
    return !move->ops->shared && !move->ops->pooled;
}

bool rf_move_keeps_snapshots(const struct rf_move *move)
{
    return !rf_move_copies(move) || !(move->ops->live || move->ops->seeded);
}

int rf_move_proceed(const struct rf_move *move, rf_error **err)
{
    return move->cancelled && move->cancelled() ? rf_fail(err, RF_FAILED, "cancelled") : 0;
}
