/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/cluster_apply.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "base/core/private.h"
#include "installer/engine/cluster_validate.h"
#include "installer/engine/engine.h"
#include "installer/engine/on_node.h"
#include "installer/run/audit_profile.h"
#include "installer/run/inputs.h"
#include "postinstall/cluster/activate.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/publish.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/cluster/state.h"
#include "postinstall/move/baseline.h"
#include "postinstall/move/move.h"
#include "postinstall/operations/recover.h"
#include "profiles/shared.h"

#include <string.h>

typedef int member_hook(const rf_node_model *model, struct rf_step_env *env, rf_error **err);

static int report_restored(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    return rf_cluster_report_restored(model->cluster, env->runner, err);
}

/* Run on a member under the node lock, before the plan is made, each with a fresh model. A failure is only reported. */
static member_hook *const before_planning[] = {
    report_restored,
    rf_recover_guests,
    rf_move_recover,
    rf_baseline_record,
};

static void warn(struct rf_session *session, const rf_error *error)
{
    rf_autofree char *why = rf_error_text(error);
    if (why)
        rf_emit_message(session->events, RF_PROGRESS, "warning: %s", why);
}

static int parse(const char *file, const char *text, rf_profile **ret_profile, rf_error **err)
{
    rf_autoproblems rf_problems problems = {0};
    *ret_profile = rf_check_profile(file, text, strlen(text), &problems);
    return *ret_profile ? 0 : rf_fail_problems(err, RF_BAD_PROFILE, &problems);
}

int rf_cluster_complete_profile(const rf_profile *given, rf_profile **ret_profile, rf_error **err)
{
    rf_autojson json_t *bundle = rf_cluster_bundle_read("", NULL);
    rf_autosecret char *shared = rf_shared_complete(given->text, rf_json_string(bundle, "profile"));
    rf_autosecret char *text = shared ? rf_sections_complete(shared, bundle) : NULL;
    if (!text || strcmp(text, given->text) == 0)
        return 0;
    if (parse(given->file, text, ret_profile, err) < 0)
        return rf_wrap(err, "with the omitted sections taken from the cluster");
    return 0;
}

/* Only an administrator's run publishes a change that was made in the stored profile itself. */
static int reread_profile(struct rf_session *session, bool unattended, rf_profile **ret_profile, rf_error **err)
{
    rf_autosecret char *text = NULL;
    const int restored = unattended && rf_exists(RF_CLUSTER_BUNDLE) ? rf_bundle_restore_profile("", err) : 0;
    if (restored < 0 || rf_read_file(RF_STATE_PROFILE, RF_PROFILE_MAX, &text, NULL, err) < 0)
        return -1;
    if (restored)
        rf_emit_message(session->events, RF_PROGRESS,
                        "reset unpublished changes of the shared sections; they are in " RF_STATE_PROFILE ".before");
    return parse(RF_STATE_PROFILE, text, ret_profile, err);
}

/* NULL if the profile has problems, which the plan reports. */
static rf_node_model *model_of(const rf_profile *profile)
{
    rf_autoproblems rf_problems ignored = {0};
    return rf_on_node_model(profile, &ignored);
}

/* A profile that this node would refuse must not reach the others. */
static int validate(const rf_profile *profile, const struct rf_site_options *options, rf_error **err)
{
    rf_automachine rf_machine *machine = NULL;
    rf_autoproblems rf_problems problems = {0};
    rf_autosite struct rf_site *site = NULL;
    if (rf_read_machine(NULL, &machine, err) < 0 || rf_site_new(profile, machine, options, &site, &problems, err) < 0)
        return -1;
    return problems.count ? rf_fail_problems(err, RF_BAD_MACHINE, &problems) : 0;
}

/* Activating the bundle has merged the shared sections into the stored profile, and saved the former one. */
static int keep(struct rf_session *session, const rf_profile *profile, const char *path, rf_error **err)
{
    if (!path)
        return 0;
    rf_emit_message(session->events, RF_PROGRESS, "%s is now this node's profile (%s)", profile->file, path);
    if (rf_write_file(path, profile->text, strlen(profile->text), 0600, err) < 0)
        return -1;
    rf_audit_profile("changed the profile:");
    return 0;
}

static int found(struct rf_session *session, const rf_node_model *model, const char *path, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    if (rf_cluster_found(model, session->runner, path ? err : &error) == 0) {
        rf_emit_message(session->events, RF_PROGRESS, "founded cluster %s", model->cluster->id);
        return keep(session, model->profile, path, err);
    }
    if (path)
        return -1;
    rf_cluster_problem_record("", error); /* the plan fails with it, once the admins can log in */
    return 0;
}

