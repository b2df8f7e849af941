/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The options of a command: one table each, one row an option, read by getopt_long(3) and printed by `help`. */
#pragma once

#include "base/core/error.h"
#include "base/run/argv.h"

#include <stddef.h>

struct rf_option {
    const char *name;  /* "machine", without the dashes; NULL ends a table */
    const char *value; /* what follows it, as the help calls it: "FILE"; NULL: nothing, it is a flag */
    const char *help;
    size_t offset;    /* of its member in the command's own struct: bool for a flag, else const char * */
    bool once;        /* a second value is refused; the member must start as NULL */
    bool many;        /* the member is a struct rf_argv, which gets every value */
    unsigned effects; /* enum rf_effect: what it adds to those of its command */
    bool query;       /* it makes the command only report, without events and without the effects of its row */
    bool staff;       /* a staff account may use it */
};

/* The comparison inside sizeof is never computed: it makes the compiler refuse a member of another type. */
#define RF_MEMBER(type, member, kind) (offsetof(type, member) + 0 * sizeof(&((type *)0)->member == (kind *)0))
#define RF_NO_MEMBER ((size_t)-1)

/* Rows. After the name and value come the help, and then any further initializers, such as `.effects`. */
/* clang-format off */
#define RF_OPTION_FLAG(type, member, word, ...) \
    {.name = word, .offset = RF_MEMBER(type, member, bool), .help = __VA_ARGS__}
#define RF_OPTION_TEXT(type, member, word, what, ...) \
    {.name = word, .value = what, .offset = RF_MEMBER(type, member, const char *), .help = __VA_ARGS__}
#define RF_OPTION_ONCE(...) RF_OPTION_TEXT(__VA_ARGS__, .once = true)
#define RF_OPTION_LIST(type, member, word, what, text) \
    {.name = word, .value = what, .offset = RF_MEMBER(type, member, struct rf_argv), .many = true, .help = text}
/* It is read as the call's `json`. */
#define RF_OPTION_JSON(text) {.name = "json", .offset = RF_NO_MEMBER, .staff = true, .help = text}
/* clang-format on */

/*
 * Reads argv[1…] into `target`, a struct whose members the rows name; members that no option names keep what they have. An
 * option may stand anywhere and be shortened as far as it stays the only one; of two the last counts; "--" ends the options.
 * Texts are borrowed from argv. What is no option is moved behind them (argv is reordered); *ret_words gets its first, and
 * the number of them is returned. -1, RF_USAGE: an option is unknown (with what was probably meant), lacks its value, or has
 * one that it does not take; an empty value counts as none, because it is a shell variable that was not set. `known` may be NULL.
 * Not for several threads: getopt_long keeps its place in variables of the process.
 */
int rf_options_parse(const struct rf_option *known, int argc, char **argv, void *target, char ***ret_words,
                     rf_error **err);

/* The number of words that rf_options_parse would return. Changes nothing. */
int rf_options_check(const struct rf_option *known, int argc, char **argv, rf_error **err);

struct rf_options_given {
    unsigned effects;
    bool query, json;
    const char *admin_only; /* the name of one that staff may not use, or NULL */
};

/* What the options in argv say together. Skips those that are wrong, and changes nothing. */
struct rf_options_given rf_options_scan(const struct rf_option *known, int argc, char **argv);

/* A copy of the array that may be reordered; the caller frees it. */
char **rf_options_copy(int argc, char **argv);

/* Frees the lists in `target`. */
void rf_options_clear(const struct rf_option *known, void *target);

/* "  --machine FILE   plan for …" and so on, a line each, aligned; "" for a table without rows. The caller frees it. */
char *rf_options_text(const struct rf_option *known);
