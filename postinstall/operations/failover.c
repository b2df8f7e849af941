/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/failover.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/admission/require.h"
#include "postinstall/backup/conflict.h"
#include "postinstall/backup/partial.h"
#include "postinstall/backup/records.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/cluster/state.h"
#include "postinstall/cluster/update.h"
#include "postinstall/guest/disk.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/genid.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/platform.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/libvirt/storage/relocate.h"
#include "postinstall/model/capacity.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/newest.h"
#include "postinstall/model/placement.h"
#include "postinstall/move/job.h"
#include "postinstall/operations/rollback.h"
#include "postinstall/recovery/rule.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/image.h"
#include "postinstall/replication/record.h"
#include "postinstall/replication/stages.h"
#include "postinstall/replication/stale.h"
#include "postinstall/sharing/follow.h"
#include "postinstall/sharing/owner.h"

#include <string.h>
#include <sys/param.h>

enum {
    DOMAIN_MAX = 1 << 20,
    /* A takeover raises the epoch by one. Those on the cut-off former host must not outrank the failover. */
    EPOCH_LEAP = 100,
};

struct failover {
    const struct rf_node_guest *guest;
    const rf_node_model *model;
    const char *name;
    const struct rf_failover_options *options;
    const json_t *point;
    xmlDoc *domain;
    struct rf_move *move; /* this node's side of an interrupted move, if it has a journal */
    const char *pool;     /* the shared one that has the disks; then there is no `point` and no `domain` */
};

char *rf_point_age_text(const json_t *point)
{
    const time_t taken = rf_json_integer(point, "time", 0), now = time(NULL);
    rf_autofree char *date = rf_date_text(taken), *age = rf_seconds_text(now > taken ? (double)(now - taken) : 0);
    return rf_format("%s (%s old)", date, age);
}

static struct rf_incoming incoming_copy(const json_t *point)
{
    return (struct rf_incoming){"the copy", rf_json_string(point, "lineage"), rf_version_of(point),
                                .kind = RF_INCOMING_COPY};
}

char *rf_failover_newer_backup(const struct rf_node_guest *guest, const json_t *point, bool if_unsure)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    const char *name = guest->asked->name;
    const struct rf_incoming copy = incoming_copy(point);
    rf_autojson json_t *found = rf_data_search(&(struct rf_step_env){.runner = runner}, guest,
                                               &(struct rf_search){.places = RF_SEARCH_BACKUPS}, NULL);
    char *newer = rf_data_objection(found, guest, &copy, false);
    if (newer)
        rf_append(&newer, "; it is kept %s, and 'richtfest guest recover %s' can return to it",
                  guest->node->profile->backup.prune == RF_PRUNE_NODE ? "for 30 days" : "until it is pruned elsewhere",
                  name);
    if (newer || !if_unsure || !rf_data_silent(found, "repository", NULL))
        return newer;
    return rf_format("the repository cannot be opened, and may have a newer backup of %s", name);
}

const struct rf_cluster_member *rf_failover_silent_host(const struct rf_node_guest *guest, const json_t *answers)
{
    const rf_cluster *cluster = guest->node->cluster;
    const json_t *entry = rf_cluster_guest(cluster, guest->asked->name);
    const bool here = rf_same(rf_guest_entry_of(entry).host, cluster->self->id);
    const struct rf_cluster_member *host = rf_cluster_member(cluster, rf_json_string(entry, here ? "stale" : "node"));
    return host && host != cluster->self && !rf_rpc_result(answers, host->id) ? host : NULL;
}

