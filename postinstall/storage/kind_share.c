/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The kinds nfs and smb. Their mounts are hard: a guest's I/O waits for the server instead of failing. */
#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/lock.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/tools/pool_mount.h"
#include "postinstall/storage/kind.h"
#include "profiles/values/storage_names.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define QEMU_USER "libvirt-qemu"
#define AS_QEMU RF_ARGV("setpriv", "--reuid=" QEMU_USER, "--regid=" QEMU_USER, "--clear-groups")
#define NFS_OPTIONS "vers=4,hard,retry=0,nodev,nosuid,noexec,nosymfollow"
#define ANY_SHARED RF_POOL_RUN_DIR "/nfs.shared"

enum { LEASE_SECONDS = 200 }; /* servers take 60 to 90, and notice an expiry late */

static char *path_in(const json_t *pool, const char *file)
{
    return rf_format(RF_POOLS_DIR "/%s/%s", rf_json_field(pool, "name"), file);
}

/* After an outage that outlasts the lease, QEMU's locks are lost, and the kernel fails all I/O to the images. A shared
 * pool relies on that; otherwise the locks may be taken again. The setting applies to all mounts. */
static int set_lock_recovery(const json_t *pool, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_make_dirs(RF_POOL_RUN_DIR, 0755, err) < 0 ||
        rf_lock_take(ANY_SHARED ".lock", "richtfest", NULL, NULL, &lock, NULL, err) < 0 ||
        (rf_pool_shared(pool) && rf_write_file(ANY_SHARED, "", 0, 0600, err) < 0) ||
        rf_pool_change(RF_ARGV("modprobe", "nfs"), NULL, NULL, err) < 0)
        return -1;
    return rf_pool_change(RF_ARGV("tee", "/sys/module/nfs/parameters/recover_lost_locks"), NULL,
                          rf_exists(ANY_SHARED) ? "0" : "1", err);
}

/* A server knows a client by its short hostname. Two nodes with the same one would end each other's locks. */
static int set_client_id(const json_t *pool, rf_error **err)
{
    return rf_pool_change(RF_ARGV("tee", "/sys/module/nfs/parameters/nfs4_unique_id"), NULL,
                          rf_json_field(pool, "node"), err);
}

static void append_port(char **options, const json_t *pool)
{
    const unsigned port = rf_server_port(rf_json_field(pool, "server"), 0);
    if (port)
        rf_append(options, ",port=%u", port);
}

/* The mount helpers do not say which protocol version an old server lacks. */
static int mount_share(const json_t *pool, const char *type, const char *options, const char *source,
                       const char *password, rf_error **err)
{
    static const struct {
        const char *type, *symptom, *version;
    } old_servers[] = {{"nfs", "rotocol not supported", "NFS 4"},
                       {"nfs", "NFS version or transport protocol is not supported", "NFS 4"},
                       {"cifs", "error(95)", "SMB 3"}};
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoerror rf_error *error = NULL;
    if (rf_pool_mount(runner, rf_json_field(pool, "name"), type, options, source, password, &error) == 0)
        return 0;
    rf_autofree char *why = rf_error_text(error);
    for (size_t i = 0; i < RF_COUNT(old_servers); i++)
        if (strcmp(type, old_servers[i].type) == 0 && strstr(why, old_servers[i].symptom))
            return rf_fail(err, RF_FAILED, "%s; enable %s on the server", why, old_servers[i].version);
    return rf_fail(err, RF_FAILED, "%s", why);
}

static int connect_nfs(const json_t *pool, const char *password, rf_error **err)
{
    rf_autofree char *host = rf_server_host(rf_json_field(pool, "server"));
    rf_autofree char *source = rf_format(strchr(host, ':') ? "[%s]:%s" : "%s:%s", host, rf_json_field(pool, "path"));
    rf_autofree char *options = rf_strdup(rf_pool_shared(pool) ? NFS_OPTIONS ",lookupcache=none" : NFS_OPTIONS);
    (void)password;
    append_port(&options, pool);
    if (set_lock_recovery(pool, err) < 0 || set_client_id(pool, err) < 0)
        return -1;
    return mount_share(pool, "nfs", options, source, NULL, err);
}

/* SMB's byte-range locks are mandatory, and would keep QEMU from its own image; nobrl keeps them on this node. */
static int connect_smb(const json_t *pool, const char *password, rf_error **err)
{
    const char *login = rf_json_field(pool, "user"), *user = strchr(login, '\\');
    rf_autofree char *host = rf_server_host(rf_json_field(pool, "server"));
    rf_autofree char *source = rf_format("//%s/%s", host, rf_json_field(pool, "share"));
    rf_autofree char *options = rf_format("vers=3,hard,nobrl,nolease,nosharesock,nodev,nosuid,noexec,"
                                          "uid=" QEMU_USER ",file_mode=0600,dir_mode=0500,username=%s",
                                          user ? user + 1 : login);
    if (user)
        rf_append(&options, ",domain=%.*s", (int)(user - login), login);
    append_port(&options, pool);
    return mount_share(pool, "cifs", options, source, password, err);
}

