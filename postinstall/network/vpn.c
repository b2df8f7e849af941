/* SPDX-License-Identifier: GPL-3.0-or-later */
/* networkd's files, and networkd. */
#include "postinstall/network/vpn.h"

#include "base/core/config_file.h"
#include "base/core/file.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/model/account.h"
#include "postinstall/model/revocations.h"
#include "postinstall/network/vpn_address.h"
#include "postinstall/network/vpn_key.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { APPEAR_SECONDS = 60, POLL_MS = 200, KEEPALIVE = 25, CONFIG_MAX = 1 << 20 };

#define ACCOUNT "systemd-network" /* who reads the node's key (systemd.netdev(5), PrivateKeyFile=) */
#define APPLIED RF_STATE_VPN "/applied"
#define NODE_KEY RF_STATE_VPN "/node.key"
#define PEER_SUFFIX ".peer"

static char *path_of(const rf_node_model *model, const char *path)
{
    return rf_node_path(model, "%s", path);
}

static char *peer_key_path(const rf_node_model *model, const struct rf_peer *peer)
{
    return rf_node_path(model, "%s/%s" PEER_SUFFIX, RF_STATE_VPN, peer->name);
}

static struct rf_subnet subnet_of(const rf_profile *profile)
{
    return rf_subnet_read(profile->access.vpn.subnet);
}

/* A line "KEY=NETWORK" for each network behind the peer. */
static void append_networks(char **text, const char *key, const struct rf_peer *peer)
{
    for (size_t i = 0; i < peer->networks.count; i++)
        rf_append(text, "%s=%s\n", key, peer->networks.items[i]);
}

void rf_vpn_digest(const rf_profile *profile, char ret_hex[RF_SHA256_HEX])
{
    rf_autofree char *text = rf_format("%s %u\n", profile->access.vpn.subnet, profile->access.vpn.port);
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++) {
        const struct rf_peer *peer = &profile->access.vpn.peers[i];
        rf_append(&text, "%s %s\n", peer->name, peer->public_key ? peer->public_key : "-");
        append_networks(&text, "network", peer);
    }
    rf_sha256(text, strlen(text), ret_hex);
}

char *rf_vpn_applied(const char *root)
{
    rf_autofree char *path = rf_format("%s%s", root, APPLIED);
    return rf_read_line(path);
}

/* The key in a file, or a new one that is written there. */
static int ready_key(const char *path, unsigned mode, char ret_key[RF_VPN_KEY], rf_error **err)
{
    char ignored[RF_VPN_KEY];
    rf_autosecret char *kept = rf_read_line(path);
    if (kept && rf_vpn_key_public(kept, ignored, NULL) == 0) {
        memcpy(ret_key, kept, RF_VPN_KEY);
        return 0;
    }
    if (rf_vpn_key_new(ret_key, err) < 0)
        return -1;
    rf_autosecret char *line = rf_format("%s\n", ret_key);
    return rf_write_file(path, line, strlen(line), mode, err);
}

/* The public key of a peer whose keys are there already; "" where they are not. */
static void public_of(const rf_node_model *model, const struct rf_peer *peer, char ret_public[RF_VPN_KEY])
{
    rf_autofree char *path = peer_key_path(model, peer);
    rf_autosecret char *key = peer->public_key ? NULL : rf_read_line(path);
    ret_public[0] = '\0';
    if (peer->public_key)
        memcpy(ret_public, peer->public_key, RF_VPN_KEY);
    else if (key)
        rf_vpn_key_public(key, ret_public, NULL);
}

/* In a cluster the leader generates the keys, and the other members receive them. */
static bool follower(const rf_node_model *model)
{
    return model->cluster && model->cluster->leader && model->cluster->leader != model->cluster->self;
}

static bool is_revoked(const rf_node_model *model, const struct rf_peer *peer)
{
    char public[RF_VPN_KEY];
    public_of(model, peer, public);
    return rf_revocations_has_key(model, public);
}

char *rf_vpn_peer_key(const rf_node_model *model, const struct rf_peer *peer)
{
    char public[RF_VPN_KEY];
    public_of(model, peer, public);
    return rf_strdup(public);
}

