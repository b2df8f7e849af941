/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/migration.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/backup_job.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/node.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <string.h>
#include <sys/pidfd.h>
#include <time.h>

enum {
    STALL_SECONDS = 120, /* TCP alone would hold the guest's writes for a quarter of an hour after a link failure */
    SETUP_SECONDS = 600, /* until the first byte; the target starts QEMU meanwhile */
    ABORT_SECONDS = 60,
    CLEAN_ABORT_SECONDS = 10,
    POLL_MS = 200,
    RELAX_PASSES = 2, /* in multiples of the guest's memory; QEMU aims at a pause of 300 ms until then */
    RELAXED_PAUSE_MS = 2000,
    GIVE_UP_PASSES = 5,
    GIVE_UP_SECONDS = 60, /* on a fast link, throttling needs more passes than that */
    PORT_FIRST = 49152,   /* libvirt's range for incoming migrations */
    PORT_LAST = 49215,
};

static const char too_busy[] = "the guest changes its memory faster than the link can copy it; try again when it is "
                               "less busy, or use --offline";

static bool listed(const struct rf_guest_disks *disks, const char *path)
{
    for (size_t i = 0; i < disks->count; i++)
        if (strcmp(disks->items[i].path, path) == 0)
            return true;
    return false;
}

static bool of_this_node(const xmlNode *device)
{
    const char *kind = (const char *)device->name;
    rf_autofree char *backend = rf_xml_attribute(rf_xml_child(device, "backend"), "type");
    return strcmp(kind, "hostdev") == 0 || strcmp(kind, "filesystem") == 0 ||
           (strcmp(kind, "tpm") == 0 && backend && strcmp(backend, "emulator") != 0);
}

/* Returns 1 for one of `disks`. */
static int check_device(const xmlNode *device, const char *name, const struct rf_guest_disks *disks, bool live,
                        rf_error **err)
{
    const xmlNode *source = rf_xml_child(device, "source");
    if (of_this_node(device))
        return rf_fail(err, RF_FAILED, "%s uses a device or directory of this node; detach it first", name);
    if (strcmp((const char *)device->name, "disk") != 0 || !source)
        return 0;
    static const char *const attributes[] = {"file", "dev", "volume", "dir"};
    for (size_t i = 0; i < RF_COUNT(attributes); i++) {
        rf_autofree char *path = rf_xml_attribute(source, attributes[i]);
        if (path && listed(disks, path))
            return 1;
        if (path && strstr(path, ".installer.iso"))
            return rf_fail(err, RF_FAILED, "the definition of %s names an ISO; run 'richtfest guest cdrom %s --eject'",
                           name, name);
        if (path)
            return rf_fail(err, RF_FAILED, "%s has another drive, %s, that cannot move; %s", name, path,
                           live ? "it is detached at the next shutdown, so use --offline" : "detach it first");
    }
    return 0;
}

/* `ignored` is a medium, or NULL. */
static int check_devices(virDomainPtr domain, const struct rf_guest_disks *disks, bool live, const char *ignored,
                         rf_error **err)
{
    const char *name = virDomainGetName(domain);
    rf_autofree char *xml = virDomainGetXMLDesc(domain, live ? 0 : VIR_DOMAIN_XML_INACTIVE);
    if (!xml)
        return rf_libvirt_fail(err, "cannot read the definition of %s", name);
    rf_autoxml xmlDoc *document = rf_xml_parse("domain", xml, err);
    if (!document)
        return -1;
    rf_autofree char *mode = rf_xml_attribute(rf_xml_child(rf_xml_root(document), "cpu"), "mode");
    if (live && mode && strcmp(mode, "host-passthrough") == 0)
        return rf_fail(err, RF_FAILED,
                       "%s runs with this node's own CPU model instead of the cluster's; use --offline, or shut the "
                       "guest down and start it once",
                       name);
    xmlNode *devices = rf_xml_child(rf_xml_root(document), "devices");
    size_t attached = 0;
    for (xmlNode *device = xmlFirstElementChild(devices); device; device = xmlNextElementSibling(device)) {
        rf_autofree char *file = rf_xml_attribute(rf_xml_child(device, "source"), "file");
        const int own =
            ignored && file && strcmp(file, ignored) == 0 ? 0 : check_device(device, name, disks, live, err);
        if (own < 0)
            return -1;
        attached += (size_t)own;
    }
    if (attached < disks->count)
        return rf_fail(err, RF_FAILED, "a data disk of %s is not attached yet; %s", name,
                       live ? "use --offline, or shut the guest down and start it once"
                            : "run 'richtfest apply --node'");
    return 0;
}