/* A read-only share stays available, so that its disks can be saved. Setting a time needs no space and no lock. */
static void check_writable(const json_t *pool, struct rf_pool_usage *usage)
{
    rf_autofree char *images = path_in(pool, RF_POOL_IMAGES);
    rf_autoerror rf_error *error = NULL;
    free(rf_pool_ask(RF_ARGV("touch", "--no-create", images), NULL, &error));
    usage->degraded = usage->read_only = rf_error_has(error, RF_ERROR_READ_ONLY | RF_ERROR_DENIED);
    if (usage->degraded)
        snprintf(usage->health, sizeof(usage->health), "%s rejects writes; give this node write access as root",
                 rf_json_field(pool, "server"));
}

/* See attach: only the directory protects a shared pool's images, and the server's admin may have opened it. */
static void keep_private(const json_t *pool, struct rf_pool_usage *usage)
{
    rf_autofree char *images = path_in(pool, RF_POOL_IMAGES);
    rf_autofree char *output = rf_pool_ask(
        RF_ARGV("find", images, "-maxdepth", "0", "(", "-perm", "/027", "-o", "!", "-perm", "-010", "-o", "!", "-group",
                QEMU_USER, ")"),
        RF_ARGV("!", "(", "-exec", "chgrp", QEMU_USER, "{}", ";", "-exec", "chmod", "710", "{}", ";", ")", "-print"),
        NULL);
    if (output && *output)
        snprintf(usage->health, sizeof(usage->health),
                 "other accounts can reach its images; give their directory the mode 710");
}

/* Running guests have their images open, so otherwise only the next start would notice. */
static void check_reachable(const json_t *pool, struct rf_pool_usage *usage)
{
    rf_autofree char *inside = path_in(pool, RF_POOL_IMAGES "/.");
    rf_autoerror rf_error *error = NULL;
    rf_autofree char *found = rf_pool_ask_optional(AS_QEMU, RF_ARGV("stat", "--format=%i", inside), &error);
    if (found ? *found : !rf_error_has(error, RF_ERROR_DENIED))
        return;
    usage->degraded = usage->read_only = true;
    snprintf(usage->health, sizeof(usage->health), "%s",
             found ? "its directory '" RF_POOL_IMAGES "' is missing on the server; put it back"
                   : "QEMU cannot reach its images; give the exported directory and '" RF_POOL_IMAGES "' the mode 711");
}

/* Both clients send every statfs(2) to the server. */
static int usage(const json_t *pool, struct rf_pool_usage *ret_usage, rf_error **err)
{
    rf_autofree char *top = path_in(pool, "");
    rf_autofree char *text = rf_pool_ask(RF_ARGV("stat", "--file-system", "--format=%S %b %a", top), NULL, err);
    uint64_t unit, blocks, available;
    if (!text)
        return -1;
    if (sscanf(text, "%" SCNu64 " %" SCNu64 " %" SCNu64, &unit, &blocks, &available) != 3)
        return rf_fail(err, RF_FAILED, "cannot read the size of %s", top);
    *ret_usage = (struct rf_pool_usage){.size = blocks * unit, .free = available * unit};
    check_writable(pool, ret_usage);
    if (rf_pool_shared(pool) && !ret_usage->read_only)
        keep_private(pool, ret_usage);
    if (!ret_usage->read_only)
        check_reachable(pool, ret_usage);
    return 0;
}

static char *read_uncached(const char *path, rf_error **err)
{
    rf_autofree char *input = rf_format("if=%s", path);
    return rf_pool_ask_optional(RF_ARGV("dd", input, "iflag=direct", "bs=16K", "count=1", "status=none"), NULL, err);
}

static char *token(const json_t *pool, rf_error **err)
{
    rf_autofree char *path = path_in(pool, RF_POOL_TOKEN_NAME);
    return read_uncached(path, err);
}

static bool has_entries(const char *directory)
{
    for (rf_autolisting entry = rf_list_directory(directory); rf_listing_next(&entry);)
        if (strcmp(entry.name, ".") != 0 && strcmp(entry.name, "..") != 0)
            return true;
    return false;
}

/* libvirt gives each image to QEMU's user, who must be able to reach it. */
static int check_rights(const json_t *pool, const char *images, rf_error **err)
{
    rf_autofree char *file = rf_format("." RF_POOL_TOKEN_NAME ".%s", rf_json_field(pool, "node"));
    rf_autotemporary char *trial = path_in(pool, file);
    if (rf_make_dirs(images, 0711, err) < 0 || rf_pool_change(RF_ARGV("touch", trial), NULL, NULL, err) < 0 ||
        rf_pool_change(RF_ARGV("chown", QEMU_USER, trial), NULL, NULL, err) < 0)
        return rf_wrap(err, "root needs full access (for NFS, export it with rw and no_root_squash)");
    if (rf_pool_change(AS_QEMU, RF_ARGV("test", "-x", images), NULL, NULL) < 0)
        return rf_fail(err, RF_FAILED, "QEMU cannot enter %s; give the exported directory the mode 711", images);
    return 0;
}

