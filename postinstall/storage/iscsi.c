/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/storage/iscsi.h"

#include "base/core/config_file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/storage/kind.h"
#include "profiles/values/storage_names.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <string.h>

#define INITIATOR_FILE "/etc/iscsi/initiatorname.iscsi"
#define NODES "/var/lib/iscsi/nodes"

enum { SCAN_SECONDS = 10 };

static char *attribute(const char *directory, const char *name)
{
    rf_autofree char *path = rf_format("%s/%s", directory, name);
    return rf_read_line(path) ?: rf_strdup("");
}

static char *host_of(const json_t *pool)
{
    return rf_server_host(rf_json_field(pool, "server"));
}

static unsigned port_of(const json_t *pool)
{
    return rf_server_port(rf_json_field(pool, "server"), RF_ISCSI_PORT);
}

/* Servers of one make may have the same target name. The persistent address is that of the node record, also after a
 * redirect. */
static bool is_at_portal(const char *session, const json_t *pool)
{
    rf_autofree char *connection = rf_format("/sys/class/iscsi_connection/connection%s:0", strrchr(session, 'n') + 1);
    rf_autofree char *address = attribute(connection, "persistent_address"),
                     *port = attribute(connection, "persistent_port");
    rf_autofree char *host = host_of(pool);
    return strcasecmp(address, host) == 0 && strtoul(port, NULL, 10) == port_of(pool);
}

/* Its directory in sysfs, or NULL. */
static char *session_of(const json_t *pool)
{
    RF_CLEANUP(globfree) glob_t sessions = {0};
    glob("/sys/class/iscsi_session/session*", 0, NULL, &sessions);
    for (size_t i = 0; i < sessions.gl_pathc; i++) {
        rf_autofree char *target = attribute(sessions.gl_pathv[i], "targetname");
        if (strcmp(target, rf_json_field(pool, "target")) == 0 && is_at_portal(sessions.gl_pathv[i], pool))
            return rf_strdup(sessions.gl_pathv[i]);
    }
    return NULL;
}

static char *find_lun(const char *session, const char *wwn, rf_error **err)
{
    rf_autofree char *pattern = rf_format("%s/device/target*/*/block/*", session), *others = NULL;
    for (rf_autolisting disks = rf_list_matches(pattern); rf_listing_next(&disks);) {
        rf_autofree char *id = attribute(disks.path, "device/wwid"); /* "naa." or "eui.", and the digits */
        rf_autofree char *found = rf_format("0x%s", id + strnlen(id, strlen("naa.")));
        if (strcasecmp(found, wwn) == 0)
            return rf_format("/dev%s", strrchr(disks.path, '/'));
        rf_append(&others, "%s%s", others ? ", " : "", found);
    }
    rf_fail(err, RF_FAILED, "the target has no LUN %s; it offers %s", wwn, others ?: "none");
    return NULL;
}

char *rf_iscsi_device(const json_t *pool, rf_error **err)
{
    rf_autofree char *session = session_of(pool), *state = session ? attribute(session, "state") : NULL;
    if (state && strcmp(state, "LOGGED_IN") == 0)
        return find_lun(session, rf_json_field(pool, "wwn"), err);
    rf_fail(err, RF_FAILED, "the iSCSI session with %s is down", rf_json_field(pool, "server"));
    return NULL;
}

/* I/O waits for a lost session instead of failing. */
static char *node_record(const json_t *pool, const char *password)
{
    rf_autosecret char *chap = password ? rf_format("node.session.auth.authmethod = CHAP\n"
                                                    "node.session.auth.username = %s\n"
                                                    "node.session.auth.password = %s\n",
                                                    rf_json_field(pool, "user"), password)
                                        : NULL;
    rf_autofree char *host = host_of(pool);
    return rf_format("node.name = %s\n"
                     "node.startup = manual\n"
                     "iface.initiatorname = " RF_POOL_INITIATOR "%s\n"
                     "node.session.initial_login_retry_max = 1\n"
                     "node.session.timeo.replacement_timeout = 2000000\n"
                     "node.conn[0].address = %s\n"
                     "node.conn[0].port = %u\n%s",
                     rf_json_field(pool, "target"), rf_json_field(pool, "node"), host, port_of(pool), chap ?: "");
}

/* iscsiadm takes a password only in argv or in its database, which is on the unencrypted system volume. */
static int write_node(const json_t *pool, const char *password, rf_error **err)
{
    rf_autosecret char *text = node_record(pool, password);
    rf_autofree char *file = rf_format(RF_POOL_RUN_DIR "/%s.iscsi", rf_json_field(pool, "name"));
    rf_autofree char *directory = rf_format(NODES "/%s", rf_json_field(pool, "target"));
    rf_autofree char *host = host_of(pool), *link = rf_format("%s/%s,%u", directory, host, port_of(pool));
    if (rf_config_file_set("", file, text, 0600, err) < 0 || rf_remove_file(link, err) < 0 ||
        rf_make_dirs(directory, 0700, err) < 0)
        return -1;
    return symlink(file, link) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", link) : 0;
}