int rf_migration_check_disks(rf_libvirt *libvirt, const char *name, const struct rf_guest_disks *disks, bool live,
                             json_t *capacities, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    if (!domain || check_devices(domain, disks, false, NULL, err) < 0 ||
        (live && check_devices(domain, disks, true, NULL, err) < 0))
        return -1;
    const int saved = virDomainHasManagedSaveImage(domain, 0);
    if (saved > 0)
        return rf_fail(err, RF_FAILED, "%s has a saved memory state on this node; start the guest first", name);
    if (saved < 0)
        return rf_libvirt_fail(err, "cannot inspect %s", name);
    for (size_t i = 0; capacities && i < disks->count; i++) {
        virDomainBlockInfo info;
        if (virDomainGetBlockInfo(domain, disks->items[i].path, &info, 0) < 0)
            return rf_libvirt_fail(err, "cannot inspect disk %zu of %s", i + 1, name);
        json_array_append_new(capacities, json_integer((json_int_t)info.capacity));
    }
    return 0;
}

int rf_migration_check_drives(rf_libvirt *libvirt, const char *name, const struct rf_guest_disks *disks,
                              const char *iso, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    return domain ? check_devices(domain, disks, false, iso, err) : -1;
}

int rf_migration_check_target(rf_libvirt *libvirt, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(libvirt, err);
    if (!connection)
        return -1;
    rf_autonetwork virNetworkPtr network = virNetworkLookupByName(connection, RF_NETWORK_NAME);
    rf_autopool virStoragePoolPtr pool = virStoragePoolLookupByTargetPath(connection, RF_POOL_DIR);
    if (!network || !pool || virNetworkIsActive(network) != 1 || virStoragePoolIsActive(pool) != 1)
        return rf_fail(err, RF_FAILED,
                       "the guest network or the image pool is down; run 'richtfest apply --node' there");
    return 0;
}

struct job {
    const struct rf_migration *migration;
    virDomainPtr domain;
    virConnectPtr target;
    rf_error *error;
};

/* In MiB per second, for each of `streams`. No limit is a number too: with 0, libvirt would reuse an earlier one. */
static unsigned long speed(const struct rf_migration *migration, size_t streams)
{
    const uint64_t each = migration->bandwidth / (streams ? streams : 1);
    return migration->bandwidth ? (each + RF_MIB - 1) / RF_MIB : INT64_MAX / RF_MIB;
}

static void *migrate(void *data)
{
    struct job *job = data;
    const struct rf_migration *migration = job->migration;
    rf_autofree char *uri = rf_format("tcp://%s", migration->address);
    virTypedParameter parameters[] = {
        {VIR_MIGRATE_PARAM_URI, VIR_TYPED_PARAM_STRING, {.s = uri}},
        {VIR_MIGRATE_PARAM_LISTEN_ADDRESS, VIR_TYPED_PARAM_STRING, {.s = (char *)migration->address}},
        {VIR_MIGRATE_PARAM_BANDWIDTH, VIR_TYPED_PARAM_ULLONG, {.ul = speed(migration, migration->copied_disks)}},
        {VIR_MIGRATE_PARAM_DEST_XML, VIR_TYPED_PARAM_STRING, {.s = (char *)migration->xml}},
    };
    /* Throttling and synchronous writes make a busy guest converge. */
    unsigned flags = VIR_MIGRATE_LIVE | VIR_MIGRATE_PAUSED | VIR_MIGRATE_AUTO_CONVERGE | VIR_MIGRATE_ABORT_ON_ERROR;
    if (migration->copied_disks)
        flags |= VIR_MIGRATE_NON_SHARED_DISK | VIR_MIGRATE_NON_SHARED_SYNCHRONOUS_WRITES;
    rf_autodomain virDomainPtr arrived =
        virDomainMigrate3(job->domain, job->target, parameters, RF_COUNT(parameters) - !migration->xml, flags);
    if (!arrived)
        rf_libvirt_fail(&job->error, "the migration of %s failed", migration->name);
    else if (virDomainIsActive(job->domain) != 0)
        rf_fail(&job->error, RF_FAILED, "libvirt did not stop %s on this node after the migration", migration->name);
    return NULL;
}

static bool joined_within_a_second(pthread_t thread)
{
    struct timespec deadline;
    clock_gettime(CLOCK_MONOTONIC, &deadline);
    deadline.tv_sec++;
    return pthread_clockjoin_np(thread, NULL, CLOCK_MONOTONIC, &deadline) == 0;
}

/* QEMU cannot cancel the copy of a disk while requests to the target are pending, and holds the guest's writes until
 * TCP gives up. A VNC client on the loopback may have such a port too. */
static void cut_connections(const char *name)
{
    const pid_t pid = rf_domain_process(name);
    rf_autofree char *path = rf_format("/proc/%d/fd", pid);
    rf_autofd int qemu = pid ? pidfd_open(pid, 0) : -1;
    rf_autodir DIR *descriptors = qemu < 0 ? NULL : opendir(path);
    for (const struct dirent *entry; descriptors && (entry = readdir(descriptors));) {
        struct sockaddr_in peer = {0};
        socklen_t size = sizeof(peer);
        rf_autofd int connection = pidfd_getfd(qemu, atoi(entry->d_name), 0);
        if (connection >= 0 && getpeername(connection, (struct sockaddr *)&peer, &size) == 0 &&
            peer.sin_family == AF_INET && ntohs(peer.sin_port) >= PORT_FIRST && ntohs(peer.sin_port) <= PORT_LAST &&
            ntohl(peer.sin_addr.s_addr) >> IN_CLASSA_NSHIFT != IN_LOOPBACKNET)
            shutdown(connection, SHUT_RDWR);
    }
}