static int mark(const json_t *pool, const char *former, bool consent, rf_error **err)
{
    rf_autofree char *images = path_in(pool, RF_POOL_IMAGES), *file = path_in(pool, RF_POOL_TOKEN_NAME);
    rf_autofree char *output = rf_format("of=%s", file);
    (void)consent;
    if (!*former && has_entries(images))
        return rf_fail(err, RF_FAILED,
                       "its directory '" RF_POOL_IMAGES "' holds other data; give the pool a directory of its own");
    if (check_rights(pool, images, err) < 0)
        return -1;
    return rf_pool_change(RF_ARGV("dd", output, "conv=notrunc,fsync", "status=none"), NULL,
                          rf_json_field(pool, "token"), err);
}

static int activate(const json_t *pool, rf_error **err)
{
    rf_autofree char *images = path_in(pool, RF_POOL_IMAGES);
    return rf_exists(images) ? 0 : rf_fail(err, RF_FAILED, "its directory %s is missing", images);
}

static char *owner_path(const json_t *pool, const char *guest)
{
    return rf_format(RF_POOLS_DIR "/%s/%s.owner", rf_json_field(pool, "name"), guest);
}

static char *read_owner(const json_t *pool, const char *guest, rf_error **err)
{
    rf_autofree char *path = owner_path(pool, guest);
    return read_uncached(path, err);
}

/* One write to the block that the record has already. The spaces cover a longer record. */
static int overwrite_owner(const char *path, const char *text, rf_error **err)
{
    rf_autofree char *output = rf_format("of=%s", path), *block = rf_format("%-4096s", text);
    return rf_pool_change(
        RF_ARGV("dd", output, "bs=4096", "iflag=fullblock", "conv=nocreat,notrunc,fsync", "status=none"), NULL, block,
        err);
}

/* A full share takes no new file, but its guests must still fail over, leave and be deleted. */
static int write_owner(const json_t *pool, const char *guest, const char *text, rf_error **err)
{
    rf_autofree char *path = owner_path(pool, guest), *staged = rf_format("%s.%s", path, rf_json_field(pool, "node"));
    rf_autofree char *output = rf_format("of=%s", staged);
    rf_autoerror rf_error *error = NULL;
    if (rf_pool_change(RF_ARGV("dd", output, "conv=fsync", "status=none"), NULL, text, &error) == 0)
        return rf_pool_change(RF_ARGV("mv", "--force", staged, path), NULL, NULL, err);
    if (rf_error_has(error, RF_ERROR_FULL))
        return overwrite_owner(path, text, err) < 0 ? rf_wrap(err, "the pool is full") : 0;
    return rf_fail_as(err, RF_FAILED, error);
}

/* The server keeps QEMU's lock until its node has been silent for a lease. */
static int await_unlocked(const json_t *pool, const char *image, rf_error **err)
{
    for (const double deadline = rf_now() + LEASE_SECONDS;; sleep(1)) {
        rf_autoerror rf_error *error = NULL;
        rf_autofree char *output = rf_pool_ask(RF_ARGV("qemu-img", "info", "-f", "qcow2", image), NULL, &error);
        rf_autofree char *why = rf_error_text(error);
        if (output)
            return 0;
        if (!strstr(why, "\" lock") && !strstr(why, "Failed to lock"))
            return rf_fail(err, RF_FAILED, "%s", why);
        if (rf_now() > deadline)
            return rf_fail(err, RF_FAILED, "another node still has %s open on %s; power that node off", image,
                           rf_json_field(pool, "server"));
    }
}

/* Whenever a former node ends its QEMU, libvirt gives the image back to root, and a server may then refuse the present
 * node's writes. So the directory restricts access instead of the file. */
static int attach(const json_t *pool, const char *image, enum rf_attach mode, rf_error **err)
{
    rf_autofree char *images = path_in(pool, RF_POOL_IMAGES);
    (void)mode;
    if (rf_pool_change(RF_ARGV("chgrp", QEMU_USER, images), NULL, NULL, err) < 0 ||
        rf_pool_change(RF_ARGV("chmod", "710", images), NULL, NULL, err) < 0)
        return -1;
    return rf_pool_change(RF_ARGV("chmod", "666", image), NULL, NULL, err);
}

static const struct rf_sharing_ops sharing = {read_owner, write_owner, await_unlocked, attach, NULL, NULL};
static const struct rf_remote_ops nfs = {connect_nfs, token, mark, activate},
                                  smb = {connect_smb, token, mark, activate};

const struct rf_pool_ops rf_pool_nfs = {.kind = "nfs", .usage = usage, .remote = &nfs, .sharing = &sharing};
const struct rf_pool_ops rf_pool_smb = {.kind = "smb", .usage = usage, .remote = &smb};
