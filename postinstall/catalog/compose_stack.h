/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Translates a compose file into the stack that a Swarm's manager deploys. `check` reports this translation's findings,
 * and the guests receive its result, so the rules exist only here. The manager adds the checks that need its state.
 */
#pragma once

#include "postinstall/catalog/recipe.h"

#include <jansson.h>

/*
 * For a manager or worker of the profile, or NULL if the recipe has no stack. The caller owns the object:
 *   file          the stack in Docker's format; its texts are templates (compose_variables.h)
 *   placeholders  the meaning of the placeholders in `file`
 *   contents      the text of each config that does not come from a file
 *   secrets       the password that supplies a secret of another name
 *   data          for each service, the indexes of its mounts whose data stays in one guest
 *   directories   for each guest, the host paths to create
 *   errors, warnings   lists of messages
 */
json_t *rf_stack_of(const rf_profile *profile, const struct rf_guest *guest, const rf_recipe *recipe);

/* Adds the errors of all stacks to the profile's deprecated values. They do not block a node that already has such a
 * stack, whose manager then refuses it. The profile must have no other problems. */
void rf_stacks_review(rf_profile *profile, const char *recipes_dir);

/* Messages if the compose file's aliases expand beyond the limits. Empty for invalid YAML. The caller owns the array. */
json_t *rf_stack_mistakes(const char *text);
