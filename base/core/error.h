/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The error object. Functions that can fail take `rf_error **err` as their last argument and return 0 or -1. On success
 * *err is untouched; on failure it holds a chain, outermost context first. `err` itself may be NULL where the caller does
 * not want to know why. Library code never prints: only `installer/` turns an error into a message.
 */
#pragma once

#include "base/core/guard.h"

/* What a failure means to the caller of the program: the exit codes of every command. */
enum rf_code {
    RF_OK = 0,          /* done */
    RF_BAD_PROFILE = 1, /* the profile is wrong */
    RF_BAD_MACHINE = 2, /* this machine does not fit, or foreign data is in the way; nothing was written */
    RF_FAILED = 3,      /* it failed while working */
    RF_USAGE = 64,      /* the command line is wrong (sysexits.h: EX_USAGE) */
};

/* What went wrong, for callers that handle one failure differently from the others. An error may have several kinds. */
enum rf_error_kind {
    RF_ERROR_ABSENT = 1 << 0,    /* ENOENT */
    RF_ERROR_DENIED = 1 << 1,    /* EACCES */
    RF_ERROR_READ_ONLY = 1 << 2, /* EROFS, EPERM */
    RF_ERROR_FULL = 1 << 3,      /* ENOSPC, EDQUOT */
    RF_ERROR_DAMAGED = 1 << 4,   /* a repository */
    RF_ERROR_UNUSABLE = 1 << 5,  /* the chosen data, so a repetition would fail again */
};

typedef struct rf_error rf_error;

/* Starts a chain with one message. Returns -1, so that `return rf_fail(err, …)` is the whole failure path. */
int rf_fail(rf_error **err, enum rf_code code, const char *format, ...) RF_PRINTF(3, 4);

/* The same, with ": " and strerror(errnum) behind the message. `errnum` is a positive errno value. */
int rf_fail_errno(rf_error **err, enum rf_code code, int errnum, const char *format, ...) RF_PRINTF(4, 5);

/* Puts a context in front of an existing chain ("creating /dev/md/system"); keeps its code. Returns -1. */
int rf_wrap(rf_error **err, const char *format, ...) RF_PRINTF(2, 3);

/* Fails with the text and the kinds of another error, which stays the caller's; and the same after a context. */
int rf_fail_as(rf_error **err, enum rf_code code, const rf_error *cause);
int rf_fail_from(rf_error **err, enum rf_code code, const rf_error *cause, const char *format, ...) RF_PRINTF(4, 5);

/* Adds kinds to an existing chain. Returns -1. */
int rf_error_mark(rf_error **err, unsigned kinds);

/* The kinds whose errno message is in another program's output. */
unsigned rf_error_kinds_in(const char *output);

/* Whether it has one of these kinds; false for NULL. */
bool rf_error_has(const rf_error *err, unsigned kinds);

/* RF_OK for NULL. */
enum rf_code rf_error_code(const rf_error *err);

/* The whole chain as one line, "outer: inner: cause"; the caller frees it. NULL only for NULL. */
char *rf_error_text(const rf_error *err);

void rf_error_free(rf_error *err);

RF_GUARD(rf_error, rf_error_free);
#define rf_autoerror RF_CLEANUP(rf_guard_rf_error)