static bool is_blocked(const rf_node_model *model, const struct rf_peer *peer)
{
    rf_autofree char *key = rf_vpn_peer_key(model, peer);
    return (peer->user && rf_revocations_block(model, peer->user, key)) || is_revoked(model, peer);
}

/* A revoked key that this node has generated is replaced. */
static bool needs_new_key(const rf_node_model *model, const struct rf_peer *peer)
{
    return !peer->public_key && !follower(model) && is_revoked(model, peer);
}

/* "" if the node has no key yet. */
static void server_public(const rf_node_model *model, char ret_public[RF_VPN_KEY])
{
    rf_autofree char *path = path_of(model, NODE_KEY);
    rf_autosecret char *key = rf_read_line(path);
    if (!key || rf_vpn_key_public(key, ret_public, NULL) < 0)
        ret_public[0] = '\0';
}

static bool needs_new_server_key(const rf_node_model *model)
{
    char public[RF_VPN_KEY];
    server_public(model, public);
    return !follower(model) && rf_revocations_has_key(model, public);
}

/* Makes a key received from the leader count as a change of the interface. */
static void append_server_key(char **text, const rf_node_model *model)
{
    char public[RF_VPN_KEY];
    server_public(model, public);
    if (model->cluster && *public)
        rf_append(text, "# Public key: %s\n", public);
}

static char *netdev_text(const rf_node_model *model)
{
    const rf_profile *profile = model->profile;
    char *text = rf_format("# Written by richtfest; changes are overwritten.\n"
                           "[NetDev]\n"
                           "Name=" RF_VPN_INTERFACE "\n"
                           "Kind=wireguard\n"
                           "\n"
                           "[WireGuard]\n"
                           "PrivateKeyFile=" NODE_KEY "\n"
                           "ListenPort=%u\n",
                           profile->access.vpn.port);
    append_server_key(&text, model);
    rf_autovpnaddresses char **addresses = rf_vpn_addresses(model);
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++) {
        char public[RF_VPN_KEY];
        if (is_blocked(model, &profile->access.vpn.peers[i]))
            continue;
        public_of(model, &profile->access.vpn.peers[i], public);
        rf_append(&text, "\n# %s\n[WireGuardPeer]\nPublicKey=%s\nAllowedIPs=%s/32\n", profile->access.vpn.peers[i].name,
                  public, addresses[i]);
        append_networks(&text, "AllowedIPs", &profile->access.vpn.peers[i]);
    }
    return text;
}

static char *network_text(const rf_node_model *model)
{
    struct rf_subnet subnet = subnet_of(model->profile);
    rf_autofree char *address = rf_subnet_node(&subnet);
    char *text = rf_format("# Written by richtfest; changes are overwritten.\n"
                           "[Match]\n"
                           "Name=" RF_VPN_INTERFACE "\n"
                           "\n"
                           "[Link]\n"
                           "RequiredForOnline=no\n%s"
                           "\n"
                           "[Network]\n"
                           "Address=%s/%u\n",
                           model->cluster ? "ActivationPolicy=always-down\n" : "", /* overridden by the front role */
                           address, subnet.prefix);
    for (size_t i = 0; i < model->profile->access.vpn.peers_count; i++)
        append_networks(&text, "\n[Route]\nDestination", &model->profile->access.vpn.peers[i]);
    return text;
}

static bool holds(const rf_node_model *model, const char *file, const char *wanted)
{
    rf_autofree char *path = path_of(model, file), *text = NULL;
    return rf_exists(path) && rf_read_file(path, strlen(wanted) + 1, &text, NULL, NULL) == 0 &&
           strcmp(text, wanted) == 0;
}

static bool interface_there(const rf_node_model *model)
{
    rf_autofree char *path = rf_node_path(model, "/sys/class/net/" RF_VPN_INTERFACE);
    return rf_exists(path);
}

