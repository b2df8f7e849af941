/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/public_step.h"

#include "base/core/memory.h"
#include "postinstall/model/ipv6.h"
#include "postinstall/network/front.h"
#include "postinstall/network/public_network.h"
#include "postinstall/network/public_rules.h"
#include "postinstall/uplink/uplink.h"
#include "profiles/schema/public.h"

#define UNIT "richtfest-public.service"
#define COMMAND "/usr/bin/richtfest public-network"

enum { LANE = RF_LANE_LOCKED - 2 };

/* The guests start without `apply`, so their addresses do too. It retries until libvirt has created the bridge. */
static const char unit[] = RF_GENERATED "[Unit]\n"
                                        "Description=Richtfest: the guests' public addresses and IPv6\n"
                                        "After=network-online.target nftables.service libvirtd.service\n"
                                        "StartLimitIntervalSec=0\n"
                                        "\n[Service]\n"
                                        "RemainAfterExit=yes\n"
                                        "ExecStart=" COMMAND "\n"
                                        "Restart=on-failure\n"
                                        "RestartSec=2\n"
                                        "RestartSteps=5\n"
                                        "RestartMaxDelaySec=1min\n"
                                        "\n[Install]\n"
                                        "WantedBy=multi-user.target\n";

static const char front_drop_in[] = RF_GENERATED "[Service]\n"
                                                 "ExecStartPost=-" COMMAND "\n"
                                                 "ExecStopPost=-" COMMAND "\n";

static struct rf_service units(const rf_node_model *model)
{
    struct rf_service service = {.unit = rf_strdup(UNIT)};
    rf_service_add(&service, RF_UNIT_DIR UNIT, rf_strdup(unit));
    if (model->cluster)
        rf_service_add(&service, RF_UNIT_DIR RF_FRONT_UNIT ".d/richtfest-public.conf", rf_strdup(front_drop_in));
    return service;
}

static void append_to(json_t *record, const char *key, json_t *value)
{
    json_array_append_new(json_object_get(record, key), value);
}

static void add_guest(json_t *record, const struct rf_node_guest *guest)
{
    const struct rf_public *public = &guest->asked->public;
    rf_autofree char *address6 = rf_guest_address6(guest);
    append_to(record, "guests", json_string(guest->address));
    append_to(record, "sources", json_sprintf("%s %s", guest->address, public->address ?: "node"));
    if (public->address)
        append_to(record, "addresses", json_string(public->address));
    if (public->address6) {
        append_to(record, "addresses", json_string(public->address6));
        append_to(record, "sources", json_sprintf("%s %s", address6, public->address6));
    }
    rf_public_udp_forwards(json_object_get(record, "udp"), guest);
}

json_t *rf_public_record(const rf_node_model *model)
{
    const bool public = rf_profile_has_public(model->profile), ipv6 = rf_profile_has_ipv6_guests(model->profile);
    if (!public && !ipv6)
        return NULL;
    rf_autofree char *router6 = ipv6 ? rf_node_address6(model) : NULL;
    json_t *record =
        json_pack("{s:i,s:[],s:[],s:[],s:[],s:s*,s:s*}", "format", 1, "addresses", "guests", "sources", "udp", "front",
                  public && model->cluster ? model->cluster->front_address : NULL, "router6", router6);
    for (size_t i = 0; i < model->guests_count; i++)
        if (rf_guest_is_public(model->profile, model->guests[i].asked))
            add_guest(record, &model->guests[i]);
    return record;
}

static bool is_active(const rf_node_model *model, const json_t *wanted)
{
    rf_autojson json_t *active = rf_record_load(rf_record(model->root, RF_REC_PUBLIC_ACTIVE, NULL));
    json_object_del(active, "holds");
    return wanted ? json_equal(active, wanted) : !active;
}

static enum rf_probe probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)err;
    const rf_node_model *model = arg;
    const struct rf_record record = rf_record(model->root, RF_REC_PUBLIC, NULL);
    rf_autojson json_t *wanted = rf_public_record(model), *stored = rf_record_load(record);
    if (!wanted)
        return !rf_record_exists(record) && is_active(model, NULL);
    rf_autoservice struct rf_service service = units(model);
    rf_autofree char *problem = rf_public_network_problem(model->root, env->runner);
    return json_equal(stored, wanted) && is_active(model, wanted) && !problem &&
           rf_service_applied(&service, model->root, env->runner);
}

static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    const struct rf_record record = rf_record(model->root, RF_REC_PUBLIC, NULL);
    rf_autojson json_t *wanted = rf_public_record(model);
    rf_autoservice struct rf_service service = units(model);
    if ((wanted ? rf_record_save(record, wanted, err) : rf_record_remove(record, err)) < 0 ||
        rf_public_network_sync(model->root, env->runner, err) < 0)
        return -1;
    return wanted ? rf_service_apply(&service, model->root, env->runner, err) : 0;
}

static const struct rf_step_ops step_ops = {"public", probe, apply, NULL};

static char *title_of(const rf_node_model *model)
{
    char *names = NULL;
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        if (guest->asked->ipv6 || rf_guest_is_public(model->profile, guest->asked))
            rf_append(&names, "%s%s", names ? ", " : "Route the public addresses, ports and IPv6 of ",
                      guest->asked->name);
    return names ?: rf_strdup("Withdraw the guests' public addresses and IPv6");
}

void rf_public_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    const json_t *stored = json_object_get(facts, "public");
    rf_autojson json_t *wanted = rf_public_record(model);
    if (!wanted && !stored)
        return;
    rf_autofree char *title = title_of(model);
    struct rf_step *step = rf_plan_add(plan, &step_ops, model, RF_PHASE_NODE, step_ops.name, "%s", title);
    if (rf_uplink_differs(model->profile, json_object_get(facts, "uplink")))
        rf_step_after(step, "uplink", true);
    step->lane = LANE;
    step->independent = true;
    step->done = json_equal(stored, wanted);
}
