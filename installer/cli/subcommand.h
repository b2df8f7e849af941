/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A command is one row: what it takes, what it needs and what it does. installer/cli/frame.h runs it. */
#pragma once

#include "installer/cli/options.h"
#include "postinstall/model/operation.h"

#include <limits.h>

/* What a command may read or change. The audit log and the roles decide by these. */
enum rf_effect {
    RF_READS_NODE = 1 << 0,      /* the state of the node, its guests or users */
    RF_READS_GUEST = 1 << 1,     /* a guest's data: its disks, backups or console */
    RF_REVEALS_SECRETS = 1 << 2, /* stored ones, even if encrypted; not a password that the command has just set */
    RF_USES_FILES = 1 << 3,      /* reads or writes files that the caller names */
    RF_GIVES_ROOT = 1 << 4,      /* runs programs, or applies input, of the caller's choice */
    RF_SENDS_MESSAGES = 1 << 5,
    RF_CHANGES_NODE = 1 << 6,
    RF_CHANGES_POWER = 1 << 7, /* of a guest */
    RF_CHANGES_GUEST = 1 << 8,
    RF_DESTROYS_DATA = 1 << 9, /* deletes or replaces a guest's disks, snapshots or backups */
    RF_CHANGES_USERS = 1 << 10,
    RF_CHANGES_BACKUPS = 1 << 11, /* the repository, its keys, or the results of its jobs */
    RF_CHANGES_CLUSTER = 1 << 12,
    RF_WORKSTATION_ONLY = 1 << 13,
};

/* With which words a staff account may run a command; see installer/cli/roles.h. */
enum rf_staff_words {
    RF_STAFF_NEVER,
    RF_STAFF_NODE,   /* any, if the command only reads the node's state */
    RF_STAFF_GUEST,  /* the first names a guest */
    RF_STAFF_GUESTS, /* all do, and there is at least one */
};

/* What the frame opens before the command runs; see installer/engine/on_node.h. */
enum rf_access {
    RF_ACCESS_NONE,
    RF_ACCESS_NODE,    /* only checks that this is a node, and the caller root */
    RF_ACCESS_PROFILE, /* as much of the profile as can be understood, without a model */
    RF_ACCESS_LOOK,
    RF_ACCESS_OPEN,
    RF_ACCESS_PARTLY,
    RF_ACCESS_ALONE,
    RF_ACCESS_CLAIM, /* the claim of `operation` on the guest that the first word names */
};

/* With --json, the frame ends all but the first with a "failed" event after any failure, unless the command has. */
enum rf_output {
    RF_OUTPUT_TEXT,    /* the command prints all of it, also the JSON */
    RF_OUTPUT_EVENTS,  /* the command opens a session, or calls rf_guest_result */
    RF_OUTPUT_SESSION, /* events of a session that the frame opens before the node, and that is not logged */
    RF_OUTPUT_WRAPPED, /* text; with --json, that goes to standard error between a first and a last event */
};

struct rf_call;

struct rf_subcommand {
    const char *name;  /* "image build": one or two words */
    const char *usage; /* what follows the name: "PROFILE [--machine FILE]" */
    const char *summary;
    const char *help; /* what is to be said beyond the options: exit codes, whole lines; or NULL */

    const struct rf_option *options; /* its table, or NULL */
    size_t options_size;
    const void *defaults;
    struct {
        int min, max;
        const char *complaint; /* NULL: "expected no arguments" */
    } words;
    const char *too_many; /* another complaint for more than `max` words, or NULL */
    bool verbatim;        /* another program passes the words, so none is an option */
    /* Optional. Refuses a wrong command line with rf_usage, before the node is opened, and changes nothing on the
     * machine. It may store what it has parsed in the options, and adjust the call's access and output to them. */
    int (*check)(struct rf_call *call);

    enum rf_access access;
    enum rf_operation operation; /* set by RF_CLAIM */
    enum rf_output output;
    unsigned effects; /* required; options may add to them */
    enum rf_staff_words staff;
    bool takes_secret;     /* a password may be among its words by mistake */
    bool unaudited;        /* not in the audit log, in spite of its effects */
    bool hidden;           /* for the project's own files: neither listed nor audited */
    bool outlives_session; /* it may take long, and goes on if its SSH session is dropped */
    const void *variant;   /* for a function that serves several rows */

    /* Returns -1 with an error or after rf_usage; or an exit status, whose reason it has printed. */
    int (*run)(struct rf_call *call, rf_error **err);
    int (*job)(rf_error **err); /* instead of `run`, for a service that needs nothing from the call */
};

#define RF_COMMAND(command, arguments, function) .name = command, .usage = arguments, .run = function
#define RF_OPERATION(...) RF_COMMAND(__VA_ARGS__), .output = RF_OUTPUT_EVENTS
#define RF_SERVICE(command, function) .name = command, .usage = "", .job = function, .hidden = true
#define RF_HIDDEN_COMMAND(...) RF_COMMAND(__VA_ARGS__), .hidden = true

/* The rows of the options, for the file's `struct options` or another type. That starts as zeroes or RF_DEFAULTS. */
#define RF_OPTIONS(...) RF_OPTIONS_OF(struct options, __VA_ARGS__)
#define RF_OPTIONS_OF(type, ...) .options = ((const struct rf_option[]){__VA_ARGS__, {0}}), .options_size = sizeof(type)
#define RF_FLAG(...) RF_OPTION_FLAG(struct options, __VA_ARGS__)
#define RF_TEXT(...) RF_OPTION_TEXT(struct options, __VA_ARGS__)
#define RF_ONCE(...) RF_OPTION_ONCE(struct options, __VA_ARGS__)
#define RF_DEFAULTS(...) .defaults = &((const struct options){__VA_ARGS__})
#define RF_OPTION_EVENTS RF_OPTION_JSON("print events as JSON lines")
#define RF_ONLY_JSON(help) RF_OPTIONS_OF(char, RF_OPTION_JSON(help))

#define RF_MANY INT_MAX
#define RF_ONE_GUEST .words = {1, 1, "expected one guest"}
#define RF_CLAIM(claimed) .access = RF_ACCESS_CLAIM, .operation = claimed

/* A row of the command table, or NULL after the last one. Defined in installer/cli/main.c. */
const struct rf_subcommand *rf_command_at(size_t index);

/* The title of the section that begins with this command, or NULL. Defined in installer/cli/main.c. */
const char *rf_command_heading(const struct rf_subcommand *command);

/* The list that `help` prints; the caller frees it. Defined in installer/cli/main.c. */
char *rf_help_text(void);
