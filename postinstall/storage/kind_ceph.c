/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The kind ceph: RBD images, on the nodes or in another cluster. The kernel maps them, so QEMU holds no key. */
#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/storage/ceph_client.h"
#include "postinstall/storage/ceph_fence.h"
#include "profiles/schema/profile.h"

#include <inttypes.h>
#include <string.h>

enum { KEY_LENGTH = 40 };

#define BASE64 "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

static int configure_client(const json_t *pool, const char *password, rf_error **err)
{
    rf_autofree char *configuration = rf_ceph_file(pool, "conf"), *keyring = rf_ceph_file(pool, "keyring");
    rf_autofree char *text =
        rf_format("[global]\nmon_host = %s\nkeyring = %s\n", rf_json_field(pool, "server"), keyring);
    rf_autosecret char *key = rf_format("[client.%s]\nkey = %s\n", rf_json_field(pool, "user"), password);
    if (!rf_exists("/usr/bin/rbd"))
        return rf_fail(err, RF_FAILED,
                       "this node has no Ceph client; deploy an ISO from 'richtfest image build --with ceph'");
    /* Ceph would quote a malformed key in its message. */
    if (strlen(password) != KEY_LENGTH || strncmp(password, "AQ", 2) != 0 ||
        strcmp(password + strspn(password, BASE64), "==") != 0)
        return rf_fail(err, RF_FAILED, "the key is not of type aes, as 'ceph auth get-key client.%s' prints it",
                       rf_json_field(pool, "user"));
    return rf_config_file_set("", keyring, key, 0600, err) < 0 ? -1
                                                               : rf_config_file_set("", configuration, text, 0600, err);
}

static int connect_cluster(const json_t *pool, const char *password, rf_error **err)
{
    if (!rf_ceph_is_own(pool))
        return configure_client(pool, password, err);
    return rf_exists(RF_CEPH_RUN) ? 0 : rf_fail(err, RF_FAILED, "Ceph has not been started on this node");
}

/* Several nodes may use one Ceph pool. */
static char *token_object(const json_t *pool)
{
    return rf_format("%s.token", rf_json_field(pool, "prefix"));
}

static char *token(const json_t *pool, rf_error **err)
{
    rf_autofree char *object = token_object(pool);
    return rf_ceph_read(pool, RF_ARGV("rados", "get", object, "-"), err);
}

static int mark(const json_t *pool, const char *former, bool consent, rf_error **err)
{
    rf_autofree char *object = token_object(pool);
    (void)former, (void)consent;
    return rf_ceph_change(pool, RF_ARGV("rados", "put", object, "-"), rf_json_field(pool, "token"), err);
}

static json_t *list(const json_t *pool, rf_error **err)
{
    rf_autojson json_t *names =
        rf_ceph_query(pool, RF_ARGV("rbd", "list", "--pool", rf_json_field(pool, "ceph_pool")), err);
    if (!names || !rf_pool_shared(pool))
        return RF_STEAL(names);
    rf_autojson json_t *own = rf_ceph_assigned(pool, err);
    for (size_t i = json_array_size(names); i--;)
        if (!json_object_get(own, json_string_value(json_array_get(names, i))))
            json_array_remove(names, i);
    return own ? RF_STEAL(names) : NULL;
}

static char *directory(const json_t *pool)
{
    return rf_format("/dev/rbd/%s", rf_json_field(pool, "ceph_pool"));
}

static char *device_of(const json_t *pool, const char *volume)
{
    return rf_format("/dev/rbd/%s/%s", rf_json_field(pool, "ceph_pool"), volume);
}

static int map(const json_t *pool, const char *volume, rf_error **err)
{
    rf_autofree char *device = device_of(pool, volume);
    /* The mesh is encrypted already. */
    const char *options = rf_ceph_is_own(pool) ? "noshare,ms_mode=prefer-crc" : "noshare,ms_mode=secure";
    if (!rf_exists(device) &&
        rf_ceph_change(pool, RF_ARGV("rbd", "device", "map", "--options", options, volume), NULL, err) < 0)
        return -1;
    return rf_pool_shared(pool) ? rf_ceph_register(pool, device, err) : 0;
}