static int check_placement(const struct rf_node_guest *guest, const struct rf_failover_options *options, rf_error **err)
{
    const json_t *answers = options->answers;
    const bool target_may_run = options->move_target == RF_PEER_UNKNOWN || options->move_target == RF_PEER_ARRIVED;
    const rf_cluster *cluster = guest->node->cluster;
    const char *name = guest->asked->name, *self = cluster->self->id, *host = rf_cluster_placement(cluster, name);
    const struct rf_guest_entry entry = rf_cluster_entry(cluster, name);
    const char *target = entry.moving_to;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    if (entry.ha)
        return rf_fail(err, RF_BAD_MACHINE, "%s is highly available; Pacemaker fails it over", name);
    if (target && !rf_same(target, self) && target_may_run)
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s was being moved to %s and may be running there; run 'richtfest cluster sync' there", name,
                       target);
    if (options->planned)
        return 0;
    const bool reachable = rf_same(host, self) || (host && rf_rpc_result(answers, host));
    if (rf_cluster_entry(cluster, name).pool && reachable && !entry.lost)
        return rf_fail(err, RF_BAD_MACHINE, "%s, the host of %s, is running; 'richtfest guest move' moves the guest",
                       host, name);
    if (rf_same(host, self) && !rf_cluster_entry(cluster, name).pool && rf_exists(disks.items[0].image))
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s is on this node already; 'richtfest guest recover %s' can replace its disks with the copy, "
                       "and keeps them",
                       name, name);
    if (host && rf_rpc_result(answers, host) && !entry.lost)
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s, the host of %s, is running; 'richtfest guest move %s %s --offline' loses no writes; if the "
                       "disks there are damaged, run 'richtfest guest recover %s' on %s",
                       host, name, name, self, name, host);
    return 0;
}

/* A failover confirms this node's placement, which must not start a guest that has itself failed over meanwhile. */
static int check_own_guests(const struct rf_node_guest *guest, const json_t *answers, rf_error **err)
{
    const rf_cluster *cluster = guest->node->cluster;
    const char *name;
    json_t *entry;
    if (rf_cluster_confirmed(cluster) || rf_cluster_majority(cluster, answers, NULL, NULL) == 0)
        return 0;
    json_object_foreach(json_object_get(cluster->shared, "guests"), name, entry)
    {
        if (strcmp(name, guest->asked->name) != 0 &&
            (rf_guest_entry_of(entry).standby || rf_guest_entry_of(entry).pool) &&
            rf_same(rf_guest_entry_of(entry).host, cluster->self->id))
            return rf_fail(err, RF_BAD_MACHINE,
                           "this node has booted alone and also hosts %s; if that has not failed over meanwhile, run "
                           "'richtfest cluster confirm' first, or use 'richtfest guest recover'",
                           name);
    }
    return 0;
}

static int check_members(const struct rf_node_guest *guest, const struct rf_failover_options *options, rf_error **err)
{
    const json_t *answers = options->answers;
    const rf_cluster *cluster = guest->node->cluster;
    const struct rf_cluster_member *off = rf_failover_silent_host(guest, answers), *leader = cluster->leader;
    rf_autoerror rf_error *why = NULL;
    if (rf_rpc_require_accepted(answers, err) < 0)
        return -1;
    if (leader != cluster->self && leader != off && !rf_rpc_result(answers, leader->id))
        return rf_fail(err, RF_BAD_MACHINE, "the leader %s does not answer; run 'richtfest cluster takeover' first",
                       leader->id);
    if (rf_cluster_majority(cluster, answers, off ? off->id : NULL, &why) == 0)
        return options->planned ? 0 : check_own_guests(guest, answers, err);
    rf_autofree char *text = rf_error_text(why);
    return rf_fail(err, RF_BAD_MACHINE, "%s; start more nodes, or remove those that are lost", text);
}

int rf_failover_check(const struct rf_node_guest *guest, const json_t *point, const struct rf_failover_options *options,
                      rf_error **err)
{
    const struct rf_cluster_member *off = rf_failover_silent_host(guest, options->answers);
    rf_autofree char *age = rf_point_age_text(point);
    if (check_placement(guest, options, err) < 0 || check_members(guest, options, err) < 0)
        return -1;
    if (guest->asked->bridge && !guest->bridge) /* its own profile counts: this node may not have recorded it yet */
        return rf_fail(err, RF_BAD_MACHINE,
                       "this node lacks the bridge %s of %s; add it to `network.bridges` and apply the profile",
                       guest->asked->bridge, guest->asked->name);
    if (off ? options->source_is_off : options->discard_newer || !point)
        return 0;
    if (!point)
        return rf_fail(err, RF_BAD_MACHINE, "make sure that %s is powered off, then add --source-is-off", off->id);
    rf_autofree char *newer = rf_failover_newer_backup(guest, point, off != NULL);
    if (!off && !newer)
        return 0;
    if (!off)
        return rf_fail(err, RF_BAD_MACHINE,
                       "the copy of %s is from %s; %s; to fail over all the same, add --" RF_DISCARD_NEWER,
                       guest->asked->name, age, newer);

    return rf_fail(err, RF_BAD_MACHINE,
                   "the copy of %s is from %s, and later writes would be lost; %s%smake sure that %s is powered off, "
                   "then add --source-is-off",
                   guest->asked->name, age, newer ?: "", newer ? "; " : "", off->id);
}

