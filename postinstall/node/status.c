/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's state, asked now. */
#include "postinstall/node/status.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/private.h"
#include "base/core/units.h"
#include "postinstall/guest/artefact.h"
#include "postinstall/guest/configure.h"
#include "postinstall/guest/fetch.h"
#include "postinstall/guest/programs.h"
#include "postinstall/ha/protection.h"
#include "postinstall/health/health.h"
#include "postinstall/health/probe_cache.h"
#include "postinstall/health/status_ask.h"
#include "postinstall/libvirt/added_devices.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/drift.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/retire.h"
#include "postinstall/model/guest_address.h"
#include "postinstall/model/ipv6.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"
#include "postinstall/network/proxy.h"
#include "postinstall/network/renewal.h"
#include "postinstall/node/facts.h"
#include "postinstall/probe/probe.h"
#include "postinstall/restore/test_network.h"
#include "postinstall/secrets/handed_over.h"

#include <string.h>

static json_t *network_json(const rf_node_model *model, virConnectPtr connection)
{
    rf_autonetwork virNetworkPtr network = virNetworkLookupByName(connection, RF_NETWORK_NAME);
    return json_pack("{s:s,s:s*,s:b}", "name", RF_NETWORK_NAME, "subnet", model->profile->network.guests.subnet,
                     "active", network && virNetworkIsActive(network) == 1);
}

static json_t *pool_json(const rf_node_model *model, virConnectPtr connection)
{
    rf_autofree char *path = rf_node_path(model, "%s", RF_POOL_DIR);
    rf_autopool virStoragePoolPtr pool = virStoragePoolLookupByTargetPath(connection, path);
    virStoragePoolInfo info = {0};
    bool active = pool && virStoragePoolIsActive(pool) == 1 && virStoragePoolGetInfo(pool, &info) == 0;
    return json_pack("{s:s,s:b,s:I,s:I}", "path", path, "active", active, "size", (json_int_t)info.capacity, "free",
                     (json_int_t)info.available);
}

/* When it became healthy: the newest "since" of its probes, all of which say ok. */
static const char *healthy_since(const json_t *probes)
{
    const char *newest = NULL;
    for (size_t i = 0; i < json_array_size(probes); i++) {
        const char *since = rf_json_string(json_array_get(probes, i), "since");
        if (since && (!newest || strcmp(since, newest) > 0))
            newest = since;
    }
    return newest;
}

static void add_health(json_t *json, const struct rf_node_guest *guest, json_t *probes)
{
    const bool healthy = rf_health_all_ok(probes, guest->recipe->probes_count);
    const char *since = healthy ? healthy_since(probes) : NULL;
    json_object_set_new(json, "healthy", json_boolean(healthy));
    if (since)
        json_object_set_new(json, "since", json_string(since));
    json_object_set(json, "probes", probes);
}

static void add_recorded_health(json_t *json, const struct rf_node_guest *guest)
{
    rf_autojson json_t *record = rf_probe_cache_load(guest, time(NULL));
    const bool failed = rf_json_true(record, "failed");
    const bool stale = rf_json_true(record, "stale");
    json_t *probes = json_object_get(record, "probes");
    json_object_update_new(json, json_pack("{s:b,s:s*,s:b,s:O*,s:O}", "healthy", !failed && !stale, "since",
                                           failed || stale ? NULL : healthy_since(probes), "stale", stale && !failed,
                                           "checked", json_object_get(record, "checked"), "probes", probes));
}

/* Domains of ours that the profile no longer has. */
static json_t *kept_json(const rf_node_model *model, virConnectPtr connection)
{
    json_t *kept = json_array();
    virDomainPtr *domains = NULL;
    int count = connection ? virConnectListAllDomains(connection, &domains, 0) : 0, state;
    for (int i = 0; i < count; i++) {
        const char *name = virDomainGetName(domains[i]);
        if (!rf_node_guest_named(model, name) && rf_domain_ours(domains[i]) &&
            virDomainGetState(domains[i], &state, NULL, 0) == 0)
            json_array_append_new(kept, json_pack("{s:s,s:s}", "name", name, "state", rf_domain_state_name(state)));
        virDomainFree(domains[i]);
    }
    free(domains);
    return kept;
}

