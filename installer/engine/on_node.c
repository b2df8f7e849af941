/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/on_node.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/private.h"
#include "installer/engine/engine.h"
#include "installer/run/deprecated.h"
#include "installer/run/inputs.h"
#include "installer/run/node_lock.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/guest_address.h"
#include "postinstall/node/facts.h"
#include "postinstall/sharing/owner.h"

int rf_as_root(rf_error **err)
{
    return geteuid() == 0 ? 0 : rf_fail(err, RF_FAILED, "this command requires root; run it with `sudo`");
}

int rf_node_check(rf_error **err)
{
    if (!rf_exists(RF_STATE_PROFILE))
        return rf_fail(err, RF_BAD_MACHINE,
                       "this machine is not a Richtfest node (%s does not exist); run the command on a node",
                       RF_STATE_PROFILE);
    return rf_as_root(err); /* who reads the node's files */
}

int rf_node_profile(rf_profile **ret_profile, rf_problems *problems, rf_error **err)
{
    rf_autosecret char *text = NULL; /* report.url may hold a token */
    size_t size;
    if (rf_node_check(err) < 0 || rf_read_file(RF_STATE_PROFILE, RF_PROFILE_MAX, &text, &size, err) < 0)
        return -1;
    *ret_profile = rf_profile_glean(RF_STATE_PROFILE, text, size, problems);
    return *ret_profile ? 0 : rf_fail_problems(err, RF_BAD_PROFILE, problems);
}

int rf_on_node_look(struct rf_on_node *ret_node, rf_error **err)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    if (rf_node_check(err) < 0)
        return -1;
    if (rf_read_profile(RF_STATE_PROFILE, &profile, &problems, err) < 0)
        return -1;
    rf_node_model *model = profile ? rf_on_node_model(profile, &problems) : NULL;
    if (!model)
        return rf_fail_problems(err, RF_BAD_PROFILE, &problems);
    rf_deprecated_warn(profile, &problems);
    rf_autofree char *warnings = rf_warnings_text(&problems);
    fputs(warnings, stderr);
    ret_node->profile = RF_STEAL(profile);
    ret_node->model = model;
    return 0;
}

int rf_on_node_open(struct rf_on_node *ret_node, rf_error **err)
{
    return rf_private_there("", err) < 0 ? -1 : rf_on_node_look(ret_node, err);
}

static bool is_named(const rf_problems *problems, size_t guest)
{
    size_t index;
    for (size_t i = 0; i < problems->count; i++)
        if (problems->items[i].key && sscanf(problems->items[i].key, "guests[%zu]", &index) == 1 && index == guest)
            return true;
    return false;
}

/* The last first, because those behind it move up. False: the problems are about no guest. */
static bool leave_out_named(rf_profile *profile, const rf_problems *problems)
{
    const size_t before = profile->guests_count;
    for (size_t i = before; i-- > 0;)
        if (is_named(problems, i))
            rf_profile_drop_guest(profile, i);
    return profile->guests_count < before;
}

static void leave_out_unknown(rf_profile *profile)
{
    rf_autojson json_t *known = json_object();
    for (size_t i = profile->guests_count; i-- > 0;) {
        const struct rf_guest *guest = &profile->guests[i];
        rf_autoproblems rf_problems ignored = {0};
        if (guest->name && guest->recipe && json_object_get(known, guest->recipe))
            continue;
        rf_autorecipe rf_recipe *recipe =
            guest->name && guest->recipe ? rf_recipe_load(rf_recipes_dir(), guest->recipe, &ignored) : NULL;
        if (recipe)
            json_object_set_new(known, guest->recipe, json_true());
        else
            rf_profile_drop_guest(profile, i);
    }
}

/* Without the CPU's facts, emulated guests would get the timeouts and the domain type of KVM. */
static json_t *local_facts(void)
{
    json_t *facts = json_pack("{s:o}", "addresses", rf_guest_addresses(""));
    rf_cluster_facts(facts, "");
    rf_processor_facts(facts, "");
    return facts;
}

int rf_on_node_open_partly(struct rf_on_node *ret_node, rf_error **err)
{
    rf_autoproblems rf_problems others = {0}; /* the run that brings guests up says them */
    rf_autoprofile rf_profile *profile = NULL;
    if (rf_node_profile(&profile, &others, err) < 0)
        return -1;
    leave_out_unknown(profile);
    rf_autojson json_t *facts = local_facts();
    while (!ret_node->model) {
        rf_autoproblems rf_problems problems = {0};
        ret_node->model = rf_node_model_new(profile, facts, NULL, &problems);
        if (!ret_node->model && !leave_out_named(profile, &problems))
            return rf_fail_problems(err, RF_BAD_PROFILE, &problems);
    }
    ret_node->profile = RF_STEAL(profile);
    return 0;
}

int rf_on_node_open_alone(struct rf_on_node *ret_node, const char *what, rf_error **err)
{
    if (rf_node_check(err) < 0 || rf_node_lock(RF_RUN_DIR, what, &ret_node->lock, NULL, err) < 0)
        return -1;
    return rf_on_node_open(ret_node, err);
}

static int open_claimed(struct rf_on_node *node, const char *name, enum rf_operation operation, bool alone,
                        rf_error **err)
{
    rf_autofree char *what = rf_format("richtfest %s", rf_operations[operation].command);
    for (;; rf_on_node_close(node)) {
        if ((alone ? rf_on_node_open_alone(node, what, err) : rf_on_node_open(node, err)) < 0)
            return -1;
        const int taken = rf_guest_claim_try(node->model, name, operation, &node->claim, err);
        if (taken)
            return taken < 0 || (operation != RF_OP_SHUTDOWN && rf_owner_check(name, err) < 0) ? -1 : 0;
        rf_lock_release(&node->lock);
        if (rf_claim_await(node->model, name, operation, 0, NULL, err) < 0)
            return -1;
    }
}

int rf_on_node_claim(struct rf_on_node *ret_node, const char *name, enum rf_operation operation, rf_error **err)
{
    return open_claimed(ret_node, name, operation, true, err);
}

int rf_on_node_claim_reading(struct rf_on_node *ret_node, const char *name, enum rf_operation operation, rf_error **err)
{
    return open_claimed(ret_node, name, operation, false, err);
}

void rf_on_node_close(struct rf_on_node *node)
{
    rf_node_model_free(node->model);
    rf_profile_free(node->profile);
    rf_lock_release(&node->claim);
    rf_lock_release(&node->lock);
    *node = (struct rf_on_node){0};
}

rf_node_model *rf_on_node_model(const rf_profile *profile, rf_problems *problems)
{
    rf_autojson json_t *facts = local_facts();
    return rf_node_model_new(profile, facts, NULL, problems);
}
