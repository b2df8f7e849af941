/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Snapshots by libvirt's API. */
#include "postinstall/libvirt/snapshot.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/libvirt/backup_job.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/permit.h"
#include "postinstall/libvirt/snapshot_disks.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/record.h"
#include "postinstall/model/replica.h"
#include "postinstall/model/restoring.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <libvirt/virterror.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { UNDO_MEBIBYTES = 16, NAME_POLL_MICROSECONDS = 100000 };

static void free_snapshot(virDomainSnapshotPtr *snapshot)
{
    if (*snapshot)
        virDomainSnapshotFree(*snapshot);
}

#define autosnapshot RF_CLEANUP(free_snapshot)

static char *now_text(void)
{
    return rf_time_in_name(time(NULL));
}

int rf_snapshot_take(virDomainPtr domain, const char *name, const char *description, char **ret_name, rf_error **err)
{
    rf_autofree char *made = name ? rf_strdup(name) : now_text();
    rf_autoxml xmlDoc *document = rf_xml_new("domainsnapshot");
    rf_xml_add_text(rf_xml_root(document), "name", made);
    if (description)
        rf_xml_add_text(rf_xml_root(document), "description", description);
    rf_autofree char *xml = rf_xml_text(document);
    rf_backup_job_end_orphan(domain);
    autosnapshot virDomainSnapshotPtr snapshot =
        virDomainSnapshotCreateXML(domain, xml, VIR_DOMAIN_SNAPSHOT_CREATE_ATOMIC);
    if (!snapshot)
        return rf_libvirt_fail(err, "cannot take a snapshot of %s", virDomainGetName(domain));
    if (ret_name)
        *ret_name = RF_STEAL(made);
    return 0;
}

int rf_snapshot_room(struct rf_step_env *env, const rf_node_model *model, virDomainPtr domain,
                     struct rf_pool_share *ret_share, rf_error **err)
{
    const char *name = virDomainGetName(domain);
    virDomainInfo info = {0};
    struct rf_replica replica;

    if (rf_replica_on_drbd(model->cluster, name, &replica)) /* its volume has a reserve for this */
        return 0;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    for (size_t i = 0; i < disks.count; i++)
        if (rf_pool_refuse_full(model, disks.items[i].image, err) < 0 ||
            rf_image_prepare_snapshot(disks.items[i].image, 0, err) < 0)
            return rf_wrap(err, "cannot take a snapshot of %s", name);
    const int active = rf_domain_active(domain, err);
    if (active <= 0)
        return active;
    if (virDomainGetInfo(domain, &info) < 0)
        return rf_libvirt_fail(err, "cannot query the memory size of %s", name);
    if (rf_pool_need(env, model, disks.items[0].image, info.memory * RF_KIB, ret_share, err) < 0 ||
        rf_image_prepare_snapshot(disks.items[0].image, info.memory * RF_KIB, err) < 0)
        return rf_wrap(err, "cannot take a snapshot of %s with its memory", name);
    return 0;
}

static json_t *describe(virDomainSnapshotPtr snapshot)
{
    rf_autofree char *xml = virDomainSnapshotGetXMLDesc(snapshot, 0);
    rf_autoxml xmlDoc *document = xml ? rf_xml_parse("snapshot", xml, NULL) : NULL;
    const xmlNode *root = document ? rf_xml_root(document) : NULL;
    const xmlNode *taken = rf_xml_child(root, "creationTime"), *words = rf_xml_child(root, "description");
    rf_autofree char *seconds = taken ? (char *)xmlNodeGetContent(taken) : NULL;
    rf_autofree char *description = words ? (char *)xmlNodeGetContent(words) : NULL;
    return json_pack("{s:s,s:s*,s:I,s:b}", "name", virDomainSnapshotGetName(snapshot), "description", description,
                     "taken", (json_int_t)(seconds ? strtoll(seconds, NULL, 10) : 0), "current",
                     virDomainSnapshotIsCurrent(snapshot, 0) == 1);
}

struct listed {
    json_t *described;
    size_t ancestors;
};

