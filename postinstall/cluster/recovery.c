/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/recovery.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/keys.h"
#include "postinstall/model/record.h"

#include <string.h>
#include <time.h>

enum { TICKET_SECONDS = 7 * 86400 };

json_t *rf_recovery_record(const char *state)
{
    rf_autofree char *key_path = rf_format("%s%s", state, &RF_CLUSTER_MESH_KEY[strlen(RF_STATE_DIR)]);
    rf_autojson json_t *bundle = rf_record_load(rf_record_in_state(state, RF_REC_BUNDLE, NULL));
    rf_autosecret char *mesh_key = rf_read_line(key_path);
    const char *name;
    json_t *entry;
    if (!json_object_get(bundle, "members"))
        return NULL;
    json_t *members = json_object(), *guests = json_object();
    json_object_foreach(json_object_get(bundle, "members"), name, entry)
    {
        json_object_set(members, name, json_object_get(entry, "index"));
    }
    json_object_foreach(json_object_get(bundle, "guests"), name, entry)
    {
        json_object_set_new(guests, name,
                            json_pack("{s:s*,s:s*}", "node", rf_guest_entry_of(entry).host, "address",
                                      rf_json_string(entry, "address")));
    }
    return json_pack("{s:o,s:o,s:{s:O*,s:O*},s:O*,s:s*}", "members", members, "guests", guests, "settings",
                     RF_CLUSTER_GUEST_DOMAIN, rf_bundle_entry(bundle, "settings", RF_CLUSTER_GUEST_DOMAIN), "witness",
                     rf_bundle_entry(bundle, "settings", "witness"), "alerts",
                     rf_bundle_entry(bundle, "secrets", "alerts"), "mesh_key", mesh_key);
}

char *rf_recovery_hosted(const rf_cluster *cluster)
{
    const char *name;
    json_t *entry;
    if (!cluster)
        return NULL;
    char *hosted = rf_strdup("");
    json_object_foreach(json_object_get(cluster->shared, "guests"), name, entry)
    {
        if (rf_cluster_member(cluster, rf_guest_entry_of(entry).host) == cluster->self)
            rf_append(&hosted, "%s%s", *hosted ? " " : "", name);
    }
    return hosted;
}

static json_t *load(const char *root)
{
    return rf_record_load(rf_record(root, RF_REC_RECOVERY, NULL));
}

bool rf_recovery_pending(const char *root)
{
    rf_autojson json_t *recovery = load(root);
    return recovery != NULL;
}

static int write_host_key(const char *root, const char *seed, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_CLUSTER_HOST_KEY, root), *key = rf_key_public(seed);
    if (rf_key_write(seed, path, err) < 0)
        return -1;
    rf_autofree char *line = rf_format("%s\n", key);
    return rf_config_file_set(root, RF_CLUSTER_HOST_KEY ".pub", line, 0644, err);
}

/* The witness knows each member by this key. */
static int set_mesh_key(const char *root, const char *key, bool wanted, rf_error **err)
{
    rf_autosecret char *line = rf_format("%s\n", key);
    if (!wanted && !rf_config_file_is(root, RF_CLUSTER_MESH_KEY, line))
        return 0;
    return rf_config_file_set(root, RF_CLUSTER_MESH_KEY, wanted ? line : NULL, 0600, err);
}

json_t *rf_recovery_keys(const char *root, const char *ticket_key, rf_error **err)
{
    rf_autojson json_t *recovery = load(root), *fresh = rf_cluster_keys(root, err); /* creates their directory */
    const char *mesh_key = rf_json_string(recovery, "mesh_key"), *seed = rf_json_string(recovery, "host_seed");
    const char *expected = rf_json_string(recovery, "ticket_key");
    const bool recovering = ticket_key ? expected && strcmp(expected, ticket_key) == 0 : seed != NULL;
    if (!fresh || (mesh_key && set_mesh_key(root, mesh_key, recovering, err) < 0) ||
        (recovering && seed && write_host_key(root, seed, err) < 0))
        return NULL;
    return rf_cluster_keys(root, err);
}

void rf_recovery_extend(const char *root, json_t *bundle)
{
    rf_autojson json_t *recovery = load(root);
    const char *node;
    json_t *ticket;
    rf_bundle_patch(bundle, json_object_get(recovery, "bundle"));
    json_object_foreach(json_object_get(bundle, "tickets"), node, ticket)
    {
        json_object_set_new(ticket, "expires", json_integer(time(NULL) + TICKET_SECONDS));
    }
}

int rf_recovery_finish(const char *root, rf_error **err)
{
    return rf_config_file_set(root, RF_CLUSTER_RECOVERY, NULL, 0, err);
}
