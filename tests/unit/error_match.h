/* SPDX-License-Identifier: GPL-3.0-or-later */
/* An assertion for error messages that contain a temporary path or port. */
#pragma once

#include "tests/unit/unit.h"

#include <fnmatch.h>

/* The error's text contains a match for the fnmatch(3) `pattern`, a string literal. Frees the error. */
#define assert_error_matches(error, pattern)                                                                           \
    do {                                                                                                               \
        rf_autofree char *text_ = rf_error_text(error);                                                                \
        rf_error_free(error);                                                                                          \
        (error) = NULL;                                                                                                \
        assert_non_null(text_);                                                                                        \
        if (fnmatch("*" pattern "*", text_, 0) != 0)                                                                   \
            fail_msg("\"%s\" does not match \"%s\"", text_, pattern);                                                  \
    } while (0)