/* A node that seized a volume before this one had registered could not fence it. */
static int unmap_seized(const json_t *pool, const json_t *volumes, rf_error **err)
{
    rf_autojson json_t *own = rf_ceph_assigned(pool, err);
    for (size_t i = 0; own && i < json_array_size(volumes); i++) {
        const char *volume = json_string_value(json_array_get(volumes, i));
        rf_autofree char *device = device_of(pool, volume);
        if (!json_object_get(own, volume) && rf_ceph_unmap(pool, device, err) < 0)
            return -1;
    }
    return own ? 0 : -1;
}

/* An image whose creation or removal was interrupted cannot be mapped, and must not keep the other guests off. */
static int activate(const json_t *pool, rf_error **err)
{
    rf_autojson json_t *volumes = rf_pool_volumes(pool, err);
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const char *volume = json_string_value(json_array_get(volumes, i));
        rf_autoerror rf_error *error = NULL;
        rf_autofree char *why = map(pool, volume, &error) < 0 ? rf_error_text(error) : NULL;
        if (why && !strstr(why, "(2) No such file"))
            return rf_fail(err, RF_FAILED, "%s", why);
    }
    if (!volumes)
        return -1;
    return rf_pool_shared(pool) ? unmap_seized(pool, volumes, err) : 0;
}

static int create(const json_t *pool, const char *volume, uint64_t mebibytes, rf_error **err)
{
    rf_autofree char *size = rf_format("--size=%" PRIu64 "M", mebibytes);
    const char *features = "--image-feature=layering,exclusive-lock,object-map"; /* the kernel lacks some others */
    if (rf_pool_shared(pool) && rf_ceph_assign(pool, volume, true, err) < 0)
        return -1;
    return rf_ceph_change(pool, RF_ARGV("rbd", "create", features, size, volume), NULL, err) < 0
               ? -1
               : map(pool, volume, err);
}

static int grow(const json_t *pool, const char *volume, uint64_t mebibytes, rf_error **err)
{
    rf_autofree char *size = rf_format("--size=%" PRIu64 "M", mebibytes);
    return rf_ceph_change(pool, RF_ARGV("rbd", "resize", "--no-progress", size, volume), NULL, err);
}

static int remove_volume(const json_t *pool, const char *volume, rf_error **err)
{
    rf_autofree char *device = device_of(pool, volume);
    if (rf_ceph_unmap(pool, device, err) < 0 ||
        rf_ceph_change(pool, RF_ARGV("rbd", "remove", "--no-progress", volume), NULL, err) < 0)
        return -1;
    return rf_pool_shared(pool) ? rf_ceph_assign(pool, volume, false, err) : 0;
}

static char *owner_object(const json_t *pool, const char *guest)
{
    return rf_format("%s.%s.owner", rf_json_field(pool, "prefix"), guest);
}

static char *read_owner(const json_t *pool, const char *guest, rf_error **err)
{
    rf_autofree char *object = owner_object(pool, guest);
    return rf_ceph_read(pool, RF_ARGV("rados", "get", object, "-"), err);
}

static int write_owner(const json_t *pool, const char *guest, const char *text, rf_error **err)
{
    rf_autofree char *object = owner_object(pool, guest);
    return rf_ceph_change(pool, RF_ARGV("rados", "put", object, "-"), text, err);
}

/* Mapping comes last: a new client has the OSD map with the blocklist, and makes each OSD that it uses fetch that. */
static int attach(const json_t *pool, const char *device, enum rf_attach mode, rf_error **err)
{
    const char *volume = strrchr(device, '/') + 1;
    if ((mode != RF_ATTACH_JOIN && rf_ceph_assign(pool, volume, true, err) < 0) ||
        (mode == RF_ATTACH_SEIZE && rf_ceph_fence(pool, device, err) < 0))
        return -1;
    return map(pool, volume, err);
}

