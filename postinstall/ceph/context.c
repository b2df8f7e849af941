/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ceph/context.h"

#include "base/core/config_file.h"
#include "postinstall/cluster/update.h"

#include <errno.h>
#include <openssl/evp.h>
#include <string.h>
#include <sys/stat.h>

enum { KEY_HEADER = 12, KEY_BYTES = 16 };

int rf_ceph_open(const rf_profile *profile, struct rf_ceph *ceph, rf_error **err)
{
    *ceph =
        (struct rf_ceph){.profile = profile, .pool = rf_profile_own_ceph(profile), .cluster = rf_cluster_load("", err)};
    rf_autosecret char *seed = ceph->cluster ? rf_cluster_secret(ceph->cluster, "ceph fsid", err) : NULL;
    if (!seed)
        return -1;
    rf_uuid(seed, ceph->pool->name, ceph->fsid);
    ceph->host = rf_format(RF_CEPH_HOST "%s", ceph->cluster->self->id);
    ceph->store = rf_format(RF_POOL_DIR "/ceph-monitor.%s", ceph->fsid);
    return 0;
}

void rf_ceph_clear(struct rf_ceph *ceph)
{
    rf_cluster_free(ceph->cluster);
    free(ceph->host);
    free(ceph->store);
}

const json_t *rf_ceph_settings(const struct rf_ceph *ceph)
{
    return json_object_get(rf_cluster_setting(ceph->cluster, "ceph"), ceph->fsid);
}

const struct rf_cluster_member *rf_ceph_monitor(const struct rf_ceph *ceph, size_t index)
{
    const json_t *ids = json_object_get(rf_ceph_settings(ceph), "monitors");
    for (size_t i = 0; i < json_array_size(ids); i++) {
        const struct rf_cluster_member *member =
            rf_cluster_member(ceph->cluster, json_string_value(json_array_get(ids, i)));
        if (member && index-- == 0)
            return member;
    }
    return NULL;
}

/* The header has the type (AES), a time and the length. */
char *rf_ceph_key(const struct rf_ceph *ceph, const char *purpose, rf_error **err)
{
    unsigned char raw[KEY_HEADER + KEY_BYTES] = {1, [KEY_HEADER - 2] = KEY_BYTES};
    rf_autofree char *label = rf_format("ceph %s %s", ceph->fsid, purpose);
    rf_autosecret char *hex = rf_cluster_secret(ceph->cluster, label, err);
    if (!hex)
        return NULL;
    for (size_t i = 0; i < KEY_BYTES; i++)
        sscanf(hex + 2 * i, "%2hhx", &raw[KEY_HEADER + i]);
    char *text = rf_alloc(2 * sizeof(raw));
    EVP_EncodeBlock((unsigned char *)text, raw, sizeof(raw));
    explicit_bzero(raw, sizeof(raw));
    return text;
}

char *rf_ceph_keyring(const struct rf_ceph *ceph, const char *entity, const char *caps, rf_error **err)
{
    rf_autosecret char *key = rf_ceph_key(ceph, entity, err);
    return key ? rf_format("[%s]\nkey = %s\n%s", entity, key, caps) : NULL;
}

/* The monitor shares its file system with guests' disks, and would stop at 95 %. Debian's autoscaler does not load. */
static char *configuration(const struct rf_ceph *ceph)
{
    const struct rf_cluster_member *monitor;
    const char *address = ceph->cluster->self->address;
    char *text = rf_format("# Written by richtfest; changes are overwritten. Use `ceph config set`.\n"
                           "[global]\nfsid = %s\nmon_host =",
                           ceph->fsid);
    for (size_t i = 0; (monitor = rf_ceph_monitor(ceph, i)); i++)
        rf_append(&text, " [v2:%s:%u]", monitor->address, RF_CEPH_MONITOR_PORT);
    if (ceph->profile->cluster.timing == RF_TIMING_LAN)
        rf_append(&text, "\nosd_heartbeat_interval = 2\nosd_heartbeat_grace = 8");
    rf_append(&text,
              "\nms_bind_msgr1 = false\nms_bind_port_max = %u\n"
              "auth_allow_insecure_global_id_reclaim = false\n"
              "osd_pool_default_pg_autoscale_mode = off\n"
              "log_to_file = false\nmon_cluster_log_to_file = false\n"
              "\n[client]\nkeyring = " RF_CEPH_RUN "/admin.keyring\n"
              "\n[mon]\npublic_addrv = [v2:%s:%u]\nmon_data = %s\nmon_data_avail_warn = 5\nmon_data_avail_crit = 0\n"
              "mon_cluster_log_to_journald = true\nmon_cluster_log_level = info\n"
              "\n[mgr]\nmgr_data = " RF_CEPH_RUN "/mgr\npublic_addr = %s\n"
              "\n[osd]\nosd_data = " RF_CEPH_RUN "/osd.$id\npublic_addr = %s\ncluster_addr = %s\n"
              "crush_location = root=default host=%s\n",
              RF_CEPH_LAST_PORT, address, RF_CEPH_MONITOR_PORT, ceph->store, address, address, address, ceph->host);
    return text;
}

int rf_ceph_configure(const struct rf_ceph *ceph, rf_error **err)
{
    rf_autofree char *text = configuration(ceph), *running = rf_read_line(RF_CEPH_RUN "/fsid");
    if (running && strcmp(running, ceph->fsid) != 0)
        return rf_fail(err, RF_FAILED, "this node still runs the Ceph of another pool; reboot it");
    rf_autosecret char *keyring = rf_ceph_keyring(ceph, "client.admin", "", err);
    if (!keyring || rf_config_file_set("", RF_CEPH_CONF, text, 0644, err) < 0 ||
        rf_config_file_set("", RF_CEPH_RUN "/fsid", ceph->fsid, 0644, err) < 0 ||
        rf_config_file_set("", RF_CEPH_RUN "/admin.keyring", keyring, 0600, err) < 0)
        return -1;
    return chmod(RF_CEPH_RUN, 0755) < 0 ? rf_fail_errno(err, RF_FAILED, errno, RF_CEPH_RUN) : 0;
}

/* Without --connect-timeout, it waits five minutes for a monitor. */
#define CEPH "ceph", "--connect-timeout=30"

json_t *rf_ceph_ask(const char *const *words, rf_error **err)
{
    rf_autofree char *text = rf_pool_run(RF_ARGV(CEPH, "--format=json"), words, NULL, RF_COMMAND_SECONDS, err);
    json_t *answer = text ? json_loads(text, 0, NULL) : NULL;
    if (text && !answer)
        rf_fail(err, RF_FAILED, "cannot parse the output of 'ceph %s'", words[0]);
    return answer;
}

int rf_ceph_tell(const char *const *words, const char *input, rf_error **err)
{
    rf_autofree char *text = rf_pool_run(RF_ARGV(CEPH), words, input, RF_COMMAND_SECONDS, err);
    return text ? 0 : -1;
}

int rf_ceph_start_daemon(const char *type, const char *id, const char *directory, rf_error **err)
{
    rf_autofree char *unit = rf_format("ceph-%s@%s.service", type, id);
    if (rf_pool_change(RF_ARGV("systemctl", "is-active", unit), NULL, NULL, NULL) == 0)
        return 0;
    if (rf_pool_change(RF_ARGV("chown", "--recursive", "ceph", directory), NULL, NULL, err) < 0)
        return -1;
    /* An update of the package stops and starts the daemons' target, which must want them. */
    return rf_pool_change(RF_ARGV("systemctl", "enable", "--runtime", "--now", unit), NULL, NULL, err);
}