/* A former standby has its copy until it learns that the next one has a newer one. Disks that were left behind count
 * only for a `lost` guest: otherwise its host has had them, or newer ones. */
static int check_other_data(const struct failover *failover, rf_runner *runner, bool lost, rf_error **err)
{
    const struct rf_search search = {RF_SEARCH_MEMBERS | (lost ? RF_SEARCH_POOLS : 0),
                                     .answers = failover->options->answers};
    struct rf_incoming copy = incoming_copy(failover->point);
    rf_autojson json_t *found = rf_data_search(&(struct rf_step_env){.runner = runner}, failover->guest, &search, NULL);
    copy.only_copies = !lost;
    rf_autofree char *newer = rf_data_objection(found, failover->guest, &copy, false)
                                  ?: lost ? rf_data_unretired(failover->guest, &copy)
                                          : NULL;
    if (!newer)
        return 0;
    return rf_fail(
        err, RF_BAD_MACHINE,
        "%s; 'richtfest guest recover %s' offers the newest data; to fail over all the same, add --" RF_DISCARD_NEWER,
        newer, failover->name);
}

static int check_copy(const struct failover *failover, rf_runner *runner, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    if (rf_copy_require_intact(failover->model, runner, failover->point, &why) < 0) {
        rf_autofree char *text = rf_error_text(why);
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s; save the file and try 'qemu-img check -r all' on it, or restore a backup with 'richtfest "
                       "guest recover %s'",
                       text, failover->name);
    }
    const struct rf_guest_entry entry = rf_cluster_entry(failover->model->cluster, failover->name);
    const bool resumed = entry.former && rf_same(entry.host, failover->model->cluster->self->id);
    if (!failover->options->discard_newer && rf_copy_modified(failover->model, failover->point))
        return rf_fail(err, RF_BAD_MACHINE,
                       "the copy of %s was repaired or modified after its transfer, and may lack writes that a backup "
                       "has ('richtfest backup list %s'); to fail over all the same, add --" RF_DISCARD_NEWER,
                       failover->name, failover->name);
    return failover->options->discard_newer ? 0 : check_other_data(failover, runner, entry.lost && !resumed, err);
}

int rf_failover_check_memory(const struct rf_node_guest *guest, uint64_t promised, rf_error **err)
{
    const uint64_t needed = guest->memory + RF_GUEST_OVERHEAD;
    uint64_t left;
    if (rf_domain_memory_left(guest->node, &left, err) < 0)
        return -1;
    left -= MIN(left, promised);
    if (left >= needed)
        return 0;
    rf_autofree char *needs = rf_size_text_binary_versus(needed, left), *has = rf_size_text_binary_versus(left, needed);
    return rf_fail(err, RF_BAD_MACHINE,
                   "%s needs %s of memory, but this node has only %s left; shut down another guest", guest->asked->name,
                   needs, has);
}

/* ISO images are not replicated, and libvirt starts no guest whose medium is missing. */
static void eject_missing_media(const xmlNode *devices)
{
    for (xmlNode *disk = devices ? devices->children : NULL; disk; disk = disk->next) {
        xmlNode *source = rf_xml_child(disk, "source");
        rf_autofree char *device = rf_xml_attribute(disk, "device"), *file = rf_xml_attribute(source, "file");
        if (rf_same(device, "cdrom") && file && !rf_exists(file)) {
            xmlUnlinkNode(source);
            xmlFreeNode(source);
        }
    }
}

static int read_domain(struct failover *failover, rf_error **err)
{
    rf_autofree char *record = rf_copy_record(failover->model, failover->name, RF_COPY_CURRENT);
    rf_autofree char *path = rf_format("%s/" RF_RECORD_DOMAIN, record), *text = NULL;
    if (rf_read_file(path, DOMAIN_MAX, &text, NULL, err) < 0)
        return -1;
    rf_autofree char *adapted = rf_platform_adapt(failover->model->libvirt, text, failover->model->kvm);
    failover->domain = rf_xml_parse(path, adapted ?: text, err);
    if (!failover->domain)
        return -1;
    const xmlNode *root = rf_xml_root(failover->domain);
    rf_autofree char *name = (char *)xmlNodeGetContent(rf_xml_child(root, "name"));
    if (!rf_same(name, failover->name))
        return rf_fail(err, RF_BAD_MACHINE, "%s does not define %s", path, failover->name);
    eject_missing_media(rf_xml_child(root, "devices"));
    return 0;
}

