/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ceph/osd.h"

#include "base/core/config_file.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <string.h>

#define BLUESTORE "bluestore block device\n" /* then the OSD's UUID */

enum { LABEL_BYTES = 4096, MAGIC_BYTES = sizeof(BLUESTORE) - 1 };
static_assert(sizeof(BLUESTORE) == sizeof(RF_POOL_UNUSED), "both labels have the UUID at one place");

struct osd {
    char *device, *id, *directory;
    char uuid[RF_UUID_TEXT];
    bool formatted;
};

static void osd_clear(struct osd *osd)
{
    free(osd->device);
    free(osd->id);
    free(osd->directory);
}

static int read_label(const char *link, struct osd *osd, rf_error **err)
{
    char label[LABEL_BYTES];
    osd->device = realpath(link, NULL);
    rf_autofd int fd = open(link, O_RDONLY | O_CLOEXEC);
    if (!osd->device || fd < 0 || read(fd, label, sizeof(label)) != sizeof(label))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read it");
    osd->formatted = memcmp(label, BLUESTORE, MAGIC_BYTES) == 0;
    memcpy(osd->uuid, label + MAGIC_BYTES, RF_UUID_TEXT - 1);
    if ((!osd->formatted && memcmp(label, RF_POOL_UNUSED, MAGIC_BYTES) != 0) ||
        strspn(osd->uuid, "0123456789abcdef-") != RF_UUID_TEXT - 1)
        return rf_fail(err, RF_FAILED, "it has lost its label, and was not written; " RF_CEPH_WIPE);
    return 0;
}

static void set_id(struct osd *osd, const char *id)
{
    osd->id = rf_format("%lu", strtoul(id, NULL, 10));
    osd->directory = rf_format(RF_CEPH_RUN "/osd.%s", osd->id);
}

/* Leaves the id unset if the formatting was interrupted. */
static int identify(const struct rf_ceph *ceph, struct osd *osd, rf_error **err)
{
    rf_autosecret char *text = rf_pool_run(RF_ARGV("ceph-bluestore-tool", "show-label", "--dev", osd->device), NULL,
                                           NULL, RF_COMMAND_SECONDS, err);
    rf_autojson json_t *labels = text ? json_loads(text, 0, NULL) : NULL;
    const json_t *label = json_object_get(labels, osd->device);
    if (!rf_json_string(label, "osd_uuid"))
        return text ? rf_fail(err, RF_FAILED, "its label is damaged; " RF_CEPH_WIPE) : -1;
    if (!rf_json_string(label, "ready"))
        return 0;
    if (!rf_json_is(label, "ceph_fsid", ceph->fsid))
        return rf_fail(err, RF_FAILED, "it belongs to an earlier Ceph, and was not written; " RF_CEPH_WIPE);
    set_id(osd, rf_json_field(label, "whoami"));
    return 0;
}

/* A disk that was plugged in again has another device. */
static int fill_directory(const struct rf_ceph *ceph, const struct osd *osd, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/keyring", osd->directory), *block = rf_format("%s/block", osd->directory);
    rf_autosecret char *key = rf_ceph_key(ceph, osd->uuid, err);
    rf_autosecret char *keyring = key ? rf_format("[osd.%s]\nkey = %s\n", osd->id, key) : NULL;
    if (!key || rf_config_file_set("", path, keyring, 0600, err) < 0 ||
        rf_pool_change(RF_ARGV("ln", "--symbolic", "--force", "--no-target-directory", osd->device, block), NULL, NULL,
                       err) < 0)
        return -1;
    return chown(osd->device, RF_CEPH_UID, (gid_t)-1) < 0
               ? rf_fail_errno(err, RF_FAILED, errno, "cannot give it to the user ceph")
               : 0;
}

static int reset_label(const struct osd *osd, rf_error **err)
{
    char label[LABEL_BYTES] = RF_POOL_UNUSED;
    memcpy(label + MAGIC_BYTES, osd->uuid, RF_UUID_TEXT);
    rf_autofd int fd = open(osd->device, O_WRONLY | O_EXCL | O_SYNC | O_CLOEXEC);
    return fd < 0 || write(fd, label, sizeof(label)) != sizeof(label)
               ? rf_fail_errno(err, RF_FAILED, errno, "cannot write to it")
               : 0;
}

/* Ceph returns the same id for the same UUID and key. It reuses the id of a purged OSD, whose unit may still run. */
static int format(const struct rf_ceph *ceph, struct osd *osd, rf_error **err)
{
    rf_autosecret char *key = rf_ceph_key(ceph, osd->uuid, err);
    rf_autosecret char *request = key ? rf_format("{\"cephx_secret\": \"%s\"}", key) : NULL;
    rf_autofree char *id = key ? rf_pool_run(RF_ARGV("ceph", "osd", "new", osd->uuid, "--in-file=-"), NULL, request,
                                             RF_COMMAND_SECONDS, err)
                               : NULL;
    if (!id)
        return -1;
    set_id(osd, id);
    if (rf_ceph_stop_osd(osd->id, err) == 0 && reset_label(osd, err) == 0 && fill_directory(ceph, osd, err) == 0 &&
        rf_pool_change(RF_ARGV("ceph-osd", "--mkfs", "--no-mon-config", "--id", osd->id, "--osd-uuid", osd->uuid), NULL,
                       NULL, err) == 0)
        return 0;
    rf_ceph_tell(RF_ARGV("osd", "purge-new", osd->id, "--yes-i-really-mean-it"), NULL, NULL); /* only if it never ran */
    return -1;
}

