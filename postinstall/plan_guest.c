/* SPDX-License-Identifier: GPL-3.0-or-later */
/* From a guest and what the facts say of it to steps. */
#include "postinstall/plan_guest.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/http/fetch.h"
#include "postinstall/backup/conflict.h"
#include "postinstall/backup/live.h"
#include "postinstall/cluster/steps.h"
#include "postinstall/guest/account_hook.h"
#include "postinstall/guest/artefact.h"
#include "postinstall/guest/configure.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/guest/disk.h"
#include "postinstall/guest/early_start.h"
#include "postinstall/guest/enrol.h"
#include "postinstall/guest/fetch.h"
#include "postinstall/guest/grow.h"
#include "postinstall/guest/health_step.h"
#include "postinstall/guest/join.h"
#include "postinstall/guest/probe_account.h"
#include "postinstall/guest/seed.h"
#include "postinstall/guest/settle.h"
#include "postinstall/guest/untold.h"
#include "postinstall/ha/steps.h"
#include "postinstall/health/health.h"
#include "postinstall/health/probe_record.h"
#include "postinstall/libvirt/added_devices.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/libvirt/drift.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/retire.h"
#include "postinstall/libvirt/tuning.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"
#include "postinstall/model/restored.h"
#include "postinstall/model/restoring.h"
#include "postinstall/model/revocations.h"
#include "postinstall/network/proxy.h"
#include "postinstall/node/facts.h"
#include "postinstall/office/profile_users.h"
#include "postinstall/operations/pool_move.h"
#include "postinstall/operations/power.h"
#include "postinstall/operations/restore.h"
#include "postinstall/secrets/handover.h"
#include "postinstall/secrets/secret.h"
#include "postinstall/sharing/follow.h"

#include <string.h>

struct guest_view { /* what the facts say of one guest */
    bool made, disk, settled, defined, running, healthy, configured;
    bool early;  /* it boots while its domain controller is provisioned, and is enrolled meanwhile */
    bool tuned;  /* with its weight and limits */
    bool bridge; /* which it is at was made in a former run */
    const json_t *devices;
};

/* Was its bridge made in a former run? */
static bool bridge_known(const struct rf_node_guest *guest, const json_t *facts)
{
    const json_t *known = json_object_get(facts, "bridges");
    return guest->bridge && json_object_get(known, guest->bridge->uplink ? "uplink" : guest->bridge->name);
}

static struct guest_view view_of(const struct rf_node_guest *guest, const json_t *facts)
{
    const json_t *known = json_object_get(json_object_get(facts, "guests"), guest->asked->name);
    const char *digest = rf_json_string(known, "digest"), *state = rf_json_string(known, "state");
    const char *configured = rf_json_string(known, "configured"), *tuning = rf_json_string(known, "tuning");
    const char *refused = rf_json_string(known, "refused");
    rf_autofree char *wanted_tuning = rf_tuning_text(guest);
    char wanted[RF_SHA256_HEX], description[RF_SHA256_HEX];
    rf_domain_digest(guest, wanted);
    rf_configure_digest(guest, description);
    rf_autojson json_t *drift = rf_json_true(facts, "unattended") ? NULL : rf_guest_drift(guest, known);
    return (struct guest_view){
        .made = rf_json_integer(known, "disk", 0) > 0,
        .disk = (uint64_t)rf_json_integer(known, "disk", 0) >= guest->disk,
        .settled = rf_json_true(known, "settled"),
        .defined = digest && strcmp(digest, wanted) == 0 && !drift,
        .tuned = strcmp(tuning ? tuning : "", wanted_tuning) == 0,
        .bridge = bridge_known(guest, facts),
        .devices = json_object_get(known, "devices"),
        .running = state && strcmp(state, rf_domain_state_name(VIR_DOMAIN_RUNNING)) == 0,
        .healthy = rf_json_true(known, "healthy"),
        .configured =
            configured && strcmp(configured, description) == 0 &&
            (rf_configure_programs(guest, rf_json_string(known, "programs")) || rf_configure_programs(guest, refused)),
    };
}

static void add_guard(struct rf_step *step)
{
    static const struct rf_step_ops *const changing[] = {&rf_step_disk,       &rf_step_disk_unless_backed_up,
                                                         &rf_step_data_disks, &rf_step_removed_disks,
                                                         &rf_step_domain,     &rf_step_guest_configure};
    if (step->ops == &rf_step_start || step->ops == &rf_step_start_early || step->ops == &rf_step_stop ||
        step->ops == &rf_step_reseed)
        step->guard = rf_claim_for_start;
    for (size_t i = 0; i < RF_COUNT(changing); i++)
        if (step->ops == changing[i])
            step->guard = rf_claim_for_change;
}