static bool keys_there(const rf_node_model *model)
{
    bool all = !needs_new_server_key(model);
    for (size_t i = 0; i < model->profile->access.vpn.peers_count; i++) {
        char public[RF_VPN_KEY];
        public_of(model, &model->profile->access.vpn.peers[i], public);
        all = all && *public && !needs_new_key(model, &model->profile->access.vpn.peers[i]);
    }
    return all;
}

/* Such a member configures the VPN in a later run, at the latest when it becomes the leader. */
static bool awaits_keys(const rf_node_model *model)
{
    rf_autofree char *node_key = path_of(model, NODE_KEY);
    return follower(model) && !(rf_exists(node_key) && keys_there(model));
}

static enum rf_probe vpn_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const rf_node_model *model = arg;
    rf_autofree char *applied = rf_vpn_applied(model->root), *path = path_of(model, RF_VPN_NETDEV);
    if (!rf_node_vpn(model))
        return rf_exists(path) || interface_there(model) ? RF_PROBE_TODO : RF_PROBE_DONE;
    if (awaits_keys(model))
        return RF_PROBE_DONE;
    char digest[RF_SHA256_HEX];
    rf_vpn_digest(model->profile, digest);
    rf_autofree char *netdev = netdev_text(model), *network = network_text(model);
    bool done = applied && strcmp(applied, digest) == 0 && keys_there(model) && rf_vpn_addresses_kept(model) &&
                holds(model, RF_VPN_NETDEV, netdev) && holds(model, RF_VPN_NETWORK, network) && interface_there(model);
    return done ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* A key or an address of a peer that the profile no longer has; peers' names have no dot. */
static bool of_former_peer(const rf_profile *profile, const char *file)
{
    const char *suffix = strrchr(file, '.');
    if (!suffix || (strcmp(suffix, PEER_SUFFIX) != 0 && strcmp(suffix, RF_VPN_ADDRESS_SUFFIX) != 0))
        return false;
    const size_t length = (size_t)(suffix - file);
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++) {
        const char *name = profile->access.vpn.peers[i].name;
        if (strlen(name) == length && strncmp(name, file, length) == 0)
            return false;
    }
    return true;
}

/* Its address is another one's then. */
static int remove_old_keys(const rf_node_model *model, rf_error **err)
{
    rf_autofree char *state = path_of(model, RF_STATE_VPN);
    rf_autodir DIR *entries = opendir(state);
    for (struct dirent *entry; entries && (entry = readdir(entries));) {
        if (of_former_peer(model->profile, entry->d_name) && unlinkat(dirfd(entries), entry->d_name, 0) < 0)
            return rf_fail_errno(err, RF_FAILED, errno, "cannot remove %s/%s", state, entry->d_name);
    }
    return 0;
}

static int make_keys(const rf_node_model *model, rf_error **err)
{
    struct rf_account account;
    char key[RF_VPN_KEY];
    rf_autofree char *state = path_of(model, RF_STATE_VPN), *node_key = path_of(model, NODE_KEY);
    if (needs_new_server_key(model) && rf_remove_file(node_key, err) < 0)
        return -1;
    if (rf_account_find(model, ACCOUNT, &account, err) < 0 || rf_make_dirs(state, 0750, err) < 0 ||
        rf_account_give(state, 0, account.gid, err) < 0 || ready_key(node_key, 0640, key, err) < 0 ||
        rf_account_give(node_key, 0, account.gid, err) < 0 || remove_old_keys(model, err) < 0)
        return -1;
    if (model->cluster && (chmod(state, 0750) < 0 || chmod(node_key, 0640) < 0))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot make %s readable for networkd", node_key);
    for (size_t i = 0; i < model->profile->access.vpn.peers_count; i++) {
        const struct rf_peer *peer = &model->profile->access.vpn.peers[i];
        rf_autofree char *path = peer_key_path(model, peer);
        if (needs_new_key(model, peer) && rf_remove_file(path, err) < 0)
            return -1;
        if (!peer->public_key && ready_key(path, 0600, key, err) < 0)
            return -1;
    }
    explicit_bzero(key, sizeof(key));
    return rf_vpn_addresses_keep(model, err);
}

