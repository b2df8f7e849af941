/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/storage/pull_job.h"

#include "base/core/memory.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/qmp.h"
#include "postinstall/model/node.h"

#include <string.h>

static int command(virDomainPtr domain, const char *name, json_t *arguments, rf_error **err)
{
    rf_autojson json_t *result = rf_qmp(domain, name, arguments, err);
    return result ? 0 : -1;
}

static char *find_node(virDomainPtr domain, const char *disk, rf_error **err)
{
    rf_autojson json_t *nodes = rf_qmp(domain, "query-named-block-nodes", json_pack("{s:b}", "flat", true), err);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (rf_json_is(node, "drv", "qcow2") && strstr(rf_json_string(node, "file") ?: "", disk))
            return rf_strdup(rf_json_string(node, "node-name"));
    }
    if (nodes)
        rf_fail(err, RF_FAILED, "%s is not attached to %s", disk, virDomainGetName(domain));
    return NULL;
}

static int flush(virDomainPtr domain, const char *node, rf_error **err)
{
    json_t *arguments = json_pack("{s:s++}", "command-line", "qemu-io ", node, " flush");
    rf_autojson json_t *said = rf_qmp(domain, "human-monitor-command", arguments, err);
    if (json_string_length(said))
        return rf_fail(err, RF_FAILED, "cannot flush the disk: %s", json_string_value(said));
    return said ? 0 : -1;
}

static int start_first_pass(virDomainPtr domain, const char *node, const char *id, uint64_t speed, rf_error **err)
{
    return command(domain, "block-stream",
                   json_pack("{s:s,s:s,s:I,s:s,s:b}", "job-id", id, "device", node, "speed", (json_int_t)speed,
                             "on-error", "ignore", "auto-finalize", false),
                   err);
}

static int start_second_pass(virDomainPtr domain, const char *node, const char *id, const char *disk, rf_error **err)
{
    if (virDomainSnapshotNum(domain, 0) > 0)
        return rf_fail(err, RF_FAILED, "its snapshots lack the data that had not arrived yet; delete them");
    if (flush(domain, node, err) < 0 || command(domain, "job-cancel", json_pack("{s:s}", "id", id), err) < 0)
        return -1;
    return virDomainBlockPull(domain, disk, 0, 0) < 0 ? rf_libvirt_fail(err, "cannot detach the backup") : 0;
}

static int follow(const struct rf_pull_job *job, virDomainPtr domain, const char *node, const json_t *found,
                  rf_error **err)
{
    const char *id = rf_json_string(found, "device");
    if (rf_json_is(found, "status", "pending"))
        return start_second_pass(domain, node, id, job->disk, err);
    if ((uint64_t)rf_json_integer(found, "speed", 0) != job->speed) /* fails if the job has just ended */
        command(domain, "block-job-set-speed", json_pack("{s:s,s:I}", "device", id, "speed", (json_int_t)job->speed),
                NULL);
    return job->flush ? flush(domain, node, err) : 0;
}

int rf_pull_job_drive(const struct rf_pull_job *job, uint64_t *offset, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(job->libvirt, job->guest, err);
    rf_autofree char *node = domain ? find_node(domain, job->disk, err) : NULL;
    rf_autojson json_t *jobs = node ? rf_qmp(domain, "query-block-jobs", json_object(), err) : NULL;
    if (!jobs)
        return -1;
    rf_autofree char *id = rf_format("richtfest-%s", node);
    for (size_t i = 0; i < json_array_size(jobs); i++) {
        const json_t *found = json_array_get(jobs, i);
        if (rf_json_is(found, "device", id)) {
            *offset = (uint64_t)rf_json_integer(found, "offset", 0);
            return follow(job, domain, node, found, err) < 0 ? -1 : 1;
        }
        if (strstr(rf_json_string(found, "device") ?: "", node)) /* the second pass */
            return 1;
    }
    return !job->start ? 0 : start_first_pass(domain, node, id, job->speed, err) < 0 ? -1 : 1;
}

enum rf_disk_pause rf_domain_disk_pause(rf_libvirt *libvirt, const char *name)
{
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, NULL);
    virDomainDiskError errors[RF_GUEST_DISKS_MAX];
    enum rf_disk_pause pause = RF_PAUSE_NONE;
    int state;
    if (!domain || virDomainGetState(domain, &state, NULL, 0) < 0 || state != VIR_DOMAIN_PAUSED)
        return pause;
    for (int i = virDomainGetDiskErrors(domain, errors, RF_COUNT(errors), 0); i-- > 0; free(errors[i].disk))
        if (pause != RF_PAUSE_NO_SPACE)
            pause = errors[i].error == VIR_DOMAIN_DISK_ERROR_NO_SPACE ? RF_PAUSE_NO_SPACE : RF_PAUSE_IO_ERROR;
    return pause;
}