static struct rf_step *add_step(rf_plan *plan, const struct rf_step_ops *ops, const struct rf_node_guest *guest,
                                bool done, const char *title)
{
    rf_autofree char *id = rf_format("%s/%s", ops->name, guest->asked->name);
    struct rf_step *step = rf_plan_add(plan, ops, guest, RF_PHASE_NODE, id, "%s", title);
    step->lane = guest->lane;
    step->independent = true;
    step->done = done;
    add_guard(step);
    return step;
}

bool rf_guest_left_off(const struct rf_node_guest *guest, const json_t *facts)
{
    const json_t *known = json_object_get(json_object_get(facts, "guests"), guest->asked->name);
    return rf_json_true(facts, "unattended") && rf_json_true(known, "settled") && rf_json_true(known, "shut") &&
           rf_guest_placement(guest) == RF_GUEST_HERE && guest->asked->state == RF_STATE_RUNNING;
}

/* A new guest runs until it is provisioned. */
static bool stays_off(const struct rf_node_guest *guest, const json_t *facts)
{
    if (guest->asked->state == RF_STATE_RUNNING)
        return rf_guest_left_off(guest, facts);
    return rf_guest_settled(guest) || rf_json_true(json_object_get(facts, "restore"), guest->asked->name);
}

bool rf_guest_skipped(const struct rf_node_guest *guest, const json_t *facts)
{
    if (!rf_json_true(json_object_get(facts, "skip_unhealthy"), guest->asked->name) || stays_off(guest, facts))
        return false;
    if (!rf_record_exists(rf_guest_record(guest, RF_REC_OUTAGE)) && !rf_probe_failing(guest))
        return false;
    const struct guest_view view = view_of(guest, facts);
    return view.settled && view.running && view.disk && !rf_restored_pending(guest) && !rf_revocations_pending(guest) &&
           !rf_profile_users_changed(guest) && (view.configured || !json_array_size(guest->recipe->configure));
}

static bool awaits_health(const struct rf_node_guest *guest, const json_t *facts)
{
    return !stays_off(guest, facts) && !rf_guest_skipped(guest, facts);
}

/* One that is left off has no such step; who can't do without it says so itself. */
static void wait_for_directory(struct rf_step *step, const struct rf_node_guest *guest, const json_t *facts, bool any)
{
    if (!rf_own_controller(guest) || !rf_placement_planned(guest->directory) || !awaits_health(guest->directory, facts))
        return;
    rf_autofree char *id = rf_format("health/%s", guest->directory->asked->name);
    rf_step_after(step, id, any);
}

static bool starts_early(const struct rf_node_guest *guest, const json_t *facts)
{
    const struct rf_node_guest *controller = rf_own_controller(guest);
    return guest->recipe->early_start && controller && rf_guest_placement(controller) == RF_GUEST_HERE &&
           !view_of(controller, facts).settled && !rf_guest_settled(controller) &&
           !rf_json_true(json_object_get(facts, "restore"), controller->asked->name);
}

static void add_enrol(rf_plan *plan, const struct rf_node_guest *guest, const json_t *facts, bool settled)
{
    if (!guest->directory)
        return;
    rf_autofree char *title =
        rf_format("Enrol %s in domain controller %s", guest->asked->name, guest->directory->asked->name);
    wait_for_directory(add_step(plan, &rf_step_enrol, guest, settled, title), guest, facts, false);
}

/* The image of a guest whose recipe brings none. */
static void add_fetch(rf_plan *plan, const struct rf_node_guest *guest, const struct guest_view *view)
{
    const char *url = rf_guest_fetch_url(guest);
    if (!url)
        return;
    rf_autofree char *shown = rf_url_public(url);
    rf_autofree char *title = rf_format("Download the image of %s from %s", guest->asked->name, shown);
    add_step(plan, &rf_step_fetch, guest, view->made, title);
}

/* What the image of a guest lacks: the ISO was built without it. */
static void add_artefacts(rf_plan *plan, const struct rf_node_guest *guest, bool settled)
{
    rf_autofree char *names = rf_artefact_lacking(guest);
    if (!names)
        return;
    rf_autofree char *title = rf_format("Download the missing artefacts of %s: %s", guest->asked->name, names);
    add_step(plan, &rf_step_artefact, guest, settled, title);
}