/* Ceph calls itself healthy again once it has marked a dead disk out. NULL if nothing is missing. */
static const char *missing_redundancy(const json_t *pool, const json_t *status)
{
    rf_autojson json_t *settings =
        rf_ceph_query(pool, RF_ARGV("ceph", "osd", "pool", "get", rf_json_field(pool, "ceph_pool"), "all"), NULL);
    if (!settings || rf_ceph_too_few_copies(settings))
        return settings ? rf_ceph_too_few_copies(settings) : "its settings cannot be read";
    const json_t *osds = json_object_get(status, "osdmap");
    if (rf_json_integer(osds, "num_in_osds", 0) < rf_json_integer(osds, "num_osds", 0))
        return "an OSD is out, as 'sudo ceph osd tree' shows";
    return rf_json_integer(json_object_get(status, "monmap"), "num_mons", 0) < RF_CEPH_COPIES
               ? "it has too few monitors"
               : NULL;
}

/* The other warnings of an external cluster are for its operator. */
static void add_health(const json_t *pool, const json_t *status, struct rf_pool_usage *usage)
{
    rf_autofree char *text = rf_ceph_is_own(pool) ? rf_strdup(missing_redundancy(pool, status)) : NULL;
    const json_t *health = json_object_get(status, "health");
    usage->degraded = text != NULL;
    const char *code;
    json_t *check;
    json_object_foreach(json_object_get(health, "checks"), code, check)
    {
        const bool severe = rf_json_is(check, "severity", "HEALTH_ERR") || strcmp(code, "OSD_DOWN") == 0 ||
                            strcmp(code, "PG_DEGRADED") == 0 || strcmp(code, "PG_AVAILABILITY") == 0 ||
                            strcmp(code, "MON_DOWN") == 0;
        usage->degraded |= severe;
        if (severe || (rf_ceph_is_own(pool) && !rf_json_true(check, "muted")))
            rf_append(&text, "%s%s", text ? "; " : "", rf_json_field(json_object_get(check, "summary"), "message"));
    }
    if (text)
        snprintf(usage->health, sizeof(usage->health), "%.400s; see 'sudo ceph health detail'%s", text,
                 rf_ceph_is_own(pool) ? "" : " in its cluster");
}

static int usage(const json_t *pool, struct rf_pool_usage *ret_usage, rf_error **err)
{
    rf_autojson json_t *space = rf_ceph_query(pool, RF_ARGV("ceph", "df", "detail"), err);
    rf_autojson json_t *status = space ? rf_ceph_query(pool, RF_ARGV("ceph", "status"), err) : NULL;
    const json_t *pools = json_object_get(space, "pools");
    for (size_t i = 0; status && i < json_array_size(pools); i++) {
        const json_t *one = json_array_get(pools, i), *stats = json_object_get(one, "stats");
        const json_int_t stored = rf_json_integer(stats, "stored", 0), quota = rf_json_integer(stats, "quota_bytes", 0);
        const json_int_t most = stored + rf_json_integer(stats, "max_avail", 0),
                         size = quota && quota < most ? quota : most;
        if (!rf_json_is(one, "name", rf_json_field(pool, "ceph_pool")))
            continue;
        *ret_usage =
            (struct rf_pool_usage){.size = (uint64_t)size, .free = size > stored ? (uint64_t)(size - stored) : 0};
        add_health(pool, status, ret_usage);
        return 0;
    }
    return status ? rf_fail(err, RF_FAILED, "'ceph df' does not list the pool %s", rf_json_field(pool, "ceph_pool"))
                  : -1;
}

static const struct rf_remote_ops remote = {connect_cluster, token, mark, activate};
static const struct rf_volume_ops images = {false, list, directory, create, grow, remove_volume};
static const struct rf_sharing_ops sharing = {read_owner, write_owner, NULL, attach, rf_ceph_unmap, NULL};

const struct rf_pool_ops rf_pool_ceph = {.kind = "ceph",
                                         .usage = usage,
                                         .remote = &remote,
                                         .volumes = &images,
                                         .sharing = &sharing};
