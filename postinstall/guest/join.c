/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/join.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/workers.h"

#include <string.h>

enum { ANSWER_SECONDS = 30, PAUSE_SECONDS = 5, NEVER = 2 };

/* 1 with the worker's request, 0 if asking again may help, -1 if not. Not rf_guest_exec, which logs the reply. */
static int invite(const struct rf_node_guest *guest, const char *action, char **ret_request, rf_error **err)
{
    rf_autoagent rf_agent *agent = rf_agent_anywhere(rf_manager_of(guest));
    rf_autoagentresult struct rf_agent_result result = {0};
    rf_autojson json_t *request = json_pack("{s:s,s:s}", "action", "invite", "worker", guest->asked->name);
    rf_autofree char *input = rf_json_text(request);
    if (rf_agent_ask(agent, guest->recipe->join, input, rf_guest_answer_seconds(guest, ANSWER_SECONDS), &result, err) <
        0)
        return 0;
    rf_autojson json_t *invitation = result.status == 0 ? json_loads(result.out, 0, NULL) : NULL;
    if (!invitation) {
        rf_autofree char *line = rf_probe_last_line(result.err);
        rf_fail(err, RF_FAILED, "%s", *line ? line : "the join hook printed no invitation");
        return result.status == 0 || result.status == NEVER ? -1 : 0;
    }
    rf_autojson json_t *next = json_pack("{s:s,s:O}", "action", action, "invitation", invitation);
    *ret_request = json_dumps(next, JSON_COMPACT);
    return 1;
}

static enum rf_probe join_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env, (void)err;
    const struct rf_node_guest *guest = arg;
    rf_autosecret char *request = NULL;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    rf_autoagentresult struct rf_agent_result result = {0};
    const unsigned seconds = rf_guest_answer_seconds(guest, ANSWER_SECONDS);
    const bool member = invite(guest, "check", &request, NULL) > 0 &&
                        rf_agent_ask(agent, guest->recipe->join, request, seconds, &result, NULL) == 0 &&
                        result.status == 0;
    return member ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* Only after the step that starts a local manager, so one that is off now stays off. Its snapshot only pauses it. */
static bool stays_off(const struct rf_node_guest *manager)
{
    struct rf_domain_status status;
    return rf_guest_placement(manager) == RF_GUEST_HERE &&
           rf_domain_status(manager->node->libvirt, manager->asked->name, &status, NULL) == 0 && !status.active;
}

static int join_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    const unsigned seconds = rf_guest_patience(guest, guest->recipe->health_seconds);
    rf_autosecret char *request = NULL;
    rf_autofree char *waiting = rf_format("waiting for manager %s", guest->asked->joins);
    rf_guest_progress(env, waiting);
    for (const double began = rf_now();; sleep(PAUSE_SECONDS)) {
        rf_autoerror rf_error *why = NULL;
        const int invited = invite(guest, "join", &request, &why);
        if (invited > 0)
            break;
        if (invited < 0 || rf_now() > began + seconds || stays_off(rf_manager_of(guest)))
            return rf_fail_from(err, RF_FAILED, why, "manager %s", guest->asked->joins);
    }
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    return rf_guest_exec(env, agent, guest->recipe->join, request, seconds, err);
}

const struct rf_step_ops rf_step_worker = {"worker", join_probe, join_apply, NULL};