/* Calls the target of a move that the silent host has left unfinished. Does nothing unless that is a third node. */
static int call_move_target(const struct rf_node_guest *guest, const struct rf_move *own, const char *verb,
                            json_t *args, json_t **ret_result, rf_error **err)
{
    rf_autojson json_t *owned = args;
    json_t *intent = rf_cluster_entry(guest->node->cluster, own->name).move;
    const struct rf_move move = {own->model, own->env, .name = own->name, .cluster = own->cluster, .journal = intent};
    if (!intent || rf_same(rf_json_string(intent, "to"), own->cluster->self->id))
        return 0;
    return rf_move_call(&move, verb, RF_STEAL(owned), 0, ret_result, err);
}

static enum rf_move_peer ask_move_target(const struct rf_node_guest *guest, const struct rf_move *own,
                                         const json_t *answers)
{
    rf_autojson json_t *result = NULL;
    if (rf_failover_silent_host(guest, answers))
        call_move_target(guest, own, "move-state", NULL, &result, NULL);
    return (enum rf_move_peer)rf_json_integer(result, "state", RF_PEER_UNKNOWN);
}

/* A complete copy is newer than ours, so the target keeps its disks. It refuses if the guest has arrived meanwhile. */
static int end_move(const struct failover *failover, rf_error **err)
{
    json_t *args =
        json_pack("{s:b,s:b}", "keep", failover->options->move_target == RF_PEER_PAUSED, "source_lost", true);
    return call_move_target(failover->guest, failover->move, "move-discard", args, NULL, err);
}

/* As `lost`, the guest is neither created nor started by anything else until it has its disks. */
static int place(void *job, struct rf_step_env *env, rf_error **err)
{
    const struct failover *failover = job;
    const rf_cluster *cluster = failover->model->cluster;
    const struct rf_cluster_member *off = rf_failover_silent_host(failover->guest, failover->options->answers);
    const char *host = rf_cluster_placement(cluster, failover->name);
    const char *former = failover->pool || rf_same(host, cluster->self->id) ? NULL : host;
    const struct rf_guest_entry entry = rf_cluster_entry(cluster, failover->name);
    /* First, because an image that a move has left here would pass for the guest's disk once it is placed here. */
    if (end_move(failover, err) < 0 || rf_move_forget(failover->move, err) < 0 ||
        (failover->pool ? rf_owner_release(failover->model->libvirt, failover->name, err)
                        : rf_stale_put_aside(failover->model, env, failover->name, err)) < 0)
        return -1;
    if (off && off == cluster->leader &&
        rf_cluster_lead_after(cluster, env->runner, failover->options->answers, err) < 0)
        return -1;
    rf_autocluster rf_cluster *fresh = rf_cluster_load(cluster->root, err);
    if (!fresh)
        return -1;
    const json_int_t epoch = rf_json_integer(fresh->shared, "epoch", 0);
    rf_autojson json_t *patch = json_pack(
        "{s:I,s:{s:{s:s,s:s,s:b,s:n,s:s*,s:s*}}}", "epoch", epoch + EPOCH_LEAP, "guests", failover->name, "node",
        cluster->self->id, "address", failover->guest->address, "lost", true, "move", "standby",
        failover->point || entry.standby ? former : NULL, "stale", entry.former && !off ? entry.former : former);
    rf_autojson json_t *expect =
        json_pack("{s:I,s:{s:{s:s?}}}", "epoch", epoch, "guests", failover->name, "node", host);
    const struct rf_cluster_update update = {.patch = patch, .expect = expect, .without = off ? off->id : NULL};
    if (rf_cluster_update(fresh, env->runner, &update, err) < 0)
        return -1;
    return rf_cluster_confirm(cluster->root, err);
}

