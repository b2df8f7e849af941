/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The artefacts that a profile's guests still wait for. */
#pragma once

#include "base/core/json.h"
#include "profiles/schema/profile.h"

/* rf_artefact_waiting for all guests of a profile, each text with its guest's name in front. `artefacts` is the list of
 * a node or of a medium; `facts` (or NULL) are those of the node that is looked at, where that is another machine: its
 * settled guests wait for nothing. */
json_t *rf_artefact_notes(const rf_profile *profile, const json_t *artefacts, const json_t *facts);