/* The guest is well all the same; but people outside see a warning, and somebody has to learn of it. */
static void add_published(json_t *json, const struct rf_node_guest *guest)
{
    if (!guest->published)
        return;
    json_object_set_new(json, "published", json_string(guest->published));
    if (guest->node->profile->access.tls == RF_TLS_ACME && !rf_proxy_has_acme(guest))
        json_object_set_new(json, "own_ca", json_true());
    rf_autofree char *warning = rf_renewal_warning(guest, time(NULL));
    if (warning)
        json_object_set_new(json, "certificate_warning", json_string(warning));
}

/* The first passwords, and those of accounts that came later. */
static void add_handed_over(json_t *json, const struct rf_node_guest *guest)
{
    rf_autojson json_t *names = rf_handed_over(guest->node->root, guest->asked->name), *later = json_array();
    for (size_t i = 0; i < json_array_size(names); i++) {
        rf_autofree char *path = rf_handed_over_path(guest->node->root, json_string_value(json_array_get(names, i)));
        if (i == 0)
            json_object_set_new(json, "handover", json_string(path));
        else
            json_array_append_new(later, json_string(path));
    }
    if (json_array_size(later))
        json_object_set(json, "handover_later", later);
}

/* What is known of it can't be read, so anything else would be a guess (base/core/private.h). */
static json_t *locked_json(const struct rf_node_guest *guest)
{
    return json_pack("{s:s,s:s,s:s,s:b,s:[],s:[s]}", "name", guest->asked->name, "recipe", guest->recipe->name, "state",
                     "locked", "healthy", 0, "probes", "waiting", "waiting for the encrypted disks to be unlocked");
}

/* Newer programs have failed in it. */
static void add_programs(json_t *json, const struct rf_node_guest *guest)
{
    const struct rf_record refused = rf_guest_record(guest, RF_REC_REFUSED);
    rf_autofree char *why = rf_record_string(refused, "words"), *programs = rf_record_string(refused, "programs");
    if (why && rf_configure_programs(guest, programs)) /* else the node has others meanwhile */
        json_object_set_new(json, "programs_refused", json_string(why));
}

static void add_kind(json_t *json, const struct rf_node_guest *guest)
{
    const char *application = rf_json_string(guest->settings, "application");
    json_object_update_new(json, json_pack("{s:s*,s:s*,s:s*}", "joins", guest->asked->joins, "directory",
                                           guest->asked->directory, "application", application));
    rf_autofree char *address6 = rf_guest_address6(guest);
    json_object_update_new(json, json_pack("{s:s*}", "address6", address6));
    if (guest->asked->lan.router)
        json_object_set_new(json, "router", json_true());
}

static void add_trial(json_t *json, const struct rf_node_guest *guest)
{
    rf_autofree char *name = rf_format("%s" RF_TRIAL_SUFFIX, guest->asked->name);
    if (rf_test_network_exists(name))
        json_object_set_new(json, "trial", json_true());
}

/* Whether the guest follows `state: stopped`, and where it differs from its profile. */
static void add_drift(json_t *json, const struct rf_node_guest *guest, virDomainPtr domain, int state)
{
    if (rf_guest_stopped(guest) && state != VIR_DOMAIN_RUNNING && rf_guest_placement(guest) != RF_GUEST_LOST)
        json_object_set_new(json, "stopped", json_true());
    json_object_update_new(json, json_pack("{s:o*}", "drift", rf_guest_drift_now(guest)));
    rf_autojson json_t *devices = domain ? rf_added_devices_at_risk(domain) : NULL;
    rf_autofree char *added = devices ? rf_added_devices_dropped(guest, devices) : NULL;
    json_object_update_new(json, json_pack("{s:s*}", "added_devices", added));
}