static int remove_file(const rf_node_model *model, const char *file, rf_error **err)
{
    rf_autofree char *path = path_of(model, file);
    return rf_remove_file(path, err);
}

/* networkd does not change an interface of this kind that is there: it is taken away first (networkctl(1), "reload"). */
static int renew_interface(struct rf_step_env *env, const rf_node_model *model, rf_error **err)
{
    struct rf_command away = {.argv = RF_ARGV("networkctl", "delete", RF_VPN_INTERFACE)};
    rf_autoresult struct rf_result ignored = {0};
    if (interface_there(model) && rf_run(env->runner, &away, &ignored, err) < 0)
        return -1;
    return rf_run_argv(env->runner, RF_ARGV("networkctl", "reload"), err);
}

static int write_text(const rf_node_model *model, const char *file, const char *text, unsigned mode, rf_error **err)
{
    rf_autofree char *path = path_of(model, file);
    return rf_write_file(path, text, strlen(text), mode, err);
}

static int take_away(struct rf_step_env *env, const rf_node_model *model, rf_error **err)
{
    if (remove_old_keys(model, err) < 0 || remove_file(model, APPLIED, err) < 0 ||
        remove_file(model, RF_VPN_NETDEV, err) < 0 || remove_file(model, RF_VPN_NETWORK, err) < 0)
        return -1;
    return renew_interface(env, model, err);
}

static int wait_for_interface(const rf_node_model *model, rf_error **err)
{
    double deadline = rf_now() + APPEAR_SECONDS;
    while (!interface_there(model)) {
        if (rf_now() > deadline)
            return rf_fail(err, RF_FAILED, "interface %s did not appear (see: journalctl -u systemd-networkd)",
                           RF_VPN_INTERFACE);
        usleep(POLL_MS * 1000);
    }
    return 0;
}

static int vpn_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    char digest[RF_SHA256_HEX];
    if (!rf_node_vpn(model))
        return take_away(env, model, err);
    if (remove_file(model, APPLIED, err) < 0 || make_keys(model, err) < 0)
        return -1;
    rf_autofree char *netdev = netdev_text(model), *network = network_text(model);
    rf_vpn_digest(model->profile, digest);
    if (write_text(model, RF_VPN_NETDEV, netdev, 0644, err) < 0 ||
        write_text(model, RF_VPN_NETWORK, network, 0644, err) < 0 || renew_interface(env, model, err) < 0 ||
        wait_for_interface(model, err) < 0)
        return -1;
    return write_text(model, APPLIED, digest, 0600, err);
}

const struct rf_step_ops rf_step_vpn = {"vpn", vpn_probe, vpn_apply, NULL};

static char *installed_text(const char *root, const char *file)
{
    rf_autofree char *path = rf_format("%s%s", root, file);
    char *text = NULL;
    return rf_read_file(path, CONFIG_MAX, &text, NULL, NULL) < 0 ? NULL : text;
}

char *rf_vpn_peer_in_force(const char *root, const char *address)
{
    rf_autofree char *netdev = installed_text(root, RF_VPN_NETDEV), *network = installed_text(root, RF_VPN_NETWORK);
    rf_autofree char *port = rf_config_value(netdev, "ListenPort"), *node = rf_config_value(network, "Address");
    for (const char *cursor = netdev; port && node;) {
        rf_autofree char *key = rf_config_next(&cursor, "PublicKey");
        rf_autofree char *allowed = key ? rf_config_next(&cursor, "AllowedIPs") : NULL;
        if (!allowed)
            break;
        if (rf_ip_equal(allowed, address))
            return rf_format("%s %s %.*s %s", key, address, (int)strcspn(node, "/"), node, port);
    }
    return NULL;
}

/* The keys are taken from the installed file, because a revoked one may have been replaced in the state. */
static int drop_revoked(const rf_node_model *model, rf_runner *runner, const char *netdev, rf_error **err)
{
    for (int dropped = 0;;) {
        rf_autofree char *key = rf_config_next(&netdev, "PublicKey");
        if (!key)
            return dropped;
        if (!rf_revocations_has_key(model, key))
            continue;
        if (rf_run_argv(runner, RF_ARGV("wg", "set", RF_VPN_INTERFACE, "peer", key, "remove"), err) < 0)
            return -1;
        dropped++;
    }
}