/* The record has the guest's lineage, so its backups continue, in a new epoch. */
static int define(void *job, struct rf_step_env *env, rf_error **err)
{
    const struct failover *failover = job;
    const struct rf_node_guest *guest = failover->guest;
    rf_autofree char *record = rf_copy_record(failover->model, failover->name, RF_COPY_CURRENT);
    const struct rf_version copy = rf_version_of(failover->point);
    const struct rf_fork latest = {.epoch = MAX(rf_lineage_of(guest).fork.epoch, copy.epoch)};
    const struct rf_fork fork = rf_fork_taken_over(latest, copy.time, time(NULL));
    if (rf_conflict_forget(guest, err) < 0 || rf_partial_abandon(failover->model, failover->name, err) < 0 ||
        rf_records_install(guest, record, err) < 0 || rf_lineage_advance(guest, fork, err) < 0 ||
        rf_guest_forget_changes(guest, err) < 0)
        return -1;
    rf_genid_set(rf_xml_root(failover->domain), guest);
    rf_autofree char *xml = rf_xml_text(failover->domain);
    rf_autojson json_t *definition = json_pack("{s:i,s:s}", "format", 1, "domain", xml);
    rf_definition_relocate(definition, failover->name, NULL, NULL); /* the copy is in the main pool */
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++)
        if (!rf_same(rf_profile_disk_pool(guest->asked, i), RF_MAIN_POOL))
            rf_step_note(env, "disk %zu is in pool main, like its copy, and not in the profile's pool %s", i + 1,
                         rf_profile_disk_pool(guest->asked, i));
    return rf_definition_write(failover->model->libvirt, definition, err);
}

/* The copy stays whole until the one rename that gives the guest its boot disk. */
static int adopt_disks(void *job, struct rf_step_env *env, rf_error **err)
{
    const struct failover *failover = job;
    const rf_node_model *model = failover->model;
    rf_autofree char *pool = rf_node_path(model, RF_POOL_DIR);
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, failover->name);
    for (size_t i = rf_point_disks(failover->point); i-- > 0;) {
        rf_autofree char *copy = rf_copy_disk(model, failover->name, RF_COPY_CURRENT, i);
        if (rf_image_fit(env->runner, copy, rf_point_size(failover->point, i), err) < 0 ||
            rf_copy_accept_changes(model, failover->point, err) < 0 ||
            (i ? rf_image_link : rf_disk_place)(copy, disks.items[i].image, err) < 0 ||
            rf_directory_flush(pool, err) < 0)
            return -1;
    }
    rf_pool_refresh(model);
    return rf_copy_remove(model, failover->name, RF_COPY_CURRENT, err);
}

static int start(void *job, struct rf_step_env *env, rf_error **err)
{
    const struct failover *failover = job;
    rf_autocluster rf_cluster *fresh = rf_cluster_load(failover->model->root, err);
    if (!fresh || rf_cluster_report_restored(fresh, env->runner, err) < 0 ||
        rf_step_start.apply(env, failover->guest, err) < 0)
        return rf_wrap(err, "%s is on this node now, but has not started; 'richtfest apply --node' tries again",
                       failover->name);
    return 0;
}

static const struct rf_stage stages[] = {
    {"failover/place", "Record this node as the host of GUEST", place},
    {"failover/define", "Define GUEST from its copy", define},
    {"failover/disks", "Make the copy the disks of GUEST", adopt_disks},
    {"failover/start", "Start GUEST", start},
    {0},
};

/* The target of an interrupted move may hold the lock itself. */
static int await_disks(void *job, struct rf_step_env *env, rf_error **err)
{
    const struct failover *failover = job;
    (void)env;
    if (end_move(failover, err) < 0 || rf_domain_kill(failover->model->libvirt, failover->name, err) < 0)
        return -1;
    return rf_owner_await_free(failover->pool, failover->name, err);
}

static int seize_disks(void *job, struct rf_step_env *env, rf_error **err)
{
    const struct failover *failover = job;
    (void)env;
    return rf_sharing_take(failover->model->libvirt, failover->pool, failover->name, err);
}

/* Unlike a copy, these disks are as the lost node's operation has left them. */
static int start_shared(void *job, struct rf_step_env *env, rf_error **err)
{
    const struct failover *failover = job;
    rf_autocluster rf_cluster *placed = rf_cluster_load(failover->model->root, err);
    rf_node_model model = *failover->model;
    model.cluster = placed;
    if (!placed)
        return -1;
    if (rf_claim_refuse_interrupted(&model, failover->name, RF_OP_START, err) < 0)
        return rf_wrap(err, "%s is on this node now, but stays off", failover->name);
    return start(job, env, err);
}

static const struct rf_stage shared_stages[] = {
    {"failover/wait", "Wait until the pool has released the disks of GUEST", await_disks},
    {"failover/place", "Record this node as the host of GUEST", place},
    {"failover/disks", "Take over the disks of GUEST", seize_disks},
    {"failover/start", "Start GUEST", start_shared},
    {0},
};