int rf_ceph_stop_osd(const char *id, rf_error **err)
{
    rf_autofree char *unit = rf_format("ceph-osd@%s.service", id), *directory = rf_format(RF_CEPH_RUN "/osd.%s", id);
    return rf_pool_change(RF_ARGV("systemctl", "disable", "--runtime", "--now", unit), NULL, NULL, err) < 0
               ? -1
               : rf_remove_tree(directory, err);
}

static int prime(const struct rf_ceph *ceph, const struct osd *osd, rf_error **err)
{
    rf_autofree char *ready = rf_format("%s/ready", osd->directory), *path = rf_format("%s/fsid", osd->directory);
    rf_autofree char *holder = rf_read_line(path);
    if (holder && strcmp(holder, osd->uuid) != 0)
        return rf_fail(err, RF_FAILED,
                       "another disk is osd.%s as well; disconnect the one that was replaced, and reboot", osd->id);
    if (fill_directory(ceph, osd, err) < 0)
        return -1;
    return rf_exists(ready) ? 0
                            : rf_pool_change(RF_ARGV("ceph-bluestore-tool", "prime-osd-dir", "--no-mon-config", "--dev",
                                                     osd->device, "--path", osd->directory),
                                             NULL, NULL, err);
}

static int start(const struct rf_ceph *ceph, const char *link, bool create, struct osd *osd, rf_error **err)
{
    if (read_label(link, osd, err) < 0 || (osd->formatted && identify(ceph, osd, err) < 0))
        return -1;
    if (!osd->id && !create)
        return 0;
    if ((osd->id ? prime(ceph, osd, err) : format(ceph, osd, err)) < 0)
        return -1;
    return rf_ceph_start_daemon("osd", osd->id, osd->directory, err);
}

static glob_t links_of(const struct rf_ceph *ceph)
{
    rf_autofree char *pattern = rf_format(RF_POOL_OSDS "/pool-%s.*", ceph->pool->name);
    glob_t links = {0};
    glob(pattern, 0, NULL, &links);
    return links;
}

int rf_ceph_start_osds(const struct rf_ceph *ceph, bool create, rf_error **err)
{
    RF_CLEANUP(globfree) glob_t links = links_of(ceph);
    int result = 0;
    for (size_t i = 0; i < links.gl_pathc; i++) {
        RF_CLEANUP(osd_clear) struct osd osd = {0};
        if (start(ceph, links.gl_pathv[i], create, &osd, result ? NULL : err) < 0 && !result)
            result = rf_wrap(err, "cannot start the OSD on %s", osd.device ?: links.gl_pathv[i]);
    }
    return result;
}

json_t *rf_ceph_local_osds(const struct rf_ceph *ceph)
{
    RF_CLEANUP(globfree) glob_t links = links_of(ceph);
    json_t *found = json_object();
    for (size_t i = 0; i < links.gl_pathc; i++) {
        RF_CLEANUP(osd_clear) struct osd osd = {0};
        if (read_label(links.gl_pathv[i], &osd, NULL) == 0)
            json_object_set_new(found, osd.uuid, json_string(osd.device));
    }
    return found;
}

static const char *host_of(const json_t *buckets, const json_t *id)
{
    for (size_t i = 0; i < json_array_size(buckets); i++) {
        const json_t *children = json_object_get(json_array_get(buckets, i), "children");
        for (size_t j = 0; j < json_array_size(children); j++)
            if (json_equal(json_array_get(children, j), id))
                return rf_json_field(json_array_get(buckets, i), "name");
    }
    return "";
}

json_t *rf_ceph_osds(rf_error **err)
{
    rf_autojson json_t *map = rf_ceph_ask(RF_ARGV("osd", "dump"), err);
    rf_autojson json_t *tree = map ? rf_ceph_ask(RF_ARGV("osd", "tree"), err) : NULL;
    json_t *osds = tree ? json_array() : NULL;
    for (size_t i = 0; osds && i < json_array_size(json_object_get(map, "osds")); i++) {
        const json_t *osd = json_array_get(json_object_get(map, "osds"), i), *id = json_object_get(osd, "osd");
        json_array_append_new(
            osds, json_pack("{s:o,s:s,s:s,s:b,s:b}", "id", json_sprintf("%lld", json_integer_value(id)), "uuid",
                            rf_json_field(osd, "uuid"), "host", host_of(json_object_get(tree, "nodes"), id), "up",
                            rf_json_integer(osd, "up", 0) != 0, "in", rf_json_integer(osd, "in", 0) != 0));
    }
    return osds;
}

size_t rf_ceph_hosts(const json_t *osds, const char *without)
{
    rf_autojson json_t *hosts = json_object();
    for (size_t i = 0; i < json_array_size(osds); i++) {
        const json_t *osd = json_array_get(osds, i);
        if (rf_json_true(osd, "up") && rf_json_true(osd, "in"))
            json_object_set(hosts, rf_json_field(osd, "host"), json_true());
    }
    json_object_del(hosts, without);
    return json_object_size(hosts);
}
