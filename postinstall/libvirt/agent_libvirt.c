/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/agent_libvirt.h"

#include "base/core/memory.h"

#include <libvirt/libvirt-qemu.h>

struct libvirt_agent {
    rf_agent agent;
    rf_libvirt *libvirt;
    char *domain;
};

static int libvirt_command(rf_agent *agent, const char *json, unsigned seconds, char **ret_answer, rf_error **err)
{
    struct libvirt_agent *self = (struct libvirt_agent *)agent;
    virConnectPtr connection = rf_libvirt_connect(self->libvirt, err);
    if (!connection)
        return -1;
    rf_autodomain virDomainPtr domain = NULL;
    if (rf_domain_find(connection, self->domain, &domain, err) < 0)
        return -1;
    char *answer = domain ? virDomainQemuAgentCommand(domain, json, (int)seconds, 0) : NULL;
    if (!answer)
        return rf_libvirt_fail(err, "the guest agent of %s does not respond", self->domain);
    *ret_answer = answer;
    return 0;
}

static void libvirt_release(rf_agent *agent)
{
    struct libvirt_agent *self = (struct libvirt_agent *)agent;
    free(self->domain);
    free(self);
}

rf_agent *rf_agent_libvirt(rf_libvirt *libvirt, const char *domain)
{
    static const struct rf_agent_ops ops = {libvirt_command, libvirt_release};
    struct libvirt_agent *self = rf_alloc(sizeof(*self));
    self->agent.ops = &ops;
    self->libvirt = libvirt;
    self->domain = rf_strdup(domain);
    return &self->agent;
}