/* What is changed while it runs says so: nobody has to plan a restart for it. */
static char *domain_title(const struct rf_node_guest *guest, const struct guest_view *view)
{
    rf_autofree char *memory = rf_size_text_binary(guest->memory), *tuning = rf_tuning_text(guest);
    rf_autofree char *words = rf_tuning_words(guest);
    if (view->defined && !view->tuned)
        return rf_format("Set resource limits of %s: %s%s", guest->asked->name, words,
                         view->running ? ", without a restart" : "");
    return rf_format("Define %s: %s, %u core%s, %s of memory, %s%s%s", guest->asked->name, guest->recipe->name,
                     guest->cores, guest->cores == 1 ? "" : "s", memory, guest->address, *tuning ? ", " : "",
                     *tuning ? words : "");
}

/* A guest that is to come from its backup is planned as one that is provisioned and has its disk. */
static void add_restore(rf_plan *plan, const struct rf_node_guest *guest, const json_t *facts, struct guest_view *view)
{
    const json_t *marked = json_object_get(facts, "restore");
    const struct rf_node_guest *directory = rf_own_controller(guest);
    if (!rf_json_true(marked, guest->asked->name))
        return;
    rf_autofree char *title = rf_format("Restore %s from its newest backup%s", guest->asked->name,
                                        guest->node->profile->node.restore.before ? " before the cut-off" : "");
    struct rf_step *step = add_step(plan, &rf_step_guest_restore, guest, false, title);
    view->made = view->disk = view->settled = true;
    if (!directory || !rf_placement_planned(directory) || !rf_json_true(marked, directory->asked->name))
        return;
    rf_autofree char *first = rf_format("restore/%s", directory->asked->name); /* it boots while the members download */
    rf_step_after(step, first, true);
}

/* After a boot, the plan is made before the pools are connected, and so cannot read their images. */
static bool restores_live(const struct rf_node_guest *guest, const json_t *facts)
{
    if (!rf_location_available(guest->node->root, guest->asked->name) && rf_live_any(guest->node))
        return true;
    return rf_guest_restoring(guest) || (rf_json_true(json_object_get(facts, "restore"), guest->asked->name) &&
                                         guest->node->profile->backup.restore == RF_RESTORE_LIVE);
}

static void add_live_restore(rf_plan *plan, const struct rf_node_guest *guest)
{
    rf_autofree char *title = rf_format(
        "Serve the backup of %s; larger disks, settings, HA and sharing wait for its live restore", guest->asked->name);
    add_step(plan, &rf_step_live_restore, guest, false, title);
}

static void add_data_disks(rf_plan *plan, const struct rf_node_guest *guest, const json_t *facts)
{
    const json_t *known = json_object_get(json_object_get(facts, "guests"), guest->asked->name);
    rf_autofree char *sizes = NULL;
    bool done = true;
    for (size_t i = 1; i < rf_guest_disk_count(guest); i++) {
        const json_int_t has = json_integer_value(json_array_get(json_object_get(known, "data_disks"), i - 1));
        rf_autofree char *size = rf_size_text(rf_guest_disk_bytes(guest, i));
        rf_append(&sizes, "%s%s", sizes ? ", " : "", size);
        done = done && (uint64_t)has >= rf_guest_disk_bytes(guest, i);
    }
    if (!sizes)
        return;
    rf_autofree char *title = rf_format("Create or grow the data disks of %s (%s)", guest->asked->name, sizes);
    add_step(plan, &rf_step_data_disks, guest, done, title);
}