/* 1 if the peer was dropped or added. */
static int follow_user(const rf_node_model *model, rf_runner *runner, const char *netdev, size_t index, rf_error **err)
{
    const struct rf_peer *peer = &model->profile->access.vpn.peers[index];
    char public[RF_VPN_KEY] = "";
    if (peer->user)
        public_of(model, peer, public);
    const bool installed = strstr(netdev, public);
    if (!*public || installed != is_blocked(model, peer))
        return 0;
    rf_autovpnaddresses char **addresses = rf_vpn_addresses(model);
    const char *const *add = RF_ARGV("wg", "set", RF_VPN_INTERFACE, "peer", public, "allowed-ips", addresses[index]);
    const char *const *drop = RF_ARGV("wg", "set", RF_VPN_INTERFACE, "peer", public, "remove");
    return rf_run_argv(runner, installed ? drop : add, err) < 0 ? -1 : 1;
}

/* After a revocation the step `vpn` must run, because the new file may have a key that the interface lacks. */
int rf_vpn_follow_revocations(const rf_node_model *model, rf_runner *runner, rf_error **err)
{
    rf_autofree char *installed = installed_text(model->root, RF_VPN_NETDEV);
    if (!rf_node_vpn(model) || !installed || !interface_there(model))
        return 0;
    int changes = drop_revoked(model, runner, installed, err);
    if (changes < 0 || (changes && remove_file(model, APPLIED, err) < 0))
        return -1;
    for (size_t i = 0; i < model->profile->access.vpn.peers_count; i++) {
        const int changed = follow_user(model, runner, installed, i, err);
        if (changed < 0)
            return -1;
        changes += changed;
    }
    rf_autofree char *netdev = changes ? netdev_text(model) : NULL;
    return changes ? write_text(model, RF_VPN_NETDEV, netdev, 0644, err) : 0;
}

const struct rf_peer *rf_vpn_peer_named(const rf_profile *profile, const char *name, rf_error **err)
{
    rf_autofree char *known = NULL;
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++) {
        if (strcasecmp(profile->access.vpn.peers[i].name, name) == 0)
            return &profile->access.vpn.peers[i];
        rf_append(&known, "%s%s", known ? ", " : "", profile->access.vpn.peers[i].name);
    }
    rf_fail(err, RF_USAGE, "there is no peer '%s'; the profile has %s", name, known ? known : "none");
    return NULL;
}

int rf_vpn_revoke(const rf_node_model *model, const struct rf_peer *peer, rf_error **err)
{
    char public[RF_VPN_KEY];
    public_of(model, peer, public);
    if (!*public)
        return rf_fail(err, RF_FAILED, "this node has no key of peer %s, so it cannot revoke it", peer->name);
    return rf_revocations_add_key(model, public, err);
}

int rf_vpn_revoke_generated(const rf_node_model *model, rf_error **err)
{
    char public[RF_VPN_KEY];
    for (size_t i = 0; i < model->profile->access.vpn.peers_count; i++) {
        const struct rf_peer *peer = &model->profile->access.vpn.peers[i];
        public_of(model, peer, public);
        if (!peer->public_key && *public && rf_revocations_add_key(model, public, err) < 0)
            return -1;
    }
    server_public(model, public);
    return *public ? rf_revocations_add_key(model, public, err) : 0;
}

char *rf_vpn_peers_kept(const char *root, const rf_profile *profile)
{
    const rf_node_model model = {.profile = profile, .root = (char *)root};
    const struct rf_subnet subnet = subnet_of(profile);
    rf_autofree char *node = rf_subnet_node(&subnet);
    rf_autovpnaddresses char **addresses = rf_vpn_addresses(&model);
    char *text = rf_strdup("");
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++) {
        char public[RF_VPN_KEY];
        public_of(&model, &profile->access.vpn.peers[i], public);
        if (*public && !is_blocked(&model, &profile->access.vpn.peers[i]))
            rf_append(&text, "%s %s %s %u\n", public, addresses[i], node, profile->access.vpn.port);
    }
    return text;
}

