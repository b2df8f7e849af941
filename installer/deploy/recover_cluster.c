/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/deploy/recover_cluster.h"

#include "base/core/base64.h"
#include "base/core/config_file.h"
#include "base/core/ident.h"
#include "base/core/memory.h"
#include "postinstall/cluster/keys.h"
#include "postinstall/cluster/ticket.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <string.h>

struct source {
    const rf_profile *profile;
    const char *state_key, *ca_key;
};

static const struct rf_cluster_node *founder_of(const rf_profile *profile)
{
    const struct rf_cluster_node *first = rf_profile_cluster_node(profile, profile->cluster.id);
    return first ? first : profile->cluster.nodes;
}

bool rf_recover_founds(const rf_profile *profile)
{
    return strcmp(founder_of(profile)->id, profile->node.id) == 0;
}

/* A seed for rf_key_public. Free with rf_free_secret. */
static char *derive(const struct source *source, const char *purpose, const char *node)
{
    unsigned char seed[SHA256_DIGEST_LENGTH];
    rf_autosecret char *input =
        rf_format("richtfest recovery 1\n%s\n%s\n%s\n%s", purpose, source->profile->cluster.id, node, source->ca_key);
    if (!HMAC(EVP_sha256(), source->state_key, (int)strlen(source->state_key), (const unsigned char *)input,
              strlen(input), seed, NULL))
        abort();
    char *text = rf_base64_encode(seed, sizeof(seed));
    explicit_bzero(seed, sizeof(seed));
    return text;
}

static bool index_taken(const json_t *members, json_int_t index)
{
    const char *id;
    json_t *member;
    json_object_foreach((json_t *)members, id, member)
    {
        if (rf_json_integer(member, "index", 0) == index)
            return true;
    }
    return false;
}

/* A node keeps its `index` if it can, because its address in the mesh depends on it. */
static void add_member(json_t *bundle, const struct rf_cluster_node *node, json_int_t index)
{
    json_t *members = json_object_get(bundle, "members");
    if (json_object_get(members, node->id))
        return;
    for (json_int_t next = 1; index < 1 || index > RF_CLUSTER_NODES_MAX || index_taken(members, index); next++)
        index = next;
    json_object_set_new(members, node->id,
                        json_pack("{s:I,s:i,s:i,s:s}", "index", index, "generation", 1, "level", RF_CLUSTER_LEVEL,
                                  "endpoint", node->endpoint));
}

static json_t *ticket_entry(const struct source *source, const char *node)
{
    char id[RF_UUID_TEXT];
    rf_autosecret char *seed = derive(source, "ticket", node);
    rf_autofree char *key = rf_key_public(seed);
    rf_uuid_random(id);
    return json_pack("{s:s,s:s}", "id", id, "key", key);
}

static json_t *first_bundle(const struct source *source, const json_t *record)
{
    const rf_profile *profile = source->profile;
    json_t *bundle =
        json_pack("{s:{},s:{},s:{},s:O*,s:{s:O*}}", "members", "tickets", "guests", "settings",
                  json_object_get(record, "settings"), "secrets", "alerts", json_object_get(record, "alerts"));
    for (size_t i = 0; i < profile->cluster.nodes_count; i++) {
        const struct rf_cluster_node *node = &profile->cluster.nodes[i];
        const json_int_t index = rf_json_integer(json_object_get(record, "members"), node->id, 0);
        if (index)
            add_member(bundle, node, index);
        if (node != founder_of(profile))
            json_object_set_new(json_object_get(bundle, "tickets"), node->id, ticket_entry(source, node->id));
    }
    add_member(bundle, founder_of(profile), 0);
    return bundle;
}

static void add_ticket(const struct source *source, const char *host_seed, json_t *identity)
{
    const rf_profile *profile = source->profile;
    const struct rf_cluster_node *founder = founder_of(profile);
    rf_autosecret char *seed = derive(source, "ticket", profile->node.id);
    rf_autofree char *host_key = rf_key_public(host_seed), *key = rf_key_public(seed);
    /* Only the founder's record of the expiry counts. */
    const struct rf_ticket ticket = {profile->cluster.id,
                                     profile->node.id,
                                     founder->id,
                                     founder->endpoint,
                                     host_key,
                                     seed,
                                     time(NULL) + RF_TICKET_DAYS_MAX * 86400,
                                     NULL};
    rf_autosecret char *text = rf_ticket_text(&ticket);
    json_object_set_new(identity, "ticket", json_string(text));
    json_object_set_new(json_object_get(identity, "recovery"), "ticket_key", json_string(key));
}

void rf_recover_prepare(const rf_profile *profile, const char *state_key, json_t *identity)
{
    const char *ca_key = rf_json_string(json_object_get(identity, "files"), "ca/key.pem");
    const struct source source = {profile, state_key, ca_key ? ca_key : ""};
    const json_t *record = json_object_get(identity, "cluster");
    rf_autosecret char *host_seed = derive(&source, "host key", founder_of(profile)->id);
    json_t *recovery = json_pack("{s:s*}", "mesh_key", rf_json_string(record, "mesh_key"));
    json_object_set_new(identity, "recovery", recovery);
    if (rf_recover_founds(profile))
        json_object_update_new(recovery,
                               json_pack("{s:s,s:o}", "host_seed", host_seed, "bundle", first_bundle(&source, record)));
    else
        add_ticket(&source, host_seed, identity);
}

void rf_recover_place(const rf_profile *profile, json_t *identity, const char *guest, const char *node,
                      const char *address, json_t *restore)
{
    json_t *bundle = json_object_get(json_object_get(identity, "recovery"), "bundle");
    add_member(bundle, rf_profile_cluster_node(profile, node), 0);
    json_object_set_new(json_object_get(bundle, "guests"), guest,
                        json_pack("{s:s,s:s*,s:o*,s:o*}", "node", node, "address", address, "lost",
                                  restore ? json_true() : NULL, "restore", restore));
}

int rf_recover_write(const json_t *identity, const char *state, rf_error **err)
{
    const json_t *recovery = json_object_get(identity, "recovery");
    const char *ticket = rf_json_string(identity, "ticket");
    if (!recovery)
        return 0;
    rf_autosecret char *text = rf_json_text(recovery);
    if (rf_config_file_set(state, "/" RF_CLUSTER_RECOVERY_NAME, text, 0600, err) < 0)
        return -1;
    return ticket ? rf_config_file_set(state, &RF_CLUSTER_TICKET[strlen(RF_STATE_DIR)], ticket, 0600, err) : 0;
}