static size_t count_ancestors(virDomainSnapshotPtr snapshot)
{
    autosnapshot virDomainSnapshotPtr parent = virDomainSnapshotGetParent(snapshot, 0);
    return parent ? 1 + count_ancestors(parent) : 0;
}

/* libvirt records whole seconds. Within one, a snapshot follows its parent. */
static int by_time(const void *left, const void *right)
{
    const struct listed *a = left, *b = right;
    const json_int_t first = rf_json_integer(a->described, "taken", 0),
                     second = rf_json_integer(b->described, "taken", 0);
    if (first != second)
        return first < second ? -1 : 1;
    if (a->ancestors != b->ancestors)
        return a->ancestors < b->ancestors ? -1 : 1;
    return strcmp(rf_json_string(a->described, "name"), rf_json_string(b->described, "name"));
}

/* Counting takes a call for each ancestor, so it is done only where it decides the order. */
static void break_ties(struct listed *listed, virDomainSnapshotPtr *snapshots, size_t count)
{
    for (size_t i = 0; i < count; i++)
        for (size_t other = 0; other < count; other++)
            if (other != i && json_equal(json_object_get(listed[i].described, "taken"),
                                         json_object_get(listed[other].described, "taken"))) {
                listed[i].ancestors = count_ancestors(snapshots[i]);
                break;
            }
}

json_t *rf_snapshot_list(virDomainPtr domain, rf_error **err)
{
    virDomainSnapshotPtr *found = NULL;
    int count = virDomainListAllSnapshots(domain, &found, 0);
    if (count < 0) {
        rf_libvirt_fail(err, "cannot list the snapshots of %s", virDomainGetName(domain));
        return NULL;
    }
    rf_autofree struct listed *sorted = rf_alloc(((size_t)count + 1) * sizeof(*sorted));
    for (int i = 0; i < count; i++)
        sorted[i] = (struct listed){.described = describe(found[i])};
    break_ties(sorted, found, (size_t)count);
    for (int i = 0; i < count; i++)
        virDomainSnapshotFree(found[i]);
    free(found);
    qsort(sorted, (size_t)count, sizeof(*sorted), by_time);
    json_t *list = json_array();
    for (int i = 0; i < count; i++)
        json_array_append_new(list, sorted[i].described);
    return list;
}

static bool is_automatic(const char *name)
{
    return rf_starts_with(name, RF_SNAPSHOT_PREFIX);
}

/* Repeating a rollback must return to the same snapshot, not undo the first. */
static const char *default_of(const json_t *list)
{
    for (size_t i = json_array_size(list); i-- > 0;) {
        const char *name = rf_json_string(json_array_get(list, i), "name");
        if (!rf_snapshot_is_before(name, RF_SNAPSHOT_UNDO))
            return name;
    }
    return NULL;
}

static int find(virDomainPtr domain, const char *name, virDomainSnapshotPtr *ret_snapshot, rf_error **err)
{
    rf_autojson json_t *list = rf_snapshot_list(domain, err);
    size_t count = json_array_size(list);
    const char *newest = default_of(list);
    if (!list)
        return -1;
    if (!count || (!name && !newest))
        return rf_fail(err, RF_FAILED, "%s has no snapshot", virDomainGetName(domain));
    *ret_snapshot = virDomainSnapshotLookupByName(domain, name ? name : newest, 0);
    if (*ret_snapshot)
        return 0;
    if (virGetLastErrorCode() != VIR_ERR_NO_DOMAIN_SNAPSHOT)
        return rf_libvirt_fail(err, "cannot look up snapshot %s of %s", name ? name : newest, virDomainGetName(domain));
    rf_autofree char *all = NULL;
    for (size_t i = 0; i < count; i++)
        rf_append(&all, "%s%s", all ? ", " : "", rf_json_string(json_array_get(list, i), "name"));
    return rf_fail(err, RF_FAILED, "%s has no snapshot '%s'; available snapshots: %s", virDomainGetName(domain),
                   name ? name : newest, all);
}