static int publish(struct rf_session *session, const rf_node_model *model, const char *path, rf_error **err)
{
    if (!path && !rf_config_file_is("", RF_STATE_PROFILE, model->profile->text))
        return rf_fail(err, RF_FAILED, "another node has just changed the profile; try again");
    rf_autojson json_t *patch = rf_publish_changes(model);
    if (rf_cluster_validate(model->cluster, session->runner, patch, err) < 0)
        return rf_wrap(err, "nothing was changed");
    if (rf_cluster_publish(model, session->runner, patch, err) < 0)
        return -1;
    rf_emit_message(session->events, RF_PROGRESS, "published the shared sections in cluster %s", model->cluster->id);
    return json_object_get(patch, "profile") || json_object_get(patch, "sections")
               ? keep(session, model->profile, path, err)
               : 0;
}

static int found_or_publish(struct rf_session *session, const rf_profile *profile,
                            const struct rf_site_options *options, rf_error **err)
{
    rf_autonodemodel rf_node_model *model = model_of(profile);
    if (!model || !model->cluster || !model->cluster->leader)
        return 0;
    const bool founding = model->cluster->state == RF_CLUSTER_FOUNDING;
    rf_autojson json_t *patch = rf_publish_changes(model);
    if (!founding && (options->unattended || !json_object_size(patch)))
        return 0;
    rf_autofree char *refused = options->keep ? NULL : rf_bundle_profile_refused("", profile->text);
    if (refused) { /* the stored profile is outdated, not edited */
        rf_emit_message(session->events, RF_PROGRESS,
                        "warning: publishing nothing, because this node cannot use the cluster's profile: %s", refused);
        return 0;
    }
    if (validate(profile, options, err) < 0)
        return -1;
    return (founding ? found : publish)(session, model, options->keep, err);
}

int rf_cluster_publish_profile(struct rf_session *session, const rf_profile *profile, rf_error **err)
{
    const struct rf_site_options options = {
        .medium = RF_MEDIUM_DIR, .target = RF_RUN_DIR "/target", .keep = RF_STATE_PROFILE};
    return rf_exists(RF_CLUSTER_BUNDLE) ? found_or_publish(session, profile, &options, err) : 0;
}

static void note_own_sections(struct rf_session *session, const rf_profile *profile)
{
    rf_autojson json_t *bundle = rf_cluster_bundle_read("", NULL);
    rf_autojson json_t *own = bundle ? rf_sections_own("", profile->text, bundle) : NULL;
    for (size_t i = 0; i < json_array_size(own); i++)
        rf_emit_message(session->events, RF_PROGRESS, "the section `%s` applies to this node only",
                        json_string_value(json_array_get(own, i)));
}

static void run_hooks(struct rf_session *session, const rf_profile *profile)
{
    struct rf_step_env env = {.runner = session->runner, .events = session->events};
    for (size_t i = 0; i < RF_COUNT(before_planning); i++) {
        rf_autoerror rf_error *error = NULL;
        rf_autonodemodel rf_node_model *model = model_of(profile);
        if (model && model->cluster && model->cluster->state == RF_CLUSTER_MEMBER)
            before_planning[i](model, &env, &error);
        warn(session, error);
    }
}

int rf_cluster_before_apply(struct rf_session *session, const rf_profile *given, const struct rf_site_options *options,
                            rf_profile **ret_profile, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    const bool clustered = given->cluster.id || rf_exists(RF_STATE_CLUSTER) || rf_exists(RF_CLUSTER_TICKET);
    if (!clustered || !rf_exists(RF_STATE_PROFILE) || rf_private_locked(""))
        return 0;
    rf_cluster_refresh("", session->runner, NULL, &error);
    warn(session, error);
    if ((options->keep ? rf_cluster_complete_profile(given, ret_profile, err)
                       : reread_profile(session, options->unattended, ret_profile, err)) < 0)
        return -1;
    const rf_profile *profile = *ret_profile ? *ret_profile : given;
    if (found_or_publish(session, profile, options, err) < 0)
        return -1;
    if (!options->unattended)
        note_own_sections(session, profile);
    run_hooks(session, profile);
    /* If another node has published meanwhile, this plan is outdated and the sync service starts another run. */
    const bool current = options->keep || rf_config_file_is("", RF_STATE_PROFILE, profile->text);
    return current ? rf_cluster_mark_applied("", err) : 0;
}

void rf_cluster_after_apply(struct rf_session *session)
{
    if (rf_exists(RF_CLUSTER_BUNDLE)) /* if this fails, the timer starts the service */
        rf_run_argv(session->runner, RF_ARGV("systemctl", "start", "--no-block", RF_CLUSTER_SYNC_UNIT), NULL);
}
