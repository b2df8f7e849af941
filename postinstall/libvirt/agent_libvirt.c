/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/agent_libvirt.h"

#include "base/core/memory.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/migration.h"

#include <libvirt/libvirt-qemu.h>
#include <libvirt/virterror.h>
#include <string.h>

struct libvirt_agent {
    rf_agent agent;
    rf_libvirt *libvirt;
    char *domain;
    rf_libvirt *peer; /* owned */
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
    /* libvirt has no error code of its own for an agent's error reply before version 11.2. */
    if (!answer && strstr(virGetLastErrorMessage() ?: "", "unable to execute QEMU agent command"))
        return rf_libvirt_fail(err, "the guest agent of %s reports an error", self->domain);
    if (!answer)
        return rf_libvirt_fail(err, "the guest agent of %s does not respond", self->domain);
    *ret_answer = answer;
    return 0;
}

static void libvirt_release(rf_agent *agent)
{
    struct libvirt_agent *self = (struct libvirt_agent *)agent;
    rf_libvirt_free(self->peer);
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

rf_agent *rf_agent_anywhere(const struct rf_node_guest *guest)
{
    const bool local = rf_guest_is_local(guest) || rf_domain_running(guest, NULL) == 1;
    rf_libvirt *peer = local ? NULL : rf_libvirt_peer(guest->host);
    rf_agent *agent = rf_agent_libvirt(peer ?: guest->node->libvirt, guest->asked->name);
    ((struct libvirt_agent *)agent)->peer = peer;
    return agent;
}