int rf_snapshot_choose(virDomainPtr domain, const char *name, char **ret_name, int64_t *ret_taken, rf_error **err)
{
    autosnapshot virDomainSnapshotPtr snapshot = NULL;
    if (find(domain, name, &snapshot, err) < 0)
        return -1;
    rf_autofree char *lacking = rf_snapshot_lacking_disk(snapshot);
    if (lacking)
        return rf_fail(err, RF_FAILED,
                       "cannot roll %s back to %s, because its disk %s was removed or replaced since; choose another "
                       "snapshot, or restore a backup",
                       virDomainGetName(domain), virDomainSnapshotGetName(snapshot), lacking);
    if (rf_snapshot_check_unambiguous(snapshot, err) < 0)
        return rf_wrap(err, "cannot roll %s back", virDomainGetName(domain));
    rf_autojson json_t *one = describe(snapshot);
    *ret_name = rf_strdup(rf_json_string(one, "name"));
    *ret_taken = rf_json_integer(one, "taken", 0);
    return 0;
}

/* A rollback pauses a running guest before it takes its undo snapshot. */
static bool was_running(virDomainSnapshotPtr snapshot)
{
    rf_autofree char *xml = virDomainSnapshotGetXMLDesc(snapshot, 0);
    rf_autoxml xmlDoc *document = xml ? rf_xml_parse("snapshot", xml, NULL) : NULL;
    rf_autofree char *state = document ? (char *)xmlNodeGetContent(rf_xml_child(rf_xml_root(document), "state")) : NULL;
    return state && (strcmp(state, "running") == 0 ||
                     (strcmp(state, "paused") == 0 &&
                      rf_snapshot_is_before(virDomainSnapshotGetName(snapshot), RF_SNAPSHOT_UNDO)));
}

/* libvirt starts the new QEMU at once, and virtlogd may not have closed the former one's console log yet. */
static bool log_is_busy(void)
{
    return virGetLastErrorCode() == VIR_ERR_SYSTEM_ERROR && strstr(virGetLastErrorMessage(), "Cannot open log file");
}

static int revert(virDomainPtr domain, virDomainSnapshotPtr snapshot, unsigned flags, rf_error **err)
{
    enum { ATTEMPTS = 10, PAUSE_US = 500000 };
    rf_autolock struct rf_lock permit = rf_start_permit(domain);
    for (int attempt = 1; virDomainRevertToSnapshot(snapshot, VIR_DOMAIN_SNAPSHOT_REVERT_FORCE | flags) < 0;
         attempt++) {
        if (attempt == ATTEMPTS || !log_is_busy())
            return rf_libvirt_fail(err, "cannot roll %s back to %s", virDomainGetName(domain),
                                   virDomainSnapshotGetName(snapshot));
        usleep(PAUSE_US);
    }
    return 0;
}

int rf_snapshot_rollback(virDomainPtr domain, const char *name, char **ret_name, rf_error **err)
{
    autosnapshot virDomainSnapshotPtr snapshot = NULL;
    if (find(domain, name, &snapshot, err) < 0)
        return -1;
    if (revert(domain, snapshot, was_running(snapshot) ? VIR_DOMAIN_SNAPSHOT_REVERT_RUNNING : 0, err) < 0)
        return -1;
    if (ret_name)
        *ret_name = rf_strdup(virDomainSnapshotGetName(snapshot));
    return 0;
}

int rf_snapshot_rollback_paused(virDomainPtr domain, const char *name, rf_error **err)
{
    autosnapshot virDomainSnapshotPtr snapshot = NULL;
    if (find(domain, name, &snapshot, err) < 0)
        return -1;
    const bool running = was_running(snapshot); /* the flag would start a guest that was off */
    return revert(domain, snapshot, running ? VIR_DOMAIN_SNAPSHOT_REVERT_PAUSED : 0, err) < 0 ? -1 : running;
}

int rf_snapshot_delete(virDomainPtr domain, const char *name, rf_error **err)
{
    autosnapshot virDomainSnapshotPtr snapshot = NULL;
    if (find(domain, name, &snapshot, err) < 0)
        return -1;
    rf_backup_job_end_orphan(domain);
    rf_autofree char *lacking = rf_snapshot_lacking_disk(snapshot);
    if (lacking || rf_snapshot_only_drives_changed(domain, snapshot))
        return rf_snapshot_delete_remains(domain, snapshot, err);
    if (virDomainSnapshotDelete(snapshot, 0) < 0)
        return rf_libvirt_fail(err, "cannot remove snapshot %s of %s", name, virDomainGetName(domain));
    return 0;
}

