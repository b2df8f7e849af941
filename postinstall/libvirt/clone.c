/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/clone.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdbool.h>
#include <sys/ioctl.h>

enum { PING_SECONDS = 5, FREEZE_SECONDS = 60, THAW_ATTEMPTS = 3 };

/* Resumes and thaws the domain at the end of the scope. */
struct pause {
    virDomainPtr domain;
    rf_agent *agent;
    bool frozen, suspended;
};

static void resume(struct pause *pause)
{
    if (pause->suspended)
        virDomainResume(pause->domain);
    for (int attempt = 0; pause->frozen && attempt < THAW_ATTEMPTS; attempt++) {
        rf_autojson json_t *thawed = rf_agent_call(pause->agent, "guest-fsfreeze-thaw", NULL, FREEZE_SECONDS, NULL);
        pause->frozen = !thawed;
    }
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

/* QEMU flushes the disks when the domain is suspended. Without an agent, the file systems are as after a power cut. */
int rf_domain_clone_disks(virDomainPtr domain, rf_agent *agent, const json_t *disks, const char *directory,
                          int *ret_clones, rf_error **err)
{
    RF_CLEANUP(resume) struct pause pause = {.domain = domain, .agent = agent};
    for (size_t i = 0; i < json_array_size(disks); i++)
        ret_clones[i] = -1;
    int state = VIR_DOMAIN_NOSTATE;
    const bool paused =
        virDomainGetState(domain, &state, NULL, 0) == 0 && state == VIR_DOMAIN_PAUSED; /* and stays so */
    pause.frozen =
        !paused && rf_agent_ping(agent, PING_SECONDS, NULL) == 0; /* a freeze that times out may still take effect */
    if (pause.frozen)
        json_decref(rf_agent_call(agent, "guest-fsfreeze-freeze", NULL, FREEZE_SECONDS, NULL));
    pause.suspended = !paused && virDomainSuspend(domain) == 0;
    if (!paused && !pause.suspended)
        return rf_libvirt_fail(err, "cannot pause %s", virDomainGetName(domain));
    for (size_t i = 0; i < json_array_size(disks); i++)
        if (clone_file(rf_json_string(json_array_get(disks, i), "path"), directory, &ret_clones[i], err) < 0)
            return -1;
    return 0;
}