/* `probes` NULL: use the recorded results. */
static json_t *guest_json(const struct rf_node_guest *guest, virConnectPtr connection, json_t *probes)
{
    rf_autodomain virDomainPtr domain = NULL;
    int state = VIR_DOMAIN_NOSTATE;
    const int found = connection ? rf_domain_find(connection, guest->asked->name, &domain, NULL) : -1;
    if (domain)
        virDomainGetState(domain, &state, NULL, 0);
    const char *absent = found < 0 ? "unknown" : "not defined";
    json_t *json =
        json_pack("{s:s,s:s,s:s,s:s,s:s}", "name", guest->asked->name, "recipe", guest->recipe->name, "state",
                  domain ? rf_domain_state_name(state) : absent, "address", guest->address, "fqdn", guest->fqdn);
    rf_autojson json_t *none = json_array();
    if (!probes && state == VIR_DOMAIN_RUNNING)
        add_recorded_health(json, guest);
    else
        add_health(json, guest, probes ? probes : none);
    if (domain && rf_domain_restart_needed(domain))
        json_object_set_new(json, "restart_needed", json_true());
    rf_autofree char *tuning = domain && rf_domain_tuning_refused(domain) ? rf_domain_tuning_of(domain) : NULL;
    if (tuning)
        json_object_set_new(json, "tuning_refused", json_string(tuning));
    json_t *waiting = rf_artefact_waiting(guest);
    rf_autofree char *image = rf_fetch_waiting(guest);
    if (image)
        json_array_append_new(waiting, json_string(image));
    const enum rf_placement placement = rf_guest_placement(guest);
    rf_autofree char *reason = rf_placement_reason(guest->node, guest->asked->name);
    if (placement != RF_GUEST_HERE)
        json_object_set_new(json, "placement", json_string(rf_placement_name(placement)));
    if (reason && placement != RF_GUEST_HA && state != VIR_DOMAIN_RUNNING)
        json_array_append_new(waiting, json_string(reason));
    if (json_array_size(waiting))
        json_object_set(json, "waiting", waiting);
    json_decref(waiting);
    rf_autofree char *changed = rf_fetch_changed(guest);
    if (changed)
        json_object_set_new(json, "other_image", json_string(changed));
    add_kind(json, guest);
    add_drift(json, guest, domain, state);
    add_trial(json, guest);
    add_programs(json, guest);
    add_published(json, guest);
    add_handed_over(json, guest);
    return json;
}

static rf_node_model *model_for(const rf_profile *profile, const struct rf_node_options *options, rf_error **err)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autojson json_t *facts = json_object();
    const char *root = options && options->root ? options->root : "";
    json_t *artefacts = rf_artefacts_known(root);
    if (artefacts)
        json_object_set_new(facts, "artefacts", artefacts);
    json_object_set_new(facts, "addresses", rf_guest_addresses(root));
    rf_cluster_facts(facts, root);
    rf_processor_facts(facts, root);
    rf_node_model *model = rf_node_model_new(profile, facts, options, &problems);
    rf_autofree char *text = model ? NULL : rf_problems_text(&problems);
    if (!model)
        rf_fail(err, RF_BAD_PROFILE, "the node's profile is not valid for this version of Richtfest:\n%s", text);
    return model;
}

/* A person waits for all of it. */
static enum rf_ask everything(const struct rf_node_guest *guest)
{
    (void)guest;
    return RF_ASK_ALL;
}

/* A moving or highly available guest may run here before the bundle says so. */
static bool is_elsewhere(const struct rf_node_guest *guest)
{
    const enum rf_placement placement = rf_guest_placement(guest);
    return placement == RF_GUEST_ELSEWHERE || (!rf_guest_is_local(guest) && rf_domain_running(guest, NULL) != 1);
}

static json_t *elsewhere_json(const struct rf_node_guest *guest)
{
    json_t *json = json_pack("{s:s,s:s,s:s,s:s}", "name", guest->asked->name, "recipe", guest->recipe->name, "node",
                             guest->host, "address", guest->address);
    add_kind(json, guest);
    return json;
}

