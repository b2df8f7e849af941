/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Everything that applying a profile would do: the changed values, and the steps. */
#pragma once

#include "installer/engine/site.h"

#define RF_REVIEW_HEADING "Changes:\n"
#define RF_REVIEW_NO_STEPS "The profile would be stored; no further step is needed."

struct rf_review {
    const rf_profile *profile; /* with the sections that its cluster adds */
    rf_machine *machine;
    json_t *artefacts;
    struct rf_site *site;
    json_t *changes; /* installer/engine/changes.h; NULL unless this machine is the node */

    /* private */
    rf_profile *completed;
};

void rf_review_clear(struct rf_review *review);
#define rf_autoreview RF_CLEANUP(rf_review_clear)

/* Plans for this machine, or for a recorded one. `machine` and `medium` may be NULL. Borrows the profile, and changes
 * nothing. Returns RF_OK, or the exit status for the `problems` or the error. */
enum rf_code rf_review_make(struct rf_review *review, const rf_profile *profile, const char *machine,
                            const char *medium, rf_problems *problems, rf_error **err);

/* The warnings about the machine, a line each; NULL if there is none. The caller frees it. */
char *rf_review_warnings(const struct rf_review *review);

/* The changes and the steps for people. The caller frees it. */
char *rf_review_text(const struct rf_review *review);

/* rf_plan_json, after a step "profile" with the "changes" if there are any. The caller owns it. */
json_t *rf_review_json(const struct rf_review *review);

/* That step, which "destroys" what the changes put at risk; NULL without changes. The caller owns it. */
json_t *rf_changes_step(const json_t *changes);

/* The changes under their heading; "" if there is none. The caller frees it. */
char *rf_changes_text(const json_t *changes);