/* Until the guest is defined. */
static void add_making(rf_plan *plan, const struct rf_node_guest *guest, const json_t *facts,
                       const struct guest_view *view)
{
    const char *name = guest->asked->name;
    bool passwords = rf_secret_for_people(guest);
    rf_autofree char *disk_size = rf_size_text(guest->disk);
    const char *image = guest->recipe->image ? guest->recipe->image : "that image";
    rf_autofree char *disk = guest->recipe->fetch.manual
                                 ? rf_format("Grow the disk of %s to %s if it is smaller", name, disk_size)
                                 : rf_format("Create the disk of %s (%s) from %s", name, disk_size, image);
    rf_autofree char *secret =
        rf_format("Generate the %scertificate of %s", passwords ? "passwords and the " : "", name);
    rf_autofree char *seed = rf_format("Write the seed of %s", name);
    rf_autofree char *domain = domain_title(guest, view);
    if (!view->made && !guest->recipe->fetch.manual && strcmp(rf_profile_disk_pool(guest->asked, 0), RF_MAIN_POOL) != 0)
        rf_append(&disk, " in pool %s", guest->asked->pool);
    add_artefacts(plan, guest, view->settled);
    add_fetch(plan, guest, view);
    const bool backed_up = guest->node->profile->backup.repository && guest->asked->backup;
    add_step(plan, backed_up ? &rf_step_disk_unless_backed_up : &rf_step_disk, guest, view->disk, disk);
    add_data_disks(plan, guest, facts);
    struct rf_step *secrets =
        add_step(plan, view->early ? &rf_step_secret_early : &rf_step_secret, guest, view->settled, secret);
    if (view->early) {
        rf_autofree char *started = rf_format("start/%s", guest->directory->asked->name);
        rf_step_after(secrets, started, false);
    } else if (!view->settled) {
        wait_for_directory(secrets, guest, facts, true); /* a member's passwords belong to its generation ID */
        add_enrol(plan, guest, facts, false);
    }
    add_step(plan, &rf_step_seed, guest, view->settled, seed);
    rf_autofree char *bridge = guest->bridge ? rf_format("bridge/%s", guest->bridge->name) : NULL;
    struct rf_step *defining = add_step(plan, &rf_step_domain, guest, view->defined && view->tuned, domain);
    rf_autofree char *dropped = defining->done ? NULL : rf_added_devices_dropped(guest, view->devices);
    if (dropped)
        defining->destroys = rf_format("the attachment of devices that the profile lacks: %s", dropped);
    /* A bridge that has gone wrong does not keep guests down that are in use, a member of a directory after a reboot. But none is given a
     * bridge that never was: it would not start again. */
    if (bridge)
        rf_step_after(defining, bridge, view->settled && (view->defined || view->bridge));
}

/* Never anything to be done, so no plan shows it; but each run looks. */
static void add_untold(rf_plan *plan, const struct rf_node_guest *guest)
{
    rf_autofree char *title = rf_format("Report profile changes that are not applied to %s", guest->asked->name);
    if (!json_array_size(guest->recipe->configure) && !guest->recipe->fetch.installer && !guest->recipe->fetch.manual)
        add_step(plan, &rf_step_untold, guest, true, title);
}

static void add_accounts(rf_plan *plan, const struct rf_node_guest *guest)
{
    rf_autofree char *title = rf_format("Apply disabled accounts and ended sessions in %s", guest->asked->name);
    if (rf_revocations_pending(guest) || rf_profile_users_changed(guest))
        add_step(plan, &rf_step_accounts, guest, false, title);
}

static void add_join(rf_plan *plan, const struct rf_node_guest *guest, const struct guest_view *view)
{
    if (!guest->asked->joins)
        return;
    rf_autofree char *title = rf_format("Join %s to its manager %s", guest->asked->name, guest->asked->joins);
    rf_autofree char *started = rf_format("start/%s", guest->asked->joins);
    struct rf_step *step = add_step(plan, &rf_step_worker, guest, view->settled && view->configured, title);
    for (const struct rf_step *earlier = plan->steps; earlier < step; earlier++)
        if (strcmp(earlier->id, started) == 0)
            rf_step_after(step, started, true);
}

static enum rf_probe waited(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env, (void)arg, (void)err;
    return RF_PROBE_DONE;
}

/* A guest that stays off or is on another node has no step to wait for. */
static void add_start_order(rf_plan *plan, const struct rf_node_guest *guest)
{
    static const struct rf_step_ops wait = {.name = "start-order", .probe = waited};
    rf_autofree char *health = rf_format("health/%s", guest->asked->start_after);
    rf_autofree char *title = rf_format("Start %s after %s", guest->asked->name, guest->asked->start_after);
    for (size_t i = plan->count; i-- > 0;)
        if (rf_same(plan->steps[i].id, health))
            rf_step_after(add_step(plan, &wait, guest, true, title), health, true);
}

/* Probes through the reverse proxy must see its new configuration. */
static void wait_for_proxy(const rf_plan *plan, struct rf_step *health, const struct rf_node_guest *guest)
{
    for (const struct rf_step *step = plan->steps; guest->published && step < health; step++)
        if (step->ops == &rf_step_proxy && !step->done)
            rf_step_after(health, step->id, true);
}