static json_t *status_json(const rf_profile *profile, const struct rf_node_options *options, bool recorded,
                           rf_error **err)
{
    rf_autonodemodel rf_node_model *model = model_for(profile, options, err);
    if (!model)
        return NULL;
    rf_autoerror rf_error *why = NULL;
    virConnectPtr connection = rf_libvirt_connect(model->libvirt, &why);
    rf_autofree char *text = rf_error_text(why);
    json_t *status = json_object(), *guests = json_array();
    json_object_set_new(status, "libvirt", json_string(text ? text : "reachable"));
    if (connection) {
        json_object_set_new(status, "network", network_json(model, connection));
        json_object_set_new(status, "pool", pool_json(model, connection));
    }
    const bool locked = rf_private_locked(model->root);
    rf_autojson json_t *probes = locked || recorded ? NULL : rf_status_ask_all(model, everything);
    rf_autojson json_t *elsewhere = json_array();
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        if (locked)
            json_array_append_new(guests, locked_json(guest));
        else if (is_elsewhere(guest))
            json_array_append_new(elsewhere, elsewhere_json(guest));
        else
            json_array_append_new(guests, guest_json(guest, connection, json_array_get(probes, i)));
    }
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_protection_add(model, runner, guests, elsewhere);
    json_object_set_new(status, "guests", guests);
    if (model->cluster)
        json_object_set(status, "elsewhere", elsewhere);
    json_object_set_new(status, "kept", kept_json(model, connection));
    rf_autojson json_t *trials = rf_test_network_list(RF_TRIAL_SUFFIX); /* their guests may have left */
    if (json_array_size(trials))
        json_object_set(status, "trials", trials);
    return status;
}

json_t *rf_node_status_json(const rf_profile *profile, const struct rf_node_options *options, rf_error **err)
{
    return status_json(profile, options, false, err);
}

json_t *rf_node_status_recorded(const rf_profile *profile, const struct rf_node_options *options, rf_error **err)
{
    return status_json(profile, options, true, err);
}

static const char *or_dash(const char *text)
{
    return text ? text : "-";
}

static void append_probe(char **text, const json_t *probe)
{
    const json_t *error = json_object_get(probe, "error");
    bool fine = strcmp(or_dash(rf_json_string(probe, "state")), rf_health_name(RF_HEALTH_OK)) == 0;
    rf_append(text, "  %-24s %-8s %-20s %s\n", or_dash(rf_json_string(probe, "probe")),
              or_dash(rf_json_string(probe, "state")), or_dash(rf_json_string(probe, "since")),
              or_dash(rf_json_string(probe, "words")));
    if (fine && error)
        rf_append(text, "  %-24s %-8s %-20s %s\n", "", "failed", or_dash(rf_json_string(error, "at")),
                  or_dash(rf_json_string(error, "words")));
}

static const char *health_of(const json_t *guest)
{
    const json_t *probes = json_object_get(guest, "probes");
    for (size_t i = 0; i < json_array_size(probes); i++)
        if (rf_json_true(json_array_get(probes, i), "booting"))
            return "booting";
    if (rf_json_true(guest, "stale") || rf_json_true(guest, "stopped"))
        return rf_json_true(guest, "stopped") ? "stopped" : "not checked";
    return rf_json_true(guest, "healthy") ? "healthy" : "unhealthy";
}

static void append_guest(char **text, const json_t *guest)
{
    const char *health = health_of(guest);
    rf_append(text, "%-12s %-18s %-12s %-15s %-12s %s\n", or_dash(rf_json_string(guest, "name")),
              or_dash(rf_json_string(guest, "recipe")), or_dash(rf_json_string(guest, "state")),
              or_dash(rf_json_string(guest, "address")), health, or_dash(rf_json_string(guest, "since")));
    const json_t *probes = json_object_get(guest, "probes");
    for (size_t i = 0; i < json_array_size(probes); i++)
        append_probe(text, json_array_get(probes, i));
    rf_protection_append(text, guest);
    const json_t *waiting = json_object_get(guest, "waiting");
    for (size_t i = 0; i < json_array_size(waiting); i++)
        rf_append(text, "  %s\n", json_string_value(json_array_get(waiting, i)));
    if (rf_json_string(guest, "published"))
        rf_append(text, "  published:               https://%s/%s\n", rf_json_string(guest, "published"),
                  rf_json_true(guest, "own_ca") ? " (node's CA: no ACME certificate yet)" : "");
    if (rf_json_string(guest, "address6"))
        rf_append(text, "  IPv6:                    %s/128, gateway " RF_GUEST_GATEWAY6 "\n",
                  rf_json_string(guest, "address6"));
    if (rf_json_string(guest, "joins"))
        rf_append(text, "  worker of:               %s\n", rf_json_string(guest, "joins"));
    if (rf_json_string(guest, "certificate_warning"))
        rf_append(text, "  warning:                 %s\n", rf_json_string(guest, "certificate_warning"));
    if (rf_json_true(guest, "restart_needed"))
        rf_append(
            text,
            "  restart needed:          the new definition takes effect after the guest is shut down and started\n");
    if (rf_json_string(guest, "tuning_refused"))
        rf_append(text, "  weight and limits:       %s\n", rf_json_string(guest, "tuning_refused"));
    if (rf_json_string(guest, "programs_refused"))
        rf_append(text, "  programs:                previous version kept because the update failed: %s\n",
                  rf_json_string(guest, "programs_refused"));
    if (rf_json_string(guest, "other_image"))
        rf_append(text, "  image:                   %s\n", rf_json_string(guest, "other_image"));
    if (rf_json_string(guest, "handover"))
        rf_append(text, "  passwords, encrypted:    %s\n", rf_json_string(guest, "handover"));
    for (size_t i = 0; i < json_array_size(json_object_get(guest, "handover_later")); i++)
        rf_append(text, "  of accounts added later: %s\n",
                  json_string_value(json_array_get(json_object_get(guest, "handover_later"), i)));
}

