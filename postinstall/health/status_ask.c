/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/health/status_ask.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/health/booting.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/health/health.h"
#include "postinstall/health/login_pass.h"
#include "postinstall/health/probe_cache.h"
#include "postinstall/health/probe_record.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/probe/probe.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { QUICK_SECONDS = 10, PROGRAM_SECONDS = 180 };

unsigned rf_status_seconds(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe, bool mute)
{
    return probe->ops == &rf_probe_exec && !mute ? rf_guest_answer_seconds(guest, PROGRAM_SECONDS) : QUICK_SECONDS;
}

/* The guest as if it had this one probe. */
static json_t *ask_one(const struct rf_node_guest *guest, size_t index, rf_agent *agent, bool mute)
{
    rf_recipe recipe = *guest->recipe;
    struct rf_node_guest view = *guest;
    recipe.probes = &guest->recipe->probes[index];
    recipe.probes_count = 1;
    view.recipe = &recipe;
    return rf_health_ask(&view, agent, rf_status_seconds(guest, recipe.probes, mute));
}

bool rf_status_logs_in(const struct rf_recipe_probe *probe)
{
    return probe->ops == &rf_probe_exec && probe->secret;
}

bool rf_status_selects(const struct rf_recipe_probe *probe, enum rf_ask which)
{
    const bool program = probe->ops == &rf_probe_exec || probe->ops == &rf_probe_cloud_init;
    if (which == RF_ASK_NOTHING)
        return false;
    return !program || which == RF_ASK_ALL || (which == RF_ASK_LOGINS && rf_status_logs_in(probe));
}

bool rf_status_asks(const struct rf_node_guest *guest, enum rf_ask which)
{
    for (size_t i = 0; i < guest->recipe->probes_count; i++)
        if (rf_status_selects(&guest->recipe->probes[i], which))
            return true;
    return false;
}

/* A probe that is still waiting during a boot has found no fault. */
static void mark_booting(json_t *result)
{
    if (!result || !rf_json_is(result, "state", rf_health_name(RF_HEALTH_WAITING)))
        return;
    json_object_set_new(result, "words", json_string(RF_BOOTING_WORDS));
    json_object_set_new(result, "booting", json_true());
}

json_t *rf_status_ask(const struct rf_node_guest *guest, rf_agent *agent, enum rf_ask which)
{
    json_t *results = json_array();
    bool mute = false;
    for (size_t i = 0; i < guest->recipe->probes_count; i++) {
        if (!rf_status_selects(&guest->recipe->probes[i], which))
            continue;
        json_t *one = ask_one(guest, i, agent, mute);
        mute |= guest->recipe->probes[i].ops == &rf_probe_agent && !rf_health_all_ok(one, 1);
        if (mute && rf_booting(guest, time(NULL)))
            mark_booting(json_array_get(one, 0));
        rf_probe_record(guest, one); /* now: behind a login that hangs it would be old, and others look meanwhile */
        json_array_extend(results, one);
        json_decref(one);
    }
    return results;
}

/* Monitoring also records failures without running a probe, for example for a paused guest. */
static bool recorded_well(const struct rf_node_guest *guest)
{
    rf_autojson json_t *recorded = rf_probe_cache_load(guest, time(NULL));
    return rf_json_false(recorded, "failed");
}

bool rf_status_well(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, enum rf_well which)
{
    const bool reuse = which == RF_WELL_CHANGED && recorded_well(guest);
    const size_t count = guest->recipe->probes_count;
    bool well = count > 0;
    for (size_t i = 0; well && i < count; i++) {
        const struct rf_recipe_probe *probe = &guest->recipe->probes[i];
        if (which == RF_WELL_AGENT && probe->ops != &rf_probe_agent)
            continue;
        if (reuse && rf_login_pass_valid(guest, probe, rf_now())) {
            rf_autofree char *words = rf_format("%s: not repeated, passed within the last hour", probe->name);
            rf_guest_progress(env, words);
            continue;
        }
        rf_health_announce(env, guest, i);
        rf_autojson json_t *one = ask_one(guest, i, agent, false);
        well = rf_health_all_ok(one, 1);
        if (well) /* after a boot, the logins would otherwise count as unchecked until their hourly turn */
            rf_probe_record(guest, one);
    }
    return well;
}

/* One guest's probes, asked beside the others'. */
struct asking {
    const struct rf_node_guest *guest;
    enum rf_ask which;
    json_t *probes;
    pthread_t thread;
};

static void *ask(void *data)
{
    struct asking *asking = data;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(asking->guest->node->libvirt, asking->guest->asked->name);
    asking->probes =
        rf_domain_running(asking->guest, NULL) == 1 ? rf_status_ask(asking->guest, agent, asking->which) : json_array();
    return NULL;
}

json_t *rf_status_ask_all(const rf_node_model *model, enum rf_ask (*which)(const struct rf_node_guest *))
{
    rf_autofree struct asking *askings = rf_alloc((model->guests_count + 1) * sizeof(*askings));
    json_t *all = json_array();
    for (size_t i = 0; i < model->guests_count; i++) {
        askings[i] = (struct asking){.guest = &model->guests[i], .which = which(&model->guests[i])};
        if (pthread_create(&askings[i].thread, NULL, ask, &askings[i]) != 0)
            abort();
    }
    for (size_t i = 0; i < model->guests_count; i++) {
        pthread_join(askings[i].thread, NULL);
        json_array_append_new(all, askings[i].probes);
    }
    return all;
}
