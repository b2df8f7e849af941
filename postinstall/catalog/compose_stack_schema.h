/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys of a compose file that a stack may have. Only compose_stack_read.c includes this. */
#pragma once

enum rf_stack_kind {
    RF_STACK_TEXT,
    RF_STACK_INTEGER,
    RF_STACK_RATIO,
    RF_STACK_BOOLEAN,
    RF_STACK_CONSTANT, /* an integer, or with `detail` a boolean, for which Docker takes no variable */
    RF_STACK_DURATION,
    RF_STACK_SIZE,
    RF_STACK_CPUS,
    RF_STACK_SUBNET,
    RF_STACK_CHOICE,   /* one of the words in `detail` */
    RF_STACK_VALUE,    /* a text, a number or nothing */
    RF_STACK_TEXTS,    /* a list without duplicates; a single text is its only entry */
    RF_STACK_WORDS,    /* a text or a list */
    RF_STACK_PAIRS,    /* a list of NAME=VALUE, or a mapping */
    RF_STACK_OPTIONS,  /* a mapping */
    RF_STACK_SECTION,  /* a mapping with `keys` */
    RF_STACK_OPEN,     /* the same, but Docker skips other keys */
    RF_STACK_NAMED,    /* sections by name; with `detail`, also a list of names */
    RF_STACK_ENTRIES,  /* a list of texts and sections; with `detail`, these are open */
    RF_STACK_LIMITS,   /* integers and sections by name */
    RF_STACK_EXTERNAL, /* a boolean or an open section */
    RF_STACK_UNNEEDED, /* removed */
    RF_STACK_IGNORED,  /* removed with a warning, whose remedy is `detail` */
    RF_STACK_REFUSED,  /* an error, whose remedy is `detail` */
};

struct rf_stack_key {
    const char *name; /* NULL ends a table */
    enum rf_stack_kind kind;
    const struct rf_stack_key *keys;
    const char *detail;
};

extern const struct rf_stack_key rf_stack_schema;
