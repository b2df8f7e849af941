/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/keys.h"

#include "base/core/base64.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/private.h"
#include "postinstall/network/vpn_key.h"

#include <arpa/inet.h>
#include <errno.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <string.h>

enum { KEY_BYTES = 32, PUBLIC_BLOB_BYTES = 51, CIPHER_BLOCK = 8 };

/* SSH wire format (RFC 4251, section 5). The largest message here has 234 bytes. */
struct wire {
    unsigned char bytes[256];
    size_t size;
};

static void wipe(struct wire *wire)
{
    explicit_bzero(wire, sizeof(*wire));
}
#define autowire RF_CLEANUP(wipe)

static void put(struct wire *wire, const void *data, size_t size)
{
    memcpy(wire->bytes + wire->size, data, size);
    wire->size += size;
}

static void put_number(struct wire *wire, size_t number)
{
    const uint32_t big_endian = htonl((uint32_t)number);
    put(wire, &big_endian, sizeof(big_endian));
}

static void put_string(struct wire *wire, const void *data, size_t size)
{
    put_number(wire, size);
    put(wire, data, size);
}

static void put_text(struct wire *wire, const char *text)
{
    put_string(wire, text, strlen(text));
}

/* `pair` gets the seed followed by the public key, `blob` the public key as SSH encodes it. */
static bool derive(const char *seed, struct wire *pair, struct wire *blob)
{
    size_t size = 0;
    unsigned char public_key[KEY_BYTES];
    rf_autofree char *bytes = rf_base64_decode(seed, &size);
    if (size != KEY_BYTES)
        return false;
    put(pair, bytes, KEY_BYTES);
    explicit_bzero(bytes, KEY_BYTES);
    EVP_PKEY *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, pair->bytes, KEY_BYTES);
    const bool derived = key && EVP_PKEY_get_raw_public_key(key, public_key, &size) == 1;
    EVP_PKEY_free(key);
    if (!derived)
        return false;
    put(pair, public_key, KEY_BYTES);
    put_text(blob, RF_SSH_KEY_TYPE);
    put_string(blob, public_key, KEY_BYTES);
    return true;
}

char *rf_key_seed_new(void)
{
    autowire struct wire seed = {0};
    if (RAND_priv_bytes(seed.bytes, KEY_BYTES) != 1)
        abort();
    return rf_base64_encode(seed.bytes, KEY_BYTES);
}

char *rf_key_public(const char *seed)
{
    autowire struct wire pair = {0}, blob = {0};
    rf_autofree char *text = derive(seed, &pair, &blob) ? rf_base64_encode(blob.bytes, blob.size) : NULL;
    return text ? rf_format(RF_SSH_KEY_TYPE " %s", text) : NULL;
}

/* OpenSSH's PROTOCOL.key. ssh-keygen cannot import a seed, and a whole key file would make tickets too long. */
int rf_key_write(const char *seed, const char *path, rf_error **err)
{
    static const char magic[] = "openssh-key-v1", label[] = "OPENSSH PRIVATE KEY";
    autowire struct wire pair = {0}, blob = {0}, secret = {0}, file = {0};
    if (!derive(seed, &pair, &blob))
        return rf_fail(err, RF_FAILED, "cannot derive an Ed25519 key for %s", path);
    put_number(&secret, 0); /* two equal check numbers */
    put_number(&secret, 0);
    put(&secret, blob.bytes, blob.size);
    put_string(&secret, pair.bytes, pair.size);
    put_text(&secret, ""); /* comment */
    for (unsigned char padding = 1; secret.size % CIPHER_BLOCK; padding++)
        put(&secret, &padding, 1);
    put(&file, magic, sizeof(magic));
    put_text(&file, "none"); /* cipher */
    put_text(&file, "none"); /* key derivation */
    put_text(&file, "");     /* its options */
    put_number(&file, 1);    /* number of keys */
    put_string(&file, blob.bytes, blob.size);
    put_string(&file, secret.bytes, secret.size);
    rf_autosecret char *body = rf_base64_encode(file.bytes, file.size);
    rf_autosecret char *text = rf_format("-----BEGIN %s-----\n%s\n-----END %s-----\n", label, body, label);
    return rf_write_file(path, text, strlen(text), 0600, err);
}

static size_t decoded_size(const char *text)
{
    size_t size = 0;
    free(rf_base64_decode(text, &size));
    return size;
}

bool rf_key_is_ssh(const char *text)
{
    static const char start[] = RF_SSH_KEY_TYPE " AAAAC3NzaC1lZDI1NTE5AAAAI";
    return text && rf_starts_with(text, start) && decoded_size(text + sizeof(RF_SSH_KEY_TYPE)) == PUBLIC_BLOB_BYTES;
}

bool rf_key_is_mesh(const char *text)
{
    return decoded_size(text) == KEY_BYTES;
}

bool rf_cluster_encrypted(const char *root)
{
    rf_autofree char *path = rf_format("%s" RF_STATE_PRIVATE "/guests", root);
    return rf_private_locked(root) || rf_exists(path);
}

static int make_directory(const char *root, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_STATE_CLUSTER, root);
    rf_autofree char *encrypted = rf_format("%s" RF_STATE_PRIVATE "/cluster", root);
    if (!rf_cluster_encrypted(root))
        return rf_make_dirs(path, 0700, err);
    if (rf_private_there(root, err) < 0 || rf_make_dirs(encrypted, 0700, err) < 0)
        return -1;
    if (symlink("private/cluster", path) < 0 && errno != EEXIST)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create the link %s", path);
    return 0;
}

/* The public half is written last: a key without it has never been used. */
static char *ssh_key(const char *root, const char *file, rf_error **err)
{
    rf_autofree char *path = rf_format("%s%s", root, file), *public_path = rf_format("%s.pub", path);
    rf_autofree char *known = rf_read_line(public_path);
    if (rf_key_is_ssh(known) && rf_exists(path))
        return RF_STEAL(known);
    rf_autosecret char *seed = rf_key_seed_new();
    if (rf_remove_file(public_path, err) < 0 || rf_key_write(seed, path, err) < 0)
        return NULL;
    rf_autofree char *key = rf_key_public(seed), *line = rf_format("%s\n", key);
    return rf_write_file(public_path, line, strlen(line), 0644, err) < 0 ? NULL : RF_STEAL(key);
}

static int mesh_key(const char *root, char ret_public[RF_VPN_KEY], rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_CLUSTER_MESH_KEY, root);
    rf_autosecret char *known = rf_read_line(path), *key = rf_alloc(RF_VPN_KEY);
    if (known)
        return rf_vpn_key_public(known, ret_public, err);
    if (rf_vpn_key_new(key, err) < 0 || rf_vpn_key_public(key, ret_public, err) < 0)
        return -1;
    rf_autosecret char *line = rf_format("%s\n", key);
    return rf_write_file(path, line, strlen(line), 0600, err);
}

json_t *rf_cluster_keys(const char *root, rf_error **err)
{
    char mesh[RF_VPN_KEY];
    if (make_directory(root, err) < 0 || mesh_key(root, mesh, err) < 0)
        return NULL;
    rf_autofree char *host = ssh_key(root, RF_CLUSTER_HOST_KEY, err);
    rf_autofree char *client = host ? ssh_key(root, RF_CLUSTER_CLIENT_KEY, err) : NULL;
    return client ? json_pack("{s:s,s:s,s:s}", "host_key", host, "client_key", client, "mesh_key", mesh) : NULL;
}
