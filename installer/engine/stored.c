/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/stored.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/engine/cluster_apply.h"
#include "installer/engine/engine.h"
#include "installer/run/inputs.h"
#include "installer/run/keep_profile.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/cluster/state.h"
#include "postinstall/model/cluster.h"

#include <string.h>

/* If the leader does not answer, publishing fails later. */
static int read_current(rf_runner *runner, char **ret_text, rf_error **err)
{
    if (rf_exists(RF_CLUSTER_BUNDLE))
        rf_cluster_refresh("", runner, NULL, NULL);
    return rf_read_file(RF_STATE_PROFILE, RF_PROFILE_MAX, ret_text, NULL, err);
}

int rf_stored_require_base(rf_runner *runner, const char *base, rf_error **err)
{
    rf_autosecret char *text = NULL;
    char digest[RF_SHA256_HEX];
    if (read_current(runner, &text, err) < 0)
        return -1;
    rf_sha256(text, strlen(text), digest);
    return rf_same(digest, base) ? 0 : rf_fail(err, RF_BAD_MACHINE, RF_BASE_CHANGED);
}

int rf_stored_edit(const struct rf_step_env *env, const struct rf_edits *edits, rf_error **err)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autosecret char *before = NULL;
    rf_autosecret char *text =
        read_current(env->runner, &before, err) < 0 ? NULL : rf_profile_edit(before, NULL, edits, err);
    if (!text)
        return -1;
    rf_autoprofile rf_profile *profile = rf_check_profile("the edited profile", text, strlen(text), &problems);
    if (!profile)
        return rf_fail_problems(err, RF_BAD_PROFILE, &problems);
    const bool applied = !rf_profile_pending();
    struct rf_session session = {.runner = env->runner, .events = env->events};
    if (rf_cluster_publish_profile(&session, profile, err) < 0 ||
        rf_profile_keep(env->events, profile, RF_STATE_PROFILE, err) < 0)
        return -1;
    if (!applied)
        return 0;
    rf_profile_mark_applied();
    return rf_exists(RF_CLUSTER_BUNDLE) ? rf_cluster_mark_applied("", err) : 0;
}
