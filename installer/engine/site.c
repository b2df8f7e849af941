/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/site.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "installer/deploy/deploy.h"
#include "installer/deploy/join.h"
#include "installer/engine/preflight.h"
#include "installer/run/application_warnings.h"
#include "installer/run/deprecated.h"
#include "installer/run/inputs.h"
#include "postinstall/host/unheeded.h"
#include "postinstall/model/capacity.h"
#include "postinstall/office/profile_users.h"
#include "postinstall/operations/pool_connect.h"
#include "postinstall/plan.h"
#include "postinstall/uplink/uplink.h"
#include "raid/plan.h"
#include "raid/pool/steps.h"

#include <string.h>

struct rf_site {
    rf_plan *plan;
    rf_layout *layout;
    struct rf_disk_pools pools;
    rf_deploy *deploy;
    rf_node_model *node;
    enum rf_phase phase;
    char *disks;    /* what is wrong with a node's disks, or NULL */
    char *warnings; /* of the preflight check, or NULL */
    char *waiting;  /* what waits for a person: its disks, guests that were shut down; or NULL */
};

/* The medium is checked first, then the disks are made, then they are filled. */
static void add_install_steps(struct rf_site *site, const rf_profile *profile, const rf_machine *machine,
                              const struct rf_site_options *options)
{
    site->deploy = rf_deploy_new(profile, machine, site->layout, options);
    rf_deploy_check_steps(site->deploy, site->plan);
    rf_raid_steps(site->layout, machine, site->plan);
    rf_deploy_steps(site->deploy, site->plan);
}

/* A node whose disks no longer fit (one of them died) still gets its guests up: it is said, and the work goes on. One that fits except for its
 * memory or its processors gets its disks as well. */
static int plan_node_disks(struct rf_site *site, const rf_profile *profile, const rf_machine *machine, rf_error **err)
{
    rf_autoproblems rf_problems tolerated = {0}, again = {0};
    rf_profile lenient = *profile; /* borrowed */
    memset(&lenient.requires, 0, sizeof(lenient.requires));
    if (rf_raid_plan(profile, machine, &site->layout, &tolerated, err) < 0 ||
        (!site->layout && rf_raid_plan(&lenient, machine, &site->layout, &again, err) < 0))
        return -1;
    const size_t before = tolerated.count;
    if (site->layout)
        rf_join_check(site->layout, machine, &tolerated);
    if (tolerated.count > before) {
        rf_layout_free(site->layout);
        site->layout = NULL;
    }
    if (tolerated.count)
        site->disks = rf_problems_text(&tolerated);
    return 0;
}

static int plan_disks(struct rf_site *site, const rf_profile *profile, const rf_machine *machine, rf_problems *problems,
                      rf_error **err)
{
    return site->phase == RF_PHASE_NODE ? plan_node_disks(site, profile, machine, err)
                                        : rf_raid_plan(profile, machine, &site->layout, problems, err);
}

/* Behind the guests: a disk that fails does not keep them from starting. */
static void join_disks(struct rf_site *site, const rf_profile *profile, const rf_machine *machine,
                       const struct rf_site_options *options)
{
    const bool waits = options->unattended && profile->storage.replace == RF_REPLACE_ASK;
    rf_join_steps(site->layout, machine, waits, site->plan);
    rf_autojson json_t *joining = waits ? rf_join_json(site->layout, machine) : json_array();
    for (size_t i = 0; i < json_array_size(joining); i++)
        rf_append(&site->waiting, "%s%s", site->waiting ? "\n" : "",
                  rf_json_string(json_array_get(joining, i), "text"));
}

/* What is known of the node; of one that is still to be made, what a medium says of its artefacts. The caller owns it. */
static json_t *facts_of(const rf_machine *machine, const struct rf_site_options *options)
{
    json_t *facts = machine->node ? json_copy(machine->node) : NULL;
    if (facts && options->unattended)
        json_object_set_new(facts, "unattended", json_true());
    if (facts && options->skip_unhealthy)
        json_object_set(facts, "skip_unhealthy", options->skip_unhealthy);
    if (!options->artefacts || json_object_get(facts, "artefacts"))
        return facts;
    facts = facts ? facts : json_object();
    json_object_set(facts, "artefacts", (json_t *)options->artefacts);
    return facts;
}

/* The run goes on, and does not end with "the profile is applied". */
static void add_unfit(struct rf_site *site, const char *text)
{
    if (text)
        rf_append(&site->disks, "%s%s", site->disks ? "\n" : "", text);
}

/* On a node the guests that fit go on, and who does not is said when it is started (postinstall/libvirt/domain.c). */
static void check_capacity(struct rf_site *site, const rf_machine *machine, rf_problems *problems)
{
    rf_autoproblems rf_problems tolerated = {0};
    bool node = site->phase == RF_PHASE_NODE;
    rf_capacity_check(site->node, machine->memory, machine->cores, node ? &tolerated : problems);
    if (tolerated.count == 0)
        return;
    rf_autofree char *text = rf_problems_text(&tolerated);
    add_unfit(site, text);
}

