/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/clone.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/model/location.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>

enum { PING_SECONDS = 5, FREEZE_SECONDS = 60, THAW_ATTEMPTS = 3 };

static bool thaw(rf_agent *agent)
{
    for (int attempt = 0; attempt < THAW_ATTEMPTS; attempt++) {
        rf_autojson json_t *thawed = rf_agent_call(agent, "guest-fsfreeze-thaw", NULL, FREEZE_SECONDS, NULL);
        if (thawed)
            return true;
    }
    return false;
}

static int clone_file(const char *from, const char *directory, int *ret_clone, rf_error **err)
{
    *ret_clone = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (*ret_clone < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create a file for the clone in %s", directory);
    rf_autofd int source = open(from, O_RDONLY | O_CLOEXEC);
    if (source < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", from);
    if (ioctl(*ret_clone, FICLONE, source) < 0)
        return rf_fail(err, RF_FAILED, "cannot clone %s while the guest is running; shut the guest down first", from);
    return 0;
}

bool rf_clone_supported(const char *directory)
{
    rf_autofd int from = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    rf_autofd int to = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    return from < 0 || to < 0 || ioctl(to, FICLONE, from) == 0 || errno != EOPNOTSUPP;
}

static int clone_all(const json_t *disks, const char *directory, int *ret_clones, rf_error **err)
{
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const char *path = rf_json_string(json_array_get(disks, i), "path");
        rf_autofree char *own = strstr(path, RF_POOLS_DIR "/") ? rf_path_in_directory_of("/.", path) : NULL;
        if (clone_file(path, own ?: directory, &ret_clones[i], err) < 0)
            return -1;
    }
    return 0;
}

/* QEMU flushes the disks when the domain is suspended. */
static int clone_suspended(virDomainPtr domain, const json_t *disks, const char *directory, int *ret_clones,
                           rf_error **err)
{
    if (virDomainSuspend(domain) < 0)
        return rf_libvirt_fail(err, "cannot pause %s", virDomainGetName(domain));
    const int result = clone_all(disks, directory, ret_clones, err);
    if (virDomainResume(domain) < 0 && result == 0)
        return rf_libvirt_fail(err, "cannot resume %s", virDomainGetName(domain));
    return result;
}

/* Without an agent, the file systems are as after a power cut. A freeze that times out may still take effect. */
int rf_domain_clone_disks(virDomainPtr domain, rf_agent *agent, const json_t *disks, const char *directory,
                          int *ret_clones, rf_error **err)
{
    for (size_t i = 0; i < json_array_size(disks); i++)
        ret_clones[i] = -1;
    int state = VIR_DOMAIN_NOSTATE;
    if (virDomainGetState(domain, &state, NULL, 0) == 0 && state == VIR_DOMAIN_PAUSED)
        return clone_all(disks, directory, ret_clones, err);
    const bool answers = rf_agent_ping(agent, PING_SECONDS, NULL) == 0;
    rf_autojson json_t *frozen =
        answers ? rf_agent_call(agent, "guest-fsfreeze-freeze", NULL, FREEZE_SECONDS, NULL) : NULL;
    const int result = clone_suspended(domain, disks, directory, ret_clones, err);
    if (answers && !thaw(agent) && frozen && result == 0)
        return rf_fail(err, RF_FAILED, "cannot thaw the file systems of %s; run 'sudo virsh domfsthaw %s'",
                       virDomainGetName(domain), virDomainGetName(domain));
    return result;
}
