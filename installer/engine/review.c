/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/review.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/engine/changes.h"
#include "installer/engine/cluster_apply.h"
#include "installer/engine/delivery.h"
#include "installer/engine/on_node.h"
#include "installer/run/artefacts.h"
#include "installer/run/inputs.h"
#include "installer/run/keep_profile.h"

#include <string.h>
#include <time.h>

void rf_review_clear(struct rf_review *review)
{
    rf_site_free(review->site);
    json_decref(review->changes);
    json_decref(review->artefacts);
    rf_machine_free(review->machine);
    rf_profile_free(review->completed);
    *review = (struct rf_review){0};
}

/* A recorded machine does not have this one's medium. */
static json_t *artefacts_for(const rf_machine *machine, bool recorded, const char *medium)
{
    json_t *own = json_object_get(machine->node, "artefacts");
    if (own)
        return json_incref(own);
    return medium || !recorded ? rf_artefacts_here(medium ?: RF_MEDIUM_DIR) : NULL;
}

static json_t *changes_to_stored(const rf_profile *profile, const json_t *facts)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *stored = NULL;
    return rf_node_profile(&stored, &ignored, NULL) < 0 ? NULL : rf_changes(stored, profile, facts);
}

enum rf_code rf_review_make(struct rf_review *review, const rf_profile *profile, const char *machine,
                            const char *medium, rf_problems *problems, rf_error **err)
{
    const bool on_node = !machine && rf_exists(RF_STATE_PROFILE);
    if ((on_node && (rf_node_check(err) < 0 || rf_profile_check_node(profile, RF_STATE_PROFILE, err) < 0)) ||
        rf_read_machine(machine, &review->machine, err) < 0)
        return RF_FAILED;
    const enum rf_code code = rf_delivery_check(profile, review->machine, time(NULL), problems);
    if (code != RF_OK)
        return code;
    if (!machine && rf_cluster_complete_profile(profile, &review->completed, err) < 0)
        return RF_FAILED;
    review->profile = review->completed ?: profile;
    review->artefacts = artefacts_for(review->machine, machine != NULL, medium);
    const struct rf_site_options where = {
        .medium = RF_MEDIUM_DIR, .target = RF_RUN_DIR "/target", .artefacts = review->artefacts};
    if (rf_site_new(review->profile, review->machine, &where, &review->site, problems, err) < 0)
        return RF_FAILED;
    if (problems->count)
        return RF_BAD_MACHINE;
    if (on_node)
        rf_site_explain(review->site);
    review->changes = on_node ? changes_to_stored(review->profile, review->machine->node) : NULL;
    return RF_OK;
}

char *rf_review_warnings(const struct rf_review *review)
{
    char *text = NULL;
    if (rf_site_warnings(review->site))
        rf_append(&text, "%s\n", rf_site_warnings(review->site));
    if (rf_site_disks(review->site))
        rf_append(&text, "this node no longer matches its profile:\n%s\n", rf_site_disks(review->site));
    return text;
}

char *rf_changes_text(const json_t *changes)
{
    char *text = rf_strdup(json_array_size(changes) ? RF_REVIEW_HEADING : "");
    for (size_t i = 0, length = strlen(text); i < json_array_size(changes); i++) {
        rf_autofree char *line = rf_change_text(json_array_get(changes, i), "  ");
        rf_append_at(&text, &length, "%s\n", line);
    }
    return text;
}

char *rf_review_text(const struct rf_review *review)
{
    const rf_plan *plan = rf_site_plan(review->site);
    rf_autofree char *steps = rf_plan_text(plan), *changes = rf_changes_text(review->changes);
    if (!*changes)
        return RF_STEAL(steps);
    const bool any = rf_plan_todo(plan, RF_PHASE_INSTALL) || rf_plan_todo(plan, RF_PHASE_NODE);
    return rf_format("%s\n%s", changes, any ? steps : RF_REVIEW_NO_STEPS "\n");
}

json_t *rf_changes_step(const json_t *changes)
{
    rf_autofree char *risks = NULL;
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        if (rf_change_risk(change))
            rf_append(&risks, "%s%s: %s", risks ? "; " : "", rf_json_field(change, "key"), rf_change_risk(change));
    }
    if (!json_array_size(changes))
        return NULL;
    return json_pack("{s:s,s:s,s:s,s:s?,s:b,s:O}", "id", "profile", "phase", "node", "title", "Store the profile",
                     "destroys", risks, "done", false, "changes", changes);
}

json_t *rf_review_json(const struct rf_review *review)
{
    json_t *steps = rf_plan_json(rf_site_plan(review->site)), *first = rf_changes_step(review->changes);
    if (first)
        json_array_insert_new(steps, 0, first);
    return steps;
}