/* From its start until nothing is left to be done. */
static void add_running(rf_plan *plan, const struct rf_node_guest *guest, const json_t *facts,
                        const struct guest_view *view)
{
    const char *name = guest->asked->name;
    const bool ours = !rf_guest_foreign(guest); /* what is in others' images, and where, nobody knows */
    rf_autofree char *start = rf_format("Start %s", name);
    rf_autofree char *health = rf_format("Wait until %s is healthy (%zu probe%s)", name, guest->recipe->probes_count,
                                         guest->recipe->probes_count == 1 ? "" : "s");
    rf_autofree char *grow = rf_format("Grow the file system of %s to fill its disk", name);
    rf_autofree char *handover = rf_format("Deliver the encrypted passwords of %s to the admins", name);
    rf_autofree char *unseed = rf_format("Disable cloud-init in %s and remove its copy of the seed", name);
    rf_autofree char *settle = rf_format("Remove the seed and passwords of %s and enable autostart", name);
    rf_autofree char *configure = rf_format("Reconfigure %s with the changes since provisioning", name);
    if (guest->asked->start_after && !view->running)
        add_start_order(plan, guest);
    if (view->early) {
        add_step(plan, &rf_step_start_early, guest, view->running, start);
        add_enrol(plan, guest, facts, false);
    } else if (rf_guest_placement(guest) != RF_GUEST_HA)
        wait_for_directory(add_step(plan, &rf_step_start, guest, view->running, start), guest, facts, view->settled);
    add_join(plan, guest, view);
    struct rf_step *checking = add_step(plan, &rf_step_health, guest, view->healthy, health);
    if (view->healthy)
        wait_for_proxy(plan, checking, guest);
    if (view->settled && ours)
        add_step(plan, &rf_step_grow, guest, view->disk, grow);
    if (view->settled)
        add_enrol(plan, guest, facts, true);
    if (rf_secret_for_people(guest))
        add_step(plan, &rf_step_handover, guest, view->settled, handover);
    if (ours)
        add_step(plan, &rf_step_unseed, guest, view->settled, unseed);
    add_step(plan, &rf_step_settle, guest, view->settled, settle);
    if (json_array_size(guest->recipe->configure) && view->settled && !rf_configure_postponed(guest))
        add_step(plan, &rf_step_guest_configure, guest, view->configured, configure);
    add_accounts(plan, guest);
    add_untold(plan, guest);
}

static bool uses_pool(const struct rf_node_guest *guest, const char *pool)
{
    bool used = false;
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++) {
        rf_autofree char *recorded = rf_location_of(guest->node->root, guest->asked->name, i);
        used |= strcmp(recorded, pool) == 0 || strcmp(rf_profile_disk_pool(guest->asked, i), pool) == 0;
    }
    return used;
}

/* It goes on after a pool's failure too: the next step says so if it needs that pool. */
static void add_pools(rf_plan *plan, const struct rf_node_guest *guest)
{
    static const struct rf_step_ops wait = {.name = "pool-wait", .probe = waited};
    const rf_profile *profile = guest->node->profile;
    rf_autofree char *resolve = rf_format("Complete or undo the move of %s to another pool", guest->asked->name);
    for (size_t i = 0; i < profile->storage.pools_count; i++) {
        const char *pool = profile->storage.pools[i].name;
        rf_autofree char *title = rf_format("Wait for pool %s", pool), *id = rf_format("pool/%s", pool);
        if (!uses_pool(guest, pool) &&
            !rf_record_exists(rf_record(guest->node->root, RF_REC_POOL_MOVE, guest->asked->name)) &&
            !rf_data_disks_left_profile(guest))
            continue;
        struct rf_step *step = add_step(plan, &wait, guest, true, title);
        rf_append(&step->id, "/%s", pool);
        rf_step_after(step, id, true);
    }
    if (rf_record_exists(rf_record(guest->node->root, RF_REC_POOL_MOVE, guest->asked->name)))
        add_step(plan, &rf_step_pool_move, guest, false, resolve);
    rf_autofree char *forget = rf_format("Forget the pools of the removed data disks of %s", guest->asked->name);
    if (rf_data_disks_left_profile(guest))
        add_step(plan, &rf_step_removed_disks, guest, false, forget);
}