/* `began` is when the first attempt was made. */
static void abort_job(virDomainPtr domain, double began)
{
    virDomainAbortJob(domain);
    if (rf_now() > began + CLEAN_ABORT_SECONDS)
        cut_connections(virDomainGetName(domain));
}

enum rf_migration_pace rf_migration_pace(uint64_t sent, uint64_t memory, double seconds)
{
    if (sent > GIVE_UP_PASSES * memory && seconds > GIVE_UP_SECONDS)
        return RF_MIGRATION_TOO_BUSY;
    return sent > RELAX_PASSES * memory ? RF_MIGRATION_RELAXED : RF_MIGRATION_STEADY;
}

struct memory_phase {
    double began; /* 0 while the disks are copied */
    enum rf_migration_pace pace;
};

static void steer(const struct job *job, const virDomainJobInfo *info, struct memory_phase *phase)
{
    if (!info->memTotal)
        return;
    if (phase->began == 0) { /* the disks shared the limit until now */
        phase->began = rf_now();
        virDomainMigrateSetMaxSpeed(job->domain, speed(job->migration, 1), 0);
    }
    const enum rf_migration_pace pace = rf_migration_pace(info->memProcessed, info->memTotal, rf_now() - phase->began);
    if (pace == RF_MIGRATION_RELAXED && phase->pace == RF_MIGRATION_STEADY)
        virDomainMigrateSetMaxDowntime(job->domain, RELAXED_PAUSE_MS, 0);
    phase->pace = pace;
}

/* Waits for the job's thread. Returns why the job was aborted, or NULL. */
static const char *supervise(struct rf_step_env *env, const struct job *job, pthread_t thread)
{
    const char *reason = NULL;
    struct memory_phase phase = {0};
    uint64_t sent = 0;
    double advanced = rf_now(), wanted = advanced;
    while (!joined_within_a_second(thread)) {
        virDomainJobInfo info;
        /* QEMU does not answer if the link fails while it connects a disk to the target. */
        const bool answers = virDomainGetJobInfo(job->domain, &info) == 0;
        if (answers && info.dataTotal && info.dataProcessed != sent) {
            sent = info.dataProcessed;
            advanced = rf_now();
            rf_step_progress(env, sent, sent + info.dataRemaining, "bytes");
            steer(job, &info, &phase);
        }
        if (job->migration->cancelled && job->migration->cancelled())
            reason = "cancelled";
        else if (phase.pace == RF_MIGRATION_TOO_BUSY)
            reason = too_busy;
        else if (rf_now() - advanced > (sent || !answers ? STALL_SECONDS : SETUP_SECONDS))
            reason = "no data reaches the target; check the mesh between the nodes";
        if (reason)
            abort_job(job->domain, wanted);
        else
            wanted = rf_now();
    }
    return reason;
}

int rf_migration_run(struct rf_step_env *env, const struct rf_migration *migration, bool *ret_too_busy, rf_error **err)
{
    pthread_t thread;
    rf_autodomain virDomainPtr domain = rf_domain_require(migration->source, migration->name, err);
    struct job job = {migration, domain, domain ? rf_libvirt_connect(migration->target, err) : NULL, NULL};
    if (!job.target)
        return -1;
    rf_backup_job_end_orphan(domain);
    const int failure = pthread_create(&thread, NULL, migrate, &job);
    if (failure)
        return rf_fail_errno(err, RF_FAILED, failure, "cannot start the migration thread");
    const char *reason = supervise(env, &job, thread);
    rf_autoerror rf_error *error = job.error;
    if (!error)
        return 0;
    *ret_too_busy = reason == too_busy;
    if (err)
        *err = RF_STEAL(error);
    return reason ? rf_wrap(err, "%s", reason) : -1;
}

static int end_job(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    if (!domain)
        return -1;
    for (const double began = rf_now(); rf_now() < began + ABORT_SECONDS; usleep(POLL_MS * 1000)) {
        virDomainJobInfo info;
        const int active = rf_domain_active(domain, err);
        if (active <= 0)
            return active;
        if (virDomainGetJobInfo(domain, &info) == 0 && info.type == VIR_DOMAIN_JOB_NONE)
            return 0;
        abort_job(domain, began);
    }
    return rf_fail(err, RF_FAILED, "libvirt has not ended the migration of %s; see 'virsh domjobinfo %s'", name, name);
}

int rf_migration_abort(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    struct rf_domain_status status;
    if (rf_domain_status(libvirt, name, &status, err) < 0)
        return -1;
    if (status.active && (end_job(libvirt, name, err) < 0 || rf_domain_status(libvirt, name, &status, err) < 0))
        return -1;
    return status.migrating ? rf_domain_resume(libvirt, name, err) : 0;
}