/* The oldest of our own beyond those that are kept. */
static int prune(struct rf_step_env *env, virDomainPtr domain, rf_error **err)
{
    rf_autojson json_t *list = rf_snapshot_list(domain, err);
    size_t own = 0;
    for (size_t i = json_array_size(list); i-- > 0;) {
        const char *name = rf_json_string(json_array_get(list, i), "name");
        if (!rf_snapshot_is_expendable(name) || ++own <= RF_SNAPSHOTS_KEPT)
            continue;
        if (rf_snapshot_delete(domain, name, err) < 0)
            return -1;
        rf_step_note(env, "deleted the older snapshot %s", name);
    }
    return list ? 0 : -1;
}

/* Names have whole seconds, and two rollbacks may fall into one. */
static char *free_undo_name(virDomainPtr domain)
{
    for (;; usleep(NAME_POLL_MICROSECONDS)) {
        rf_autofree char *time = now_text(), *name = rf_format(RF_SNAPSHOT_PREFIX "%s-" RF_SNAPSHOT_UNDO, time);
        autosnapshot virDomainSnapshotPtr taken = virDomainSnapshotLookupByName(domain, name, 0);
        if (!taken)
            return RF_STEAL(name);
    }
}

/* The reserve counts: a snapshot without memory only writes tables. */
static int refuse_exhausted(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    for (size_t i = 0; i < disks.count; i++) {
        struct rf_pool_usage usage;
        rf_autofree char *pool = rf_location_of(model->root, name, i),
                         *directory = rf_pool_directory(model->root, pool);
        if (!disks.items[i].device && rf_pool_usage(model->root, pool, &usage, NULL) == 0 &&
            usage.free < UNDO_MEBIBYTES * RF_MIB)
            return rf_fail(err, RF_FAILED, "the pool %s is full; free some space there",
                           directory + strlen(model->root));
    }
    return 0;
}

int rf_snapshot_undo(const rf_node_model *model, virDomainPtr domain, const char *target, char **ret_name,
                     rf_error **err)
{
    rf_autopoolshare struct rf_pool_share share = {0};
    struct rf_step_env env = {0};
    rf_autofree char *name = free_undo_name(domain);
    const bool with_memory = rf_snapshot_room(&env, model, domain, &share, NULL) == 0;
    if (refuse_exhausted(model, virDomainGetName(domain), err) < 0)
        return -1;
    if (!with_memory && virDomainIsActive(domain) != 0 && virDomainDestroy(domain) < 0)
        return rf_libvirt_fail(err, "cannot power off %s", virDomainGetName(domain));
    if ((!target || rf_snapshot_attach_disks(domain, target, err) == 0) &&
        rf_snapshot_take(domain, name, "the state before a rollback", ret_name, err) == 0)
        return 0;
    if (with_memory)
        return -1;
    return rf_wrap(err, "the guest was %s, because the pool has no space for its memory",
                   rf_domain_create(domain, 0) == 0 ? "restarted" : "powered off");
}

static char *oldest_expired(virDomainPtr domain, int64_t now)
{
    rf_autojson json_t *list = rf_snapshot_list(domain, NULL);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *one = json_array_get(list, i);
        const int64_t taken = rf_json_integer(one, "taken", 0);
        if (is_automatic(rf_json_string(one, "name")) && taken > 0 && now - taken > RF_SNAPSHOT_DAYS * 86400)
            return rf_strdup(rf_json_string(one, "name"));
    }
    return NULL;
}

bool rf_snapshot_any_expired(const struct rf_node_guest *guest, int64_t now)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(guest->node->libvirt, guest->asked->name, NULL);
    rf_autofree char *name = domain && rf_domain_ours(domain) ? oldest_expired(domain, now) : NULL;
    return name != NULL;
}