static void add_share(rf_plan *plan, const struct rf_node_guest *guest)
{
    const char *name = guest->asked->name;
    rf_autofree char *pool = rf_location_shared(guest->node->root, name);
    rf_autofree char *title = rf_sharing_check_pool(guest, NULL) < 0
                                  ? rf_format("Check the pool of %s", name)
                                  : rf_format("Let the other members take over %s from its shared pool", name);
    const bool done = pool ? rf_cluster_entry(guest->node->cluster, name).pool != NULL : rf_guest_settled(guest);
    if (pool || rf_profile_guest_shared(guest->node->profile, guest->asked))
        add_step(plan, &rf_step_share, guest, done && rf_sharing_require_together(guest, NULL) == 0, title);
}

/* Only a provisioned guest is reconfigured, and a mistake in its seed may keep this one from getting there. */
static void add_reseed(rf_plan *plan, const struct rf_node_guest *guest, struct guest_view *view)
{
    if (view->settled || !view->running || view->healthy || !rf_configure_seed_outdated(guest))
        return;
    rf_autofree char *title = rf_format("Shut down %s to provision it with the changed settings", guest->asked->name);
    add_step(plan, &rf_step_reseed, guest, false, title);
    view->running = false;
}

static void add_stop(rf_plan *plan, const struct rf_node_guest *guest, const json_t *facts,
                     const struct guest_view *view)
{
    const json_t *known = json_object_get(json_object_get(facts, "guests"), guest->asked->name);
    const bool off = !known || rf_json_is(known, "state", rf_domain_state_name(VIR_DOMAIN_SHUTOFF));
    rf_autofree char *title = rf_format("Shut down %s and keep it off", guest->asked->name);
    add_step(plan, &rf_step_stop, guest, view->settled && off && !rf_json_true(known, "autostart"), title);
}

void rf_guest_plan_add(const struct rf_node_guest *guest, const json_t *facts, rf_plan *plan)
{
    struct guest_view view = view_of(guest, facts);
    const bool replicated = rf_guest_placement(guest) == RF_GUEST_HA && rf_guest_is_local(guest);
    const bool starts = replicated && rf_ha_guest_starts(guest);
    if (replicated)
        rf_ha_disks_plan_add(guest, plan);
    if (rf_guest_is_local(guest) && rf_ha_guest_in_transit(guest, facts)) {
        rf_ha_guest_plan_add(guest, plan);
        return;
    }
    /* The disks of a replicated guest that is off may be in use on the other node, unless Pacemaker keeps it off. */
    if (replicated ? !view.running && !starts : !rf_placement_plan_add(guest, plan))
        return;
    const bool live = restores_live(guest, facts);
    add_pools(plan, guest);
    add_restore(plan, guest, facts, &view);
    if (live)
        add_live_restore(plan, guest);
    /* The facts know only guests that are defined, which a restored or imported one is not yet. */
    view.settled = view.settled || rf_guest_settled(guest);
    if (guest->recipe->fetch.manual && !view.settled) { /* it awaits its system; the plan shows what `ha` will cost */
        rf_ha_guest_plan_add(guest, plan);
        return;
    }
    view.early = !view.settled && starts_early(guest, facts);
    rf_remote_directory_plan_add(guest, view.settled, plan);
    add_reseed(plan, guest, &view);
    add_making(plan, guest, facts, &view);
    if (starts)
        rf_ha_guest_plan_add(guest, plan);
    if (awaits_health(guest, facts))
        add_running(plan, guest, facts, &view);
    else if (!stays_off(guest, facts))
        add_untold(plan, guest);
    if (!live)
        add_share(plan, guest);
    if (guest->asked->state == RF_STATE_STOPPED)
        add_stop(plan, guest, facts, &view);
    if (!starts && !live)
        rf_ha_guest_plan_add(guest, plan);
}

void rf_retired_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    for (size_t i = 0; i < model->retired_count; i++) {
        const struct rf_node_retired *retired = &model->retired[i];
        const json_t *known = json_object_get(json_object_get(facts, "guests"), retired->name);
        const char *state = rf_json_string(known, "state");
        rf_autofree char *id = rf_format("retire/%s", retired->name);
        struct rf_step *step = rf_plan_add(plan, &rf_step_retire, retired, RF_PHASE_NODE, id,
                                           "Shut down %s and keep its disk: no longer in the profile", retired->name);
        if (rf_json_string(known, "copy_of"))
            rf_append(&step->title, "; this copy keeps %s from starting, so use 'richtfest guest clone' instead",
                      rf_json_string(known, "copy_of"));
        step->lane = RF_LANE_RETIRED + (unsigned)i;
        step->independent = true;
        step->done =
            !rf_json_true(known, "autostart") && state && strcmp(state, rf_domain_state_name(VIR_DOMAIN_SHUTOFF)) == 0;
    }
}