static int open_session(const json_t *pool, const char *password, rf_error **err)
{
    rf_autofree char *name = rf_format("InitiatorName=" RF_POOL_INITIATOR "%s\n", rf_json_field(pool, "node"));
    if ((!rf_exists(INITIATOR_FILE) && rf_config_file_set("", INITIATOR_FILE, name, 0600, err) < 0) ||
        write_node(pool, password, err) < 0 ||
        rf_pool_change(RF_ARGV("systemctl", "start", "iscsid.service"), NULL, NULL, err) < 0)
        return -1;
    if (rf_pool_change(RF_ARGV("iscsiadm", "--mode=node", "--login", "--targetname", rf_json_field(pool, "target")),
                       RF_ARGV("--portal", rf_json_field(pool, "server")), NULL, err) < 0)
        return rf_wrap(err, "cannot log in as " RF_POOL_INITIATOR "%s", rf_json_field(pool, "node"));
    return 0;
}

/* For a LUN that was added or enlarged. A session that is down recovers by itself. */
static void rescan(const char *session)
{
    rf_autofree char *state = attribute(session, "state");
    if (strcmp(state, "LOGGED_IN") == 0)
        free(rf_pool_ask(RF_ARGV("iscsiadm", "--mode=session", "--rescan", "--sid", strrchr(session, 'n') + 1), NULL,
                         NULL));
}

/* A target answers the first command of a new session with "unit attention". With limited retries, the kernel then
 * fails a command that has waited for more than three minutes. */
static int retry_without_limit(const char *device, rf_error **err)
{
    rf_autofree char *pattern = rf_format("/sys/block%s/device/scsi_disk/*", strrchr(device, '/'));
    for (rf_autolisting disks = rf_list_matches(pattern); rf_listing_next(&disks);) {
        rf_autofree char *setting = rf_format("%s/max_retries", disks.path);
        rf_autofree char *output = rf_pool_run(RF_ARGV("tee", setting), NULL, "-1", RF_POOL_ANSWER_SECONDS, err);
        if (!output)
            return -1;
    }
    return 0;
}

int rf_iscsi_login(const json_t *pool, const char *password, rf_error **err)
{
    rf_autofree char *session = session_of(pool);
    if (session)
        rescan(session);
    else if (open_session(pool, password, err) < 0)
        return -1;
    for (unsigned waited = 0; waited < SCAN_SECONDS; waited++, sleep(1)) {
        rf_autofree char *device = rf_iscsi_device(pool, NULL);
        if (device && rf_exists(device))
            break;
    }
    free(rf_pool_ask(RF_ARGV("udevadm", "settle"), NULL, NULL)); /* LVM asks udev about the device */
    rf_autofree char *lun = rf_iscsi_device(pool, NULL);
    return lun ? retry_without_limit(lun, err) : 0;
}

int rf_iscsi_require_blank(const json_t *pool, const char *device, rf_error **err)
{
    rf_autofree char *found = rf_pool_ask(RF_ARGV("wipefs", "--noheadings", "--output=TYPE", device), NULL, err);
    rf_autofree char *ends = rf_alloc(2 * RF_MIB);
    if (!found)
        return -1;
    rf_autofd int fd = open(device, O_RDONLY | O_CLOEXEC);
    if (pread(fd, ends, RF_MIB, 0) != RF_MIB ||
        pread(fd, ends + RF_MIB, RF_MIB, lseek(fd, -(off_t)RF_MIB, SEEK_END)) != RF_MIB)
        return rf_fail(err, RF_FAILED, "cannot read its LUN %s", device);
    if (!*found && rf_all_zero(ends, 2 * RF_MIB))
        return 0;
    found[strcspn(found, "\n")] = '\0';
    return rf_fail(err, RF_FAILED, "its LUN holds data (%s); to destroy that, add \"%s\" to `storage.foreign.wipe`",
                   *found ? found : "unknown", rf_json_field(pool, "wwn"));
}

int rf_iscsi_refresh(const char *device, rf_error **err)
{
    rf_autofree char *trigger = rf_format("/sys/block%s/device/rescan", strrchr(device, '/'));
    rf_autofree char *output = rf_pool_run(RF_ARGV("tee", trigger), NULL, "1", RF_POOL_ANSWER_SECONDS, err);
    return output ? 0 : -1;
}
