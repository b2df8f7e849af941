/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/join.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/private.h"
#include "postinstall/cluster/activate.h"
#include "postinstall/cluster/backup_keys.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/keys.h"
#include "postinstall/cluster/recovery.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/cluster/state.h"
#include "postinstall/model/guest_address.h"

#include <string.h>

enum { JOIN_SECONDS = 600 }; /* the leader admits one node at a time */

/* A guest's MAC address, UUID and certificate derive from the cluster in which it was created. */
static int check_node(const char *root, const struct rf_ticket *ticket, bool removed, rf_error **err)
{
    rf_autoprofile rf_profile *profile = rf_stored_profile(root, err);
    if (!profile)
        return -1;
    rf_profile expected = *profile; /* borrowed; a running node may lack the section, which the join then adds */
    if (!profile->cluster.id || removed)
        expected.cluster.id = (char *)ticket->cluster;
    if (rf_ticket_check_profile(ticket, &expected, err) < 0)
        return -1;
    rf_autojson json_t *guests = rf_guest_addresses(root);
    if (json_object_size(guests))
        return rf_fail(err, RF_BAD_MACHINE,
                       "a joining node must have no guests, but this one has %s; export and delete its guests first",
                       json_object_iter_key(json_object_iter(guests)));
    return 0;
}

static int ask_admission(const char *root, rf_runner *runner, const struct rf_ticket *ticket, rf_error **err)
{
    rf_autofree char *ticket_key = rf_key_public(ticket->seed);
    rf_autojson json_t *keys = rf_recovery_keys(root, ticket_key, err);
    rf_autotemporary char *identity = rf_format("%s" RF_RUN_DIR "/ticket_key", root);
    if (!keys || rf_key_write(ticket->seed, identity, err) < 0)
        return -1;
    rf_autojson json_t *args = json_pack("{s:s,s:s,s:i,s:b,s:O}", "node", ticket->node, "version", RF_VERSION, "level",
                                         RF_CLUSTER_LEVEL, "encrypted", rf_cluster_encrypted(root), "keys", keys);
    const struct rf_ssh_target target = {ticket->leader, ticket->endpoint, ticket->host_key, identity};
    return rf_rpc_to(runner, &target, &(struct rf_rpc_call){"join", args, JOIN_SECONDS}, NULL, err);
}

/* The cluster's keys replace this node's, which may be the only ones for its repository. */
static int keep_backup_keys(const char *root, const json_t *bundle, rf_error **err)
{
    rf_autofree char *shared = rf_sections_repository(bundle);
    rf_autofree char *password = rf_format("%s" RF_BACKUP_KEYS "/password", root);
    rf_autoprofile rf_profile *profile = rf_stored_profile(root, err);
    if (!profile)
        return -1;
    const char *own = profile->backup.repository;
    if (!own || !rf_exists(password) || (shared && strcmp(shared, own) == 0))
        return 0;
    return rf_backup_keys_make_own(root, profile, err);
}

static int fetch_bundle(const char *root, rf_runner *runner, const struct rf_ticket *ticket, rf_error **err)
{
    rf_autofree char *identity = rf_format("%s" RF_CLUSTER_CLIENT_KEY, root);
    const struct rf_ssh_target target = {ticket->leader, ticket->endpoint, ticket->host_key, identity};
    rf_autojson json_t *bundle = NULL;
    if (rf_rpc_to(runner, &target, &(struct rf_rpc_call){.verb = "fetch"}, &bundle, err) < 0)
        return -1;
    if (!rf_bundle_entry(bundle, "members", ticket->node))
        return rf_fail(err, RF_FAILED, "%s was removed while it was joining", ticket->node);
    if (keep_backup_keys(root, bundle, err) < 0)
        return -1;
    return rf_bundle_store(root, runner, ticket->node, bundle, err) < 0 ? -1 : 0;
}

static bool joined_with(const json_t *bundle, const struct rf_ticket *ticket)
{
    const json_t *entry = rf_bundle_entry(bundle, "tickets", ticket->node);
    rf_autofree char *key = rf_key_public(ticket->seed);
    return rf_json_true(entry, "used") && rf_json_string(entry, "key") && rf_json_is(entry, "key", key);
}

static int join(const char *root, rf_runner *runner, const struct rf_ticket *ticket, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_CLUSTER_BUNDLE, root);
    if (rf_private_there(root, err) < 0 || rf_bundle_resume(root, err) < 0)
        return -1;
    rf_autojson json_t *bundle = rf_exists(path) ? rf_cluster_bundle_read(root, err) : NULL;
    if (!bundle && rf_exists(path))
        return -1;
    if (json_object_get(bundle, "members")) {
        rf_autocluster rf_cluster *cluster = rf_cluster_load(root, err);
        if (!cluster)
            return -1;
        if (strcmp(cluster->self->id, ticket->node) == 0 && joined_with(bundle, ticket))
            return 0;
        return rf_fail(err, RF_BAD_MACHINE,
                       "this node already holds the state of cluster %s; only a newly installed or removed node can "
                       "join",
                       cluster->id);
    }
    if (check_node(root, ticket, bundle != NULL, err) < 0 || ask_admission(root, runner, ticket, err) < 0 ||
        fetch_bundle(root, runner, ticket, err) < 0)
        return -1;
    return rf_cluster_confirm(root, err); /* a majority has just stored this bundle */
}

int rf_cluster_join(const char *root, rf_runner *runner, const struct rf_ticket *ticket, rf_error **err)
{
    rf_autofree char *stored = rf_format("%s" RF_CLUSTER_TICKET, root);
    rf_autolock struct rf_lock lock = {0};
    if (rf_bundle_lock(root, "join", &lock, err) < 0 || join(root, runner, ticket, err) < 0)
        return rf_wrap(err, "cannot join cluster %s", ticket->cluster);
    return rf_recovery_finish(root, err) < 0 ? -1 : rf_remove_file(stored, err);
}

static int explain_recovery(const char *root, const struct rf_ticket *ticket, rf_error **err)
{
    if (!rf_recovery_pending(root))
        return -1;
    return rf_wrap(err,
                   "waiting for %s to be restored with the same state key (otherwise, run `richtfest cluster ticket %s "
                   "--replace` on a member and `richtfest cluster join FILE` here)",
                   ticket->leader, ticket->node);
}

int rf_cluster_join_stored(const char *root, rf_runner *runner, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_CLUSTER_TICKET, root);
    rf_autoticket struct rf_ticket ticket = {0};
    rf_autoerror rf_error *error = NULL;
    if (!rf_exists(path))
        return 0;
    rf_autocluster rf_cluster *member = rf_cluster_load(root, NULL);
    if (member) /* interrupted just before this */
        return rf_remove_file(path, err);
    if (rf_ticket_read(path, &ticket, &error) == 0)
        return rf_cluster_join(root, runner, &ticket, err) < 0 ? explain_recovery(root, &ticket, err) : 0;
    rf_autofree char *why = rf_error_text(error);
    return rf_exists(path) ? rf_fail(err, RF_BAD_MACHINE, "%s", why) : 0; /* else another process has just joined */
}