/* The resolver for peers: a directory that answers them; it forwards what it does not know. NULL: none does. */
static const struct rf_node_guest *resolver(const rf_node_model *model)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        if (guest->zone && rf_recipe_opens_to_vpn(guest->recipe, 53))
            return guest;
    }
    return NULL;
}

bool rf_vpn_uses_node_dns(const rf_node_model *model)
{
    bool limited = false;
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        limited |= guest->published && rf_sources_have(&guest->asked->public.from, RF_SOURCE_VPN);
    return limited && !resolver(model);
}

char *rf_vpn_endpoint(const rf_node_model *model)
{
    if (model->profile->access.vpn.endpoint)
        return rf_strdup(model->profile->access.vpn.endpoint);
    const char *host = follower(model) ? model->cluster->leader->endpoint : model->profile->node.hostname;
    return strchr(host, ':') ? rf_format("[%s]", host) : rf_strdup(host);
}

static char *peer_text(const rf_node_model *model, size_t index, const char *private_key, const char *node_public)
{
    const rf_profile *profile = model->profile;
    struct rf_subnet subnet = subnet_of(profile);
    rf_autofree char *node = rf_subnet_node(&subnet);
    rf_autovpnaddresses char **addresses = rf_vpn_addresses(model);
    const struct rf_node_guest *dns = resolver(model);
    rf_autofree char *endpoint = rf_vpn_endpoint(model);
    char *text = rf_format("[Interface]\n# %s at %s\n", profile->access.vpn.peers[index].name, profile->node.id);
    if (private_key)
        rf_append(&text, "PrivateKey = %s\n", private_key);
    else
        rf_append(&text, "# PrivateKey = the one that belongs to %s\n", profile->access.vpn.peers[index].public_key);
    rf_append(&text, "Address = %s/32\n", addresses[index]);
    if (dns && profile->access.vpn.peers[index].networks.count) /* an office must resolve names without the tunnel */
        rf_append(&text, "# Forward the DNS zone %s to %s.\n", dns->zone, dns->address);
    else if (dns)
        rf_append(&text, "DNS = %s, %s\n", dns->address, dns->zone);
    else if (rf_vpn_uses_node_dns(model) && !profile->access.vpn.peers[index].networks.count)
        rf_append(&text, "DNS = %s\n", node);
    rf_append(&text, "\n[Peer]\nPublicKey = %s\nEndpoint = %s:%u\nAllowedIPs = %s, %s/32\nPersistentKeepalive = %d\n",
              node_public, endpoint, profile->access.vpn.port, profile->network.guests.subnet, node, KEEPALIVE);
    return text;
}

int rf_vpn_peer_text(const rf_node_model *model, const char *name, char **ret_text, rf_error **err)
{
    const rf_profile *profile = model->profile;
    rf_autofree char *node_key = path_of(model, NODE_KEY);
    char node_public[RF_VPN_KEY];
    const struct rf_peer *peer = rf_vpn_peer_named(profile, name, err);
    if (!peer)
        return -1;
    if (is_revoked(model, peer))
        return rf_fail(err, RF_FAILED, "the key of %s is revoked; %s", name,
                       peer->public_key ? "change its `public_key`" : "'richtfest apply --node' generates a new one");
    rf_autofree char *path = peer_key_path(model, peer);
    rf_autosecret char *node_private = rf_read_line(node_key), *key = peer->public_key ? NULL : rf_read_line(path);
    if (!node_private || (!key && !peer->public_key))
        return rf_fail(err, RF_FAILED, "the keys of %s are missing; run 'richtfest apply --node' to create them", name);
    if (rf_vpn_key_public(node_private, node_public, err) < 0)
        return rf_wrap(err, "%s", node_key);
    *ret_text = peer_text(model, (size_t)(peer - profile->access.vpn.peers), key, node_public);
    return 0;
}