/* The node works, but not as its profile says, and its next start has to find out again. Where the profile says another card, a step takes it. */
static void check_uplink(struct rf_site *site, const rf_profile *profile, const json_t *facts)
{
    const json_t *uplink = json_object_get(facts, "uplink");
    rf_autofree char *text = rf_uplink_differs(profile, uplink) ? NULL : rf_uplink_text(uplink);
    add_unfit(site, text);
}

static enum rf_preflight_stage stage_of(const struct rf_site *site, const struct rf_site_options *options)
{
    if (site->phase == RF_PHASE_NODE)
        return options->keep ? RF_PREFLIGHT_NEW_PROFILE : RF_PREFLIGHT_INSTALLED;
    for (size_t i = 0; site->layout && i < site->layout->disks_count; i++)
        if (site->layout->disks[i].committed)
            return RF_PREFLIGHT_INSTALLED;
    return RF_PREFLIGHT_INSTALL;
}

static void add_warnings(struct rf_site *site, const rf_problems *warnings)
{
    if (!warnings->count)
        return;
    rf_autofree char *text = rf_warnings_text(warnings);
    rf_append(&site->warnings, "%s%.*s", site->warnings ? "\n" : "", (int)strlen(text) - 1, text); /* no last newline */
}

static void warn_of_guests(struct rf_site *site, const rf_machine *machine)
{
    rf_autoproblems rf_problems warnings = {0};
    if (!site->node)
        return;
    rf_capacity_check_failover(site->node, site->node->profile->node.id, machine->memory, &warnings);
    rf_application_warnings(site->node, site->node->artefacts, time(NULL), &warnings);
    add_warnings(site, &warnings);
}

/* Virtual servers present separate volumes in this way too, so it is no error. */
static void warn_of_namespaces(struct rf_site *site, const rf_layout *layout, const rf_machine *machine,
                               const char *key)
{
    for (size_t i = 0; layout && i < layout->disks_count; i++)
        for (size_t j = 0; j < i && !layout->disks[i].committed; j++) {
            const struct rf_disk *one = rf_raid_recorded(&layout->disks[j], machine),
                                 *other = rf_raid_recorded(&layout->disks[i], machine);
            if (!one || !other || !rf_disks_share_a_drive(one, other))
                continue;
            rf_autoproblems rf_problems warnings = {0};
            rf_problem(&warnings, key,
                       "%s and %s are namespaces of one drive, and fail together; select one namespace of each drive, "
                       "for example by `wwn`",
                       one->name, other->name);
            add_warnings(site, &warnings);
            return;
        }
}

static void preflight(struct rf_site *site, const rf_profile *profile, const rf_machine *machine,
                      const struct rf_site_options *options, rf_problems *problems)
{
    rf_autoproblems rf_problems warnings = {0};
    rf_preflight(profile, machine, stage_of(site, options), problems, &warnings);
    rf_deprecated_warn(profile, &warnings);
    add_warnings(site, &warnings);
}

/* Another member may host the guest. */
static void require_shared_pools(const rf_profile *profile, const rf_machine *machine, rf_problems *problems)
{
    const char *guest;
    json_t *entry;
    json_object_foreach(json_object_get(json_object_get(machine->node, "cluster"), "guests"), guest, entry)
    {
        const char *name = rf_json_string(entry, "pool");
        const struct rf_pool *asked = name ? rf_profile_pool(profile, name) : NULL;
        if (name && !(asked && asked->shared))
            rf_problem(problems, "cluster.pools",
                       "pool %s still has the disks of %s; keep the pool, or move, restore or delete that guest first",
                       name, guest);
    }
}

static bool lists_guest(const rf_profile *profile, const char *name)
{
    for (size_t i = 0; i < profile->guests_count; i++)
        if (rf_same(profile->guests[i].name, name))
            return true;
    return false;
}

/* Like its own disks, a pool that does not fit stops only a new installation. */
static void match_pools(struct rf_site *site, const rf_profile *profile, const rf_machine *machine,
                        const struct rf_site_options *options, rf_problems *problems)
{
    rf_autoproblems rf_problems tolerated = {0};
    const enum rf_preflight_stage stage = stage_of(site, options);
    const char *name;
    json_t *pool;
    rf_disk_pools_match(profile, machine, &site->pools, stage == RF_PREFLIGHT_INSTALL ? problems : &tolerated);
    rf_autofree char *text = tolerated.count ? rf_problems_text(&tolerated) : NULL;
    add_unfit(site, text);
    warn_of_namespaces(site, site->layout, machine, "storage.disks");
    for (size_t i = 0; i < site->pools.count; i++)
        warn_of_namespaces(site, site->pools.items[i].wanted, machine, "storage.pools");
    if (stage == RF_PREFLIGHT_NEW_PROFILE)
        require_shared_pools(profile, machine, problems);
    json_object_foreach(json_object_get(machine->node, "pools"), name, pool)
    {
        const char *guest =
            json_string_value(json_array_get(json_object_get(pool, "guests"), 0)) ?: rf_json_string(pool, "arriving");
        const struct rf_pool *asked = rf_profile_pool(profile, name);
        const char *kind = rf_json_string(pool, "kind");
        if (asked && kind && stage == RF_PREFLIGHT_NEW_PROFILE && strcmp(kind, rf_pool_kind_name(asked->kind)) != 0)
            rf_problem(problems, "storage.pools",
                       "pool %s is of kind %s, which cannot be changed; add a pool with another name", name, kind);
        if (guest && stage == RF_PREFLIGHT_NEW_PROFILE && !asked && !lists_guest(profile, guest))
            rf_problem(problems, "storage.pools",
                       "pool %s still has a disk of %s, which is not in this profile; keep the pool, or delete that "
                       "guest with 'richtfest guest delete %s --with-its-disk', or list it again and move it",
                       name, guest, guest);
        else if (guest && stage == RF_PREFLIGHT_NEW_PROFILE && !asked)
            rf_problem(problems, "storage.pools",
                       "pool %s still has a disk of %s; keep the pool, or move the disk with "
                       "'richtfest guest move %s --pool main'",
                       name, guest, guest);
    }
}

