/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/enforce.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/cluster/update.h"
#include "postinstall/guest/account_hook.h"
#include "postinstall/health/booting.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/model/revocations.h"
#include "postinstall/network/vpn.h"

#include <pthread.h>

enum { NODE_SECONDS = 300, PING_SECONDS = 5 };

struct guest_job {
    pthread_t thread;
    const struct rf_node_guest *guest;
    bool always;
    rf_error *error;
};

static void add_reason(json_t *missed, const char *place, const rf_error *error)
{
    rf_autofree char *text = rf_error_text(error);
    if (text)
        json_object_set_new(missed, place, json_string(text) ?: json_string("failed"));
}

static void *enforce_in_guest(void *data)
{
    struct guest_job *job = data;
    const struct rf_node_guest *guest = job->guest;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    if (!rf_guest_is_local(guest) || !rf_revocations_domain(guest) || !(job->always || rf_revocations_pending(guest)))
        return NULL;
    if (!rf_guest_settled(guest) || rf_domain_running(guest, NULL) != 1)
        rf_fail(&job->error, RF_FAILED, "the guest is off, paused or still being set up");
    else if (rf_agent_ping(agent, PING_SECONDS, NULL) < 0 && rf_booting(guest, time(NULL)))
        rf_fail(&job->error, RF_FAILED, "the guest is booting");
    else
        rf_account_sync_fully(guest, agent, &job->error);
    return NULL;
}

static void add_handover(json_t *missed, const struct rf_node_guest *guest, const char *leaver)
{
    rf_autofree char *reason = rf_guest_is_local(guest) ? rf_revocations_handover(guest, leaver) : NULL;
    rf_autojson json_t *open = reason ? json_pack("{s:{s:s}}", RF_ENFORCE_HANDOVER, guest->asked->name, reason) : NULL;
    json_object_update_recursive(missed, open);
}

json_t *rf_enforce_here(const rf_node_model *model, rf_runner *runner, bool all, const char *leaver)
{
    rf_autofree struct guest_job *jobs = rf_alloc((model->guests_count + 1) * sizeof(*jobs));
    rf_autofree char *vpn = rf_format("the VPN on %s", model->profile->node.id);
    rf_autoerror rf_error *vpn_error = NULL;
    json_t *missed = json_object();
    for (size_t i = 0; i < model->guests_count; i++) {
        jobs[i] = (struct guest_job){.guest = &model->guests[i], .always = all};
        if (pthread_create(&jobs[i].thread, NULL, enforce_in_guest, &jobs[i]) != 0)
            abort();
    }
    rf_vpn_follow_revocations(model, runner, &vpn_error);
    add_reason(missed, vpn, vpn_error);
    for (size_t i = 0; i < model->guests_count; i++) {
        pthread_join(jobs[i].thread, NULL);
        if (rf_revocations_pending(jobs[i].guest))
            add_reason(missed, jobs[i].guest->asked->name, jobs[i].error);
        else
            add_handover(missed, jobs[i].guest, leaver);
        rf_error_free(jobs[i].error);
    }
    return missed;
}

struct cluster_job {
    const rf_node_model *model;
    rf_runner *runner;
    const char *leaver;
    json_t *missed;
};

static void *enforce_on_peers(void *data)
{
    const struct cluster_job *job = data;
    rf_autojson json_t *list = rf_revocations_load(job->model, NULL);
    if (job->leaver)
        json_object_set_new(list, RF_ENFORCE_HANDOVER, json_string(job->leaver));
    const struct rf_rpc_call call = {RF_ENFORCE_VERB, list, NODE_SECONDS};
    rf_autojson json_t *answers = rf_rpc_all(job->model->cluster, job->runner, &call);
    const char *id;
    json_t *answer;
    json_object_foreach(answers, id, answer)
    {
        rf_autofree char *place = rf_format("node %s", id);
        if (json_object_update_recursive(job->missed, rf_rpc_result(answers, id)) < 0 && json_object_size(list))
            json_object_set_new(job->missed, place, json_string(rf_json_string(answer, "error") ?: "no valid reply"));
    }
    return NULL;
}

json_t *rf_enforce_everywhere(const rf_node_model *model, rf_runner *runner, const char *leaver)
{
    if (!model->cluster)
        return rf_enforce_here(model, runner, true, leaver);
    struct cluster_job job = {model, runner, leaver, json_object()};
    pthread_t thread;
    if (pthread_create(&thread, NULL, enforce_on_peers, &job) != 0)
        abort();
    json_t *missed = rf_enforce_here(model, runner, true, leaver);
    pthread_join(thread, NULL);
    json_object_update_recursive(missed, job.missed);
    json_decref(job.missed);
    /* If the leader is down, it is among the missed nodes, and the next synchronization tries again. */
    rf_enforce_share(model, &(struct rf_step_env){.runner = runner}, NULL);
    return missed;
}

/* The own copy also takes the bundle's entries, which a takeover by a node with an older bundle could drop. */
int rf_enforce_share(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    if (!model->cluster || model->cluster->state != RF_CLUSTER_MEMBER)
        return 0;
    rf_autojson json_t *list = rf_revocations_load(model, err);
    if (!list || rf_revocations_merge(model, list, err) < 0)
        return -1;
    rf_vpn_follow_revocations(model, env->runner, NULL); /* the step `vpn` reports a failure */
    rf_autojson json_t *newer = rf_revocations_newer(rf_cluster_setting(model->cluster, RF_REVOCATIONS_SETTING), list);
    rf_autojson json_t *patch = json_pack("{s:{s:O}}", "settings", RF_REVOCATIONS_SETTING, newer);
    const struct rf_cluster_update update = {.patch = patch, .minority = true};
    return json_object_size(newer) ? rf_cluster_update(model->cluster, env->runner, &update, err) : 0;
}
