/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/front.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/http/fetch.h"
#include "postinstall/network/mesh.h"
#include "postinstall/network/proxy.h"
#include "profiles/schema/public.h"

enum { SWITCH_SECONDS = 120 }; /* providers take up to a minute to move a failover address */

#define VPN_UP "/etc/systemd/network/richtfest-front.conf"
#define VPN_DROP_IN "/run/systemd/network/60-richtfest-vpn.network.d/front.conf"

/* Never enabled: a node that boots may have lost the role. Stopping cannot fail, since Pacemaker would fence for it.
 * Certificates that came from another node belong to root. */
static char *front_unit(const char *address)
{
    return rf_format(RF_GENERATED "[Unit]\n"
                                  "Description=Richtfest: front role (HTTPS and VPN)\n"
                                  "After=" RF_MESH_UNIT "\n"
                                  "Wants=caddy.service " RF_FRONT_SWITCH_UNIT "\n"
                                  "Before=caddy.service " RF_FRONT_SWITCH_UNIT "\n"
                                  "\n[Service]\n"
                                  "Type=oneshot\n"
                                  "RemainAfterExit=yes\n"
                                  "RuntimeDirectory=richtfest-front\n"
                                  "ExecStart=ip address replace %s/32 dev lo\n"
                                  "ExecStart=-chown -fR caddy:caddy " RF_PROXY_STATE "/\n"
                                  "ExecStart=install -D -m 644 " VPN_UP " " VPN_DROP_IN "\n"
                                  "ExecStart=-networkctl reload\n"
                                  "ExecStopPost=-ip address delete %s/32 dev lo\n"
                                  "ExecStopPost=-rm -f " VPN_DROP_IN "\n"
                                  "ExecStopPost=-networkctl reload\n",
                     address, address);
}

static const char switch_unit[] = RF_GENERATED "[Unit]\n"
                                               "Description=Richtfest: direct outside traffic to this node\n"
                                               "PartOf=" RF_FRONT_UNIT "\n"
                                               "StartLimitIntervalSec=0\n"
                                               "\n[Service]\n"
                                               "ExecStart=/usr/bin/richtfest front-switch\n"
                                               "Restart=on-failure\n"
                                               "RestartSec=5\n"
                                               "RestartSteps=4\n"
                                               "RestartMaxDelaySec=1min\n";

static const char caddy_drop_in[] = RF_GENERATED "[Unit]\n"
                                                 "PartOf=" RF_FRONT_UNIT "\n"
                                                 "ConditionPathExists=" RF_FRONT_RUN "\n";

struct rf_service rf_front_units(const rf_node_model *model)
{
    struct rf_service service = {0};
    rf_service_add(&service, RF_UNIT_DIR RF_FRONT_UNIT, front_unit(model->cluster->front_address));
    rf_service_add(&service, RF_UNIT_DIR RF_FRONT_SWITCH_UNIT, rf_strdup(switch_unit));
    rf_service_add(&service, RF_UNIT_DIR "caddy.service.d/richtfest-front.conf", rf_strdup(caddy_drop_in));
    rf_service_add(&service, VPN_UP, rf_strdup(RF_GENERATED "[Link]\nActivationPolicy=always-up\n"));
    return service;
}

bool rf_front_active(const char *root)
{
    rf_autofree char *path = rf_format("%s" RF_FRONT_RUN, root);
    return rf_exists(path);
}

bool rf_front_standby(const rf_node_model *model)
{
    return model->cluster && !rf_front_active(model->root);
}

bool rf_front_switch_pending(const rf_node_model *model)
{
    rf_autofree char *confirmed = rf_node_path(model, RF_FRONT_SWITCHED);
    return model->cluster && model->profile->cluster.front.switch_url && rf_front_active(model->root) &&
           !rf_exists(confirmed);
}

static json_t *switch_request(const rf_node_model *model)
{
    const rf_cluster *cluster = model->cluster;
    json_t *hostnames = json_array(), *addresses = json_array();
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        const char *own = rf_public_address(model->profile, guest->asked, RF_IPV4),
                   *name = guest->asked->public.dns_name;
        if (guest->published)
            json_array_append_new(hostnames, json_string(guest->published));
        if (own)
            json_array_append_new(addresses, json_string(own));
        else if (name && rf_guest_is_public(model->profile, guest->asked) && !rf_json_contains(hostnames, name))
            json_array_append_new(hostnames, json_string(name));
    }
    return json_pack("{s:i,s:s,s:s,s:s?,s:o,s:s?,s:o}", "format", 1, "cluster", cluster->id, "node", cluster->self->id,
                     "endpoint", cluster->self->endpoint, "hostnames", hostnames, "vpn_endpoint",
                     model->profile->access.vpn.endpoint, "addresses", addresses);
}

int rf_front_switch(const rf_node_model *model, rf_error **err)
{
    if (!rf_front_switch_pending(model))
        return 0;
    rf_autojson json_t *request = switch_request(model);
    rf_autofree char *body = rf_json_text(request), *confirmed = rf_node_path(model, RF_FRONT_SWITCHED);
    if (rf_post_json(model->profile->cluster.front.switch_url, body, SWITCH_SECONDS, err) < 0)
        return rf_wrap(err, "cluster.front.switch_url");
    return rf_write_file(confirmed, "", 0, 0644, err);
}
