/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Characters that word processors and web pages put into a text, and that pass for ASCII or cannot be seen. */
#pragma once

enum rf_lookalike_kind { RF_LOOKS_BLANK, RF_LOOKS_QUOTE, RF_LOOKS_DASH };

struct rf_lookalike {
    const char *utf8;
    unsigned point;
    enum rf_lookalike_kind kind;
    const char *name;
};

/* The one that `text` begins with, or NULL. */
const struct rf_lookalike *rf_lookalike_at(const char *text);

/* Names the first one in a value and its place, to be appended to a message: "; note the en dash (U+2013) at
 * character 3". "" if there is none. The caller frees it. */
char *rf_lookalike_note(const char *text);

/* Why a free text was probably pasted with characters that do not belong to it: it is enclosed in typographic quotes,
 * or has an invisible character at one end (with `anywhere`, at any place). NULL otherwise. The caller frees it. */
char *rf_lookalike_pasted(const char *text, bool anywhere);
