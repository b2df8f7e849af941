/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/harden/login_limit.h"

#include "base/core/file.h"
#include "base/core/ip.h"
#include "base/core/lock.h"
#include "base/core/memory.h"

#include <arpa/inet.h>
#include <string.h>

enum { FILE_MAX = 16 << 20, IPV4_MAPPED_PREFIX = 12, NETWORK_BYTES = 8 };

static char *key_of(const char *client)
{
    static const unsigned char mapped[IPV4_MAPPED_PREFIX] = {[10] = 0xff, [11] = 0xff};
    char text[INET6_ADDRSTRLEN];
    struct rf_ip ip;
    if (!rf_ip_parse(client, &ip))
        return rf_strdup("unknown");
    if (ip.family == RF_IPV4)
        return rf_strdup(inet_ntop(AF_INET, ip.bytes, text, sizeof(text)));
    if (memcmp(ip.bytes, mapped, sizeof(mapped)) == 0)
        return rf_strdup(inet_ntop(AF_INET, ip.bytes + sizeof(mapped), text, sizeof(text)));
    memset(ip.bytes + NETWORK_BYTES, 0, sizeof(ip.bytes) - NETWORK_BYTES);
    return rf_format("%s/64", inet_ntop(AF_INET6, ip.bytes, text, sizeof(text)));
}

/* {CLIENT: {"attempts", "at"}}, without expired entries and those from before the clock was set back. */
static json_t *load(const char *path, time_t now)
{
    rf_autojson json_t *stored = rf_json_load(path, FILE_MAX, NULL);
    json_t *clients = json_object(), *entry;
    const char *key;
    json_object_foreach(stored, key, entry)
    {
        if (llabs(now - rf_json_integer(entry, "at", 0)) < RF_LOGIN_BLOCK_SECONDS)
            json_object_set(clients, key, entry);
    }
    return clients;
}

static int lock_file(const char *path, struct rf_lock *lock, rf_error **err)
{
    rf_autofree char *directory = rf_format("%.*s", (int)(strrchr(path, '/') - path), path);
    rf_autofree char *name = rf_format("%s.lock", path);
    if (rf_make_dirs(directory, 0700, err) < 0)
        return -1;
    return rf_lock_take(name, "richtfest login-limit", NULL, NULL, lock, NULL, err);
}

static int save(const char *path, const json_t *clients, rf_error **err)
{
    return rf_json_save(path, clients, err);
}

long rf_login_attempt(const char *path, const char *client, time_t now, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (lock_file(path, &lock, err) < 0)
        return -1;
    rf_autofree char *key = key_of(client);
    rf_autojson json_t *clients = load(path, now);
    const json_t *entry = json_object_get(clients, key);
    const json_int_t attempts = rf_json_integer(entry, "attempts", 0);
    if (attempts >= RF_LOGIN_ATTEMPTS)
        return (long)(rf_json_integer(entry, "at", 0) + RF_LOGIN_BLOCK_SECONDS - now);
    json_object_set_new(clients, key, json_pack("{s:I,s:I}", "attempts", attempts + 1, "at", (json_int_t)now));
    return save(path, clients, err);
}

int rf_login_succeeded(const char *path, const char *client, time_t now, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (lock_file(path, &lock, err) < 0)
        return -1;
    rf_autofree char *key = key_of(client);
    rf_autojson json_t *clients = load(path, now);
    json_object_del(clients, key);
    return save(path, clients, err);
}

json_t *rf_login_blocked(const char *path, time_t now)
{
    rf_autojson json_t *clients = load(path, now);
    json_t *blocked = json_array(), *entry;
    const char *key;
    json_object_foreach(clients, key, entry)
    {
        if (rf_json_integer(entry, "attempts", 0) >= RF_LOGIN_ATTEMPTS)
            json_array_append_new(blocked, json_string(key));
    }
    return blocked;
}
