/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/state.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/model/record.h"

#define PROBLEM RF_RUN_DIR "/cluster-problem"
#define APPLIED RF_RUN_DIR "/cluster-applied"

enum { PROBLEM_MAX = 65536 };

static int set(const char *root, const char *path, const char *text, rf_error **err)
{
    rf_autofree char *directory = rf_format("%s" RF_RUN_DIR, root);
    return rf_make_dirs(directory, 0700, err) < 0 ? -1 : rf_config_file_set(root, path, text, 0600, err);
}

int rf_cluster_confirm(const char *root, rf_error **err)
{
    return set(root, RF_CLUSTER_CONFIRMED, "", err) < 0 ? -1 : set(root, PROBLEM, NULL, err);
}

int rf_cluster_mark_alone(const char *root, bool alone, rf_error **err)
{
    return set(root, RF_CLUSTER_ALONE, alone ? "" : NULL, err);
}

void rf_cluster_problem_record(const char *root, const rf_error *error)
{
    rf_autofree char *why = rf_error_text(error);
    rf_autofree char *text = rf_format("%d %s", (int)rf_error_code(error), why);
    set(root, PROBLEM, text, NULL); /* without it, rf_cluster_problem is merely less specific */
}

int rf_cluster_problem(const rf_cluster *cluster, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" PROBLEM, cluster->root), *text = NULL;
    char *why;
    if (cluster->state == RF_CLUSTER_REMOVED)
        return rf_fail(err, RF_BAD_MACHINE,
                       "this node was removed from cluster %s; reinstall it, or run `richtfest cluster join` with a "
                       "new ticket",
                       cluster->id);
    if (cluster->state == RF_CLUSTER_MEMBER && rf_cluster_confirmed(cluster))
        return 0;
    const long code = rf_read_file(path, PROBLEM_MAX, &text, NULL, NULL) == 0 ? strtol(text, &why, 10) : 0;
    if (code && *why)
        return rf_fail(err, (enum rf_code)code, "%s", why + 1);
    if (cluster->state == RF_CLUSTER_FOUNDING)
        return rf_fail(err, RF_FAILED, "cluster %s is not founded yet; run `richtfest apply --node`", cluster->id);
    if (cluster->state == RF_CLUSTER_MEMBER || json_object_get(cluster->shared, "ticket"))
        return rf_fail(err, RF_FAILED, "the other nodes have not been contacted yet; run `richtfest cluster sync`");
    return rf_fail(err, RF_BAD_MACHINE,
                   "this node has no ticket for cluster %s; run `richtfest cluster ticket %s` on a member, then "
                   "`richtfest cluster join FILE` here",
                   cluster->id, cluster->self->id);
}

void rf_cluster_answers_record(const char *root, const json_t *answers)
{
    rf_record_save(rf_record(root, RF_REC_ANSWERS, NULL), answers,
                   NULL); /* without it, a dead member still shows in the mesh */
}

json_t *rf_cluster_answers_load(const char *root)
{
    return rf_record_load(rf_record(root, RF_REC_ANSWERS, NULL));
}

/* NULL without a bundle. */
static char *plan_inputs(const char *root)
{
    rf_autojson json_t *bundle = rf_cluster_bundle_read(root, NULL);
    rf_autofree char *digest = bundle ? rf_bundle_digest(bundle) : NULL;
    const bool confirmed = rf_config_file_is(root, RF_CLUSTER_CONFIRMED, "");
    const bool alone = !confirmed && rf_config_file_is(root, RF_CLUSTER_ALONE, "");
    return digest ? rf_format("%s %d%s\n", digest, confirmed, alone ? " alone" : "") : NULL;
}

bool rf_cluster_needs_apply(const char *root)
{
    rf_autofree char *inputs = plan_inputs(root);
    return inputs && !rf_config_file_is(root, APPLIED, inputs);
}

int rf_cluster_mark_applied(const char *root, rf_error **err)
{
    rf_autofree char *inputs = plan_inputs(root);
    return set(root, APPLIED, inputs, err);
}
