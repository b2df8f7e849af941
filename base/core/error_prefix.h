/* SPDX-License-Identifier: GPL-3.0-or-later */
/* How the program marks its error message, and how that is found again in the output of another node. */
#pragma once

/* Other releases search for these, so they must not change. */
#define RF_ERROR_PREFIX "richtfest: error: "
#define RF_PROFILE_CHANGED "profile has changed since the plan"

/* The part of `output` after the first prefix, or NULL. */
const char *rf_error_in_output(const char *output);