int rf_snapshot_remove_expired(const struct rf_node_guest *guest, int64_t now, char **ret_name, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(guest->node->libvirt, guest->asked->name, err);
    if (!domain)
        return -1;
    *ret_name = oldest_expired(domain, now);
    return *ret_name ? rf_snapshot_delete(domain, *ret_name, err) : 0;
}

/* libvirt says so where this machine can't have one. */
static bool unsupported(void)
{
    const int code = rf_libvirt_failure_code();
    return code == VIR_ERR_OPERATION_UNSUPPORTED || code == VIR_ERR_CONFIG_UNSUPPORTED || code == VIR_ERR_NO_SUPPORT;
}

int rf_snapshot_before(struct rf_step_env *env, const struct rf_node_guest *guest, const char *what, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    rf_autopoolturn struct rf_pool_turn turn = {0};
    rf_autopoolshare struct rf_pool_share share = {0};         /* given back before the turn */
    if (!rf_guest_settled(guest) || rf_guest_restoring(guest)) /* the plan postpones the changes that can wait */
        return 0;
    virConnectPtr connection = rf_libvirt_connect(guest->node->libvirt, err);
    if (!connection)
        return -1;
    rf_autodomain virDomainPtr domain = NULL;
    const int found = rf_domain_find(connection, guest->asked->name, &domain, err);
    if (found <= 0)
        return found;
    rf_pool_turn_take(env, guest->node, &turn);
    rf_autofree char *time = now_text(), *name = rf_format(RF_SNAPSHOT_PREFIX "%s-%s", time, what), *taken = NULL;
    if (rf_snapshot_room(env, guest->node, domain, &share, err) < 0)
        return rf_wrap(err, "nothing was changed because the snapshot failed");
    if (rf_snapshot_take(domain, name, "taken before the engine changed the guest", &taken, &why) == 0) {
        rf_step_note(env, "snapshot taken: %s", taken);
        return prune(env, domain, err);
    }
    rf_autofree char *text = rf_error_text(why);
    if (unsupported()) {
        rf_step_note(env, "continuing without a snapshot, which this guest does not support: %s", text);
        return 0;
    }
    return rf_fail(err, RF_FAILED, "nothing was changed because the snapshot failed: %s", text);
}

/* The newest of our own that was taken before such a change; the caller frees it. NULL: there is none, or nobody can say. */
static char *newest_before(const struct rf_node_guest *guest, const char *what)
{
    virConnectPtr connection = rf_libvirt_connect(guest->node->libvirt, NULL);
    rf_autodomain virDomainPtr domain = NULL;
    if (!connection || rf_domain_find(connection, guest->asked->name, &domain, NULL) != 1)
        return NULL;
    rf_autojson json_t *list = rf_snapshot_list(domain, NULL);
    for (size_t i = json_array_size(list); i-- > 0;) {
        const char *name = rf_json_string(json_array_get(list, i), "name");
        if (rf_snapshot_is_before(name, what))
            return rf_strdup(name);
    }
    return NULL;
}

struct rf_record rf_change_record(const struct rf_node_guest *guest, const char *what)
{
    return (struct rf_record){guest->node->root, RF_REC_CHANGE, guest->asked->name, .part = what};
}

int rf_snapshot_once(struct rf_step_env *env, const struct rf_node_guest *guest, const char *what, const char *change,
                     rf_error **err)
{
    rf_autofree char *noted = rf_record_line(rf_change_record(guest, what)), *before = newest_before(guest, what);
    rf_autofree char *wanted = before ? rf_format("%s %s", change, before) : NULL;
    if (wanted && noted && strcmp(wanted, noted) == 0)
        return 0;
    if (rf_snapshot_before(env, guest, what, err) < 0)
        return -1;
    rf_autofree char *taken = rf_guest_settled(guest) ? newest_before(guest, what) : NULL;
    if (!taken)
        return 0;
    rf_autofree char *text = rf_format("%s %s\n", change, taken);
    return rf_record_write(rf_change_record(guest, what), text, err);
}

int rf_snapshot_spent(const struct rf_node_guest *guest, const char *what, rf_error **err)
{
    return rf_record_remove(rf_change_record(guest, what), err);
}