static void append_kept(char **text, const json_t *kept)
{
    for (size_t i = 0; i < json_array_size(kept); i++) {
        const json_t *one = json_array_get(kept, i);
        rf_append(text, "%-12s %-18s %-12s %-15s kept: not in the profile\n", or_dash(rf_json_string(one, "name")), "-",
                  or_dash(rf_json_string(one, "state")), "-");
    }
}

static void append_trials(char **text, const json_t *trials)
{
    for (size_t i = 0; i < json_array_size(trials); i++) {
        const char *name = json_string_value(json_array_get(trials, i));
        rf_append(text, "%-12s trial: discard it with 'richtfest guest delete %s --with-its-disk'\n", name, name);
    }
}

static void append_elsewhere(char **text, const json_t *elsewhere)
{
    for (size_t i = 0; i < json_array_size(elsewhere); i++) {
        const json_t *one = json_array_get(elsewhere, i);
        rf_append(text, "%-12s %-18s %-12s %-15s on node %s\n", or_dash(rf_json_string(one, "name")),
                  or_dash(rf_json_string(one, "recipe")), "-", or_dash(rf_json_string(one, "address")),
                  or_dash(rf_json_string(one, "node")));
        rf_protection_append(text, one);
    }
}

static void append_node(char **text, const json_t *status)
{
    const json_t *network = json_object_get(status, "network"), *pool = json_object_get(status, "pool");
    if (network)
        rf_append(text, "network %s (%s): %s\n", or_dash(rf_json_string(network, "name")),
                  or_dash(rf_json_string(network, "subnet")), rf_json_true(network, "active") ? "active" : "inactive");
    if (pool) {
        rf_autofree char *size = rf_size_text((uint64_t)rf_json_integer(pool, "size", 0));
        rf_autofree char *available = rf_size_text((uint64_t)rf_json_integer(pool, "free", 0));
        rf_append(text, "pool %s: %s, %s free of %s\n", or_dash(rf_json_string(pool, "path")),
                  rf_json_true(pool, "active") ? "active" : "inactive", available, size);
    }
    if (!network)
        rf_append(text, "%s\n", or_dash(rf_json_string(status, "libvirt")));
}

char *rf_node_status_text(const json_t *status)
{
    const json_t *guests = json_object_get(status, "guests");
    char *text = NULL;
    append_node(&text, status);
    if (json_array_size(guests) || json_array_size(json_object_get(status, "elsewhere")))
        rf_append(&text, "\n%-12s %-18s %-12s %-15s %-12s %s\n", "GUEST", "RECIPE", "STATE", "ADDRESS", "HEALTH",
                  "SINCE");
    for (size_t i = 0; i < json_array_size(guests); i++)
        append_guest(&text, json_array_get(guests, i));
    append_elsewhere(&text, json_object_get(status, "elsewhere"));
    append_trials(&text, json_object_get(status, "trials"));
    append_kept(&text, json_object_get(status, "kept"));
    return text ? text : rf_strdup("");
}