static json_t *fail_over_shared(struct failover *failover, struct rf_step_env *env, rf_error **err)
{
    const rf_node_model *model = failover->model;
    struct rf_domain_status status;
    if (rf_failover_check(failover->guest, NULL, failover->options, err) < 0 ||
        rf_domain_status(model->libvirt, failover->name, &status, err) < 0)
        return NULL;
    if (status.defined && !rf_definition_has_uuid(model->libvirt, failover->name, failover->guest->uuid)) {
        rf_fail(err, RF_BAD_MACHINE, "another virtual machine is named %s; rename or remove it", failover->name);
        return NULL;
    }
    if ((!status.active && rf_failover_check_memory(failover->guest, 0, err) < 0) ||
        rf_stages_run(shared_stages, failover, failover->name, env, failover->options->kill_at, err) < 0)
        return NULL;
    return json_pack("{s:s}", "pool", failover->pool);
}

static void failover_clear(struct failover *failover)
{
    xmlFreeDoc(failover->domain);
}

/* Interrupted after the copy has become the disks. A restore or import would have left the guest undefined. */
static bool lacks_only_start(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    struct rf_domain_status status;
    return rf_guest_placement(guest) == RF_GUEST_LOST && rf_exists(disks.items[0].image) &&
           rf_lineage_of(guest).fork.from &&
           rf_domain_status(guest->node->libvirt, guest->asked->name, &status, NULL) == 0 && status.defined;
}

static json_t *finish(const struct rf_node_guest *guest, struct rf_step_env *env, rf_error **err)
{
    struct failover failover = {guest, guest->node, .name = guest->asked->name};
    return start(&failover, env, err) < 0 ? NULL
                                          : json_pack("{s:I}", "time", (json_int_t)rf_lineage_of(guest).fork.from);
}

json_t *rf_failover(const struct rf_node_guest *guest, struct rf_step_env *env,
                    const struct rf_failover_options *options, rf_error **err)
{
    const rf_node_model *model = guest->node;
    const char *name = guest->asked->name;
    rf_autolock struct rf_lock lock = {0};
    rf_automove struct rf_move move = {.model = model, .env = env, .side = RF_MOVE_TARGET, .name = name};
    if (rf_require(model, name, RF_DO_FAILOVER, err) < 0 || rf_move_open(&move, true, err) < 0 ||
        rf_copy_lock(model, name, RF_COPY_POINT, true, &lock, err) < 0)
        return NULL;
    if (rf_move_flag(&move, "arrived")) {
        rf_fail(err, RF_BAD_MACHINE, "%s has arrived here by a move, so its disks are newer than the copy", name);
        return NULL;
    }
    struct rf_failover_options known = *options;
    known.move_target = ask_move_target(guest, &move, options->answers);
    const char *pool = rf_cluster_entry(model->cluster, name).pool;
    if (pool)
        return fail_over_shared(&(struct failover){guest, model, name, &known, .move = &move, .pool = pool}, env, err);
    if (lacks_only_start(guest))
        return finish(guest, env, err);
    rf_autojson json_t *point = rf_copy_point(model, name, err);
    RF_CLEANUP(failover_clear) struct failover failover = {guest, model, name, &known, point, .move = &move};
    if (!point || rf_failover_check(guest, point, &known, err) < 0 || check_copy(&failover, env->runner, err) < 0 ||
        rf_failover_check_memory(guest, 0, err) < 0 || read_domain(&failover, err) < 0 ||
        rf_stages_run(stages, &failover, name, env, options->kill_at, err) < 0)
        return NULL;
    return RF_STEAL(point);
}

int rf_failover_place(const struct rf_node_guest *guest, struct rf_step_env *env,
                      const struct rf_failover_options *options, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_automove struct rf_move move = {.model = guest->node, .env = env, .side = RF_MOVE_TARGET, .name = name};
    if (rf_require(guest->node, name, RF_DO_FAILOVER, err) < 0 || rf_move_open(&move, true, err) < 0)
        return -1;
    struct rf_failover_options known = *options;
    known.move_target = ask_move_target(guest, &move, options->answers);
    if (rf_failover_check(guest, NULL, &known, err) < 0 || rf_failover_check_memory(guest, 0, err) < 0)
        return -1;
    return place(&(struct failover){guest, guest->node, name, &known, .move = &move}, env, err);
}