static bool waits_for_pool(const struct rf_step *step)
{
    return step->after && rf_starts_with(step->after, "pool/");
}

/* A pool's server may be on a link that step `uplink`, which is among the first `before` steps, is about to add. */
static void wait_for_links(rf_plan *plan, size_t before, size_t first)
{
    bool changes = false;
    for (size_t i = 0; i < before; i++)
        changes |= rf_same(plan->steps[i].id, "uplink");
    for (size_t i = first; changes && i < plan->count; i++)
        if (!plan->steps[i].after)
            rf_step_after(&plan->steps[i], "uplink", true);
}

/* Their lanes run beside the guests', and a step can wait only for an earlier one. */
static void add_pool_steps(struct rf_site *site, const rf_profile *profile, const rf_machine *machine,
                           const struct rf_site_options *options)
{
    const size_t end = site->plan->count;
    size_t first = 0;
    if (rf_json_true(machine->node, "locked"))
        return;
    while (first < end && !waits_for_pool(&site->plan->steps[first]))
        first++;
    rf_pool_steps(&site->pools, machine, options->unattended && profile->storage.replace == RF_REPLACE_ASK, site->plan,
                  &site->waiting);
    const size_t connecting = site->plan->count;
    rf_pool_connect_steps(profile, json_object_get(machine->node, "pools"), site->plan);
    if (profile->network.links_count)
        wait_for_links(site->plan, first, connecting);
    for (size_t moved = first; moved < end; moved++)
        rf_plan_to_end(site->plan, first);
}

int rf_site_new(const rf_profile *profile, const rf_machine *machine, const struct rf_site_options *options,
                struct rf_site **ret_site, rf_problems *problems, rf_error **err)
{
    rf_autosite struct rf_site *site = rf_alloc(sizeof(*site));
    site->plan = rf_plan_new();
    site->phase = machine->environment == RF_ENV_NODE ? RF_PHASE_NODE : RF_PHASE_INSTALL;
    if (plan_disks(site, profile, machine, problems, err) < 0)
        return -1;
    match_pools(site, profile, machine, options, problems);
    preflight(site, profile, machine, options, problems);
    if (problems->count)
        return 0;
    if (site->layout)
        add_install_steps(site, profile, machine, options);
    rf_autojson json_t *facts = facts_of(machine, options);
    if (rf_node_plan(profile, facts, NULL, site->plan, &site->node, problems, err) < 0)
        return -1;
    check_capacity(site, machine, problems);
    warn_of_guests(site, machine);
    site->waiting = site->node ? rf_node_left_off(site->node, facts) : NULL;
    if (site->deploy && site->node)
        rf_deploy_need_images(site->deploy, site->node);
    if (site->layout)
        join_disks(site, profile, machine, options);
    add_pool_steps(site, profile, machine, options);
    check_uplink(site, profile, facts);
    rf_autofree char *unheeded = rf_node_unheeded(site->node, facts);
    add_unfit(site, unheeded);
    if (problems->count == 0)
        *ret_site = RF_STEAL(site);
    return 0;
}

const rf_plan *rf_site_plan(const struct rf_site *site)
{
    return site->plan;
}

void rf_site_explain(struct rf_site *site)
{
    rf_profile_users_explain(site->plan);
}

enum rf_phase rf_site_phase(const struct rf_site *site)
{
    return site->phase;
}

const char *rf_site_disks(const struct rf_site *site)
{
    return site->disks;
}

const char *rf_site_warnings(const struct rf_site *site)
{
    return site->warnings;
}

const char *rf_site_waiting(const struct rf_site *site)
{
    return site->waiting;
}

json_t *rf_site_host_keys(const struct rf_site *site)
{
    return site->deploy ? *site->deploy->host_keys : NULL;
}

void rf_site_free(struct rf_site *site)
{
    if (!site)
        return;
    rf_plan_free(site->plan);
    rf_deploy_free(site->deploy);
    rf_layout_free(site->layout);
    rf_disk_pools_clear(&site->pools);
    rf_node_model_free(site->node);
    free(site->disks);
    free(site->waiting);
    free(site->warnings);
    free(site);
}
