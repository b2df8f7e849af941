/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/health_guests.h"

#include "base/core/memory.h"
#include "base/tools/certificate.h"
#include "postinstall/ha/protection.h"
#include "postinstall/health/condition.h"
#include "postinstall/health/outage.h"
#include "postinstall/health/probe_cache.h"
#include "postinstall/health/status_ask.h"
#include "postinstall/libvirt/drift.h"
#include "postinstall/model/placement.h"
#include "postinstall/monitor/alerts.h"
#include "postinstall/network/proxy.h"
#include "postinstall/network/renewal.h"
#include "postinstall/office/vpn_users.h"
#include "postinstall/probe/probe.h"

#include <string.h>

static void set_failed_probe(json_t *entry, const json_t *probes)
{
    for (size_t i = 0; i < json_array_size(probes); i++) {
        const json_t *probe = json_array_get(probes, i);
        if (rf_json_is(probe, "state", rf_health_name(RF_HEALTH_OK)) || rf_json_is(probe, "state", "unknown"))
            continue;
        rf_problem_set(entry, "cause", "%s: %s", rf_json_string(probe, "probe"), rf_json_string(probe, "words") ?: "");
        return;
    }
}

static void add_watched(json_t *entry, const struct rf_node_guest *guest, time_t now)
{
    rf_autojson json_t *record = rf_probe_cache_load(guest, now);
    rf_autofree char *reason = rf_placement_reason(guest->node, guest->asked->name);
    const enum rf_placement placement = rf_guest_placement(guest);
    const bool missing = !rf_guest_settled(guest) || placement == RF_GUEST_LOST;
    const bool failed = missing || rf_json_string(entry, "outage");
    /* Without a probe that the node repeats, old results are normal. */
    const bool stale = !failed && rf_status_asks(guest, RF_ASK_BY_NODE) && rf_json_true(record, "stale");
    json_object_update_new(entry, json_pack("{s:b,s:b}", "healthy", !failed && !stale, "stale", stale));
    if (missing)
        rf_problem_set(entry, "cause", "%s", reason && placement != RF_GUEST_HA ? reason : "it is not provisioned yet");
}

static json_t *condition_of(const struct rf_node_guest *guest, time_t now)
{
    rf_autojson json_t *peers = rf_vpn_users_problems(guest);
    json_t *condition = rf_guest_condition(guest, now);
    if (!condition && json_array_size(peers))
        condition = json_pack("{s:[]}", "problems");
    json_array_extend(json_object_get(condition, "problems"), peers);
    return condition;
}

static json_t *guest_json(const struct rf_node_guest *guest, bool watched, time_t now)
{
    rf_autofree char *outage = rf_outage_message(guest), *warning = rf_renewal_warning(guest, now);
    rf_autofree char *certificate = rf_proxy_acme_certificate(guest);
    json_t *entry = json_pack("{s:s,s:s*,s:s*}", "name", guest->asked->name, "hostname", guest->published,
                              "certificate_warning", warning);
    time_t from, until;
    if (rf_certificate_validity(certificate, &from, &until))
        json_object_set_new(entry, "expires", json_integer(until));
    if (rf_guest_stopped(guest) && rf_guest_placement(guest) != RF_GUEST_LOST)
        json_object_set_new(entry, "stopped", json_true());
    if (rf_guest_is_local(guest))
        json_object_update_new(entry, json_pack("{s:o*}", "drift", rf_guest_drift_now(guest)));
    if (!rf_guest_is_local(guest) || rf_json_true(entry, "stopped"))
        return entry;
    json_object_update_new(entry, json_pack("{s:o*}", "condition", condition_of(guest, now)));
    if (outage)
        rf_problem_set(entry, "outage", "%s", outage);
    if (watched)
        add_watched(entry, guest, now);
    return entry;
}

static json_t *entry_named(json_t *guests, const char *name)
{
    for (size_t i = 0; i < json_array_size(guests); i++)
        if (rf_json_is(json_array_get(guests, i), "name", name))
            return json_array_get(guests, i);
    json_t *entry = json_pack("{s:s}", "name", name);
    json_array_append_new(guests, entry);
    return entry;
}

static void set_asked_cause(json_t *entry, const json_t *guest, const json_t *asked)
{
    const char *waiting = json_string_value(json_array_get(json_object_get(guest, "waiting"), 0));
    if (!rf_json_is(asked, "libvirt", "reachable"))
        rf_problem_set(entry, "cause", "state unknown: %s", rf_json_string(asked, "libvirt") ?: "");
    else if (rf_json_is(guest, "state", "running"))
        set_failed_probe(entry, json_object_get(guest, "probes"));
    else
        rf_problem_set(entry, "cause", "%s", waiting ?: rf_json_string(guest, "state"));
}

static void add_asked(json_t *guests, const json_t *asked, const char *list)
{
    size_t index;
    json_t *guest;
    json_array_foreach(json_object_get(asked, list), index, guest)
    {
        json_t *entry = entry_named(guests, rf_json_string(guest, "name"));
        json_t *healthy = json_object_get(guest, "healthy"), *stale = json_object_get(guest, "stale");
        json_object_update_new(entry, json_pack("{s:O*,s:O*,s:O*}", "healthy", healthy, "stale", stale, "ha",
                                                json_object_get(guest, "ha")));
        if (json_is_false(healthy) && !json_is_true(stale))
            set_asked_cause(entry, guest, asked);
    }
}

json_t *rf_health_guests(const rf_node_model *model, const json_t *asked, rf_runner *runner, time_t now)
{
    json_t *guests = json_array();
    for (size_t i = 0; model && i < model->guests_count; i++)
        json_array_append_new(guests, guest_json(&model->guests[i], !asked, now));
    if (model && !asked)
        rf_protection_add(model, runner, guests, NULL);
    add_asked(guests, asked, "guests");
    add_asked(guests, asked, "elsewhere");
    return json_pack("{s:o}", "guests", guests);
}
