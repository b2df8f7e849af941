/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A program that runs beside its caller. rf_runner cannot do that: it blocks until a command has ended. */
#pragma once

#include "base/core/error.h"

#include <sys/types.h>

/* All zero: none. */
struct rf_child {
    pid_t pid;
    bool ended;
    int status; /* once it has ended: the exit status, or 128 plus the signal */
    int pidfd;
    int in;  /* standard input: a pipe if `feed` was set, else -1. Set it to -1 after closing it. */
    int out; /* standard output: a pipe if `stream` was set, else a memory file */
    int log; /* standard error: a memory file */
};

struct rf_child_command {
    const char *const *argv;
    const char *const *env; /* NULL-terminated "NAME=value" that override the caller's; or NULL */
    const char *without;    /* the caller's variables with this prefix are not passed on; or NULL */
    const char *cwd;        /* or NULL */
    bool stream, feed;
    int input; /* without `feed`: the descriptor that it reads instead of /dev/null, which stays the caller's; or 0 */
    int (*confine)(const void *confinement); /* as in struct rf_command; or NULL */
    const void *confinement;
};

/* Starts the program without a terminal. It is killed when the calling thread ends. */
int rf_child_start(const struct rf_child_command *command, struct rf_child *ret_child, rf_error **err);

/* Whether it has ended, after waiting up to `milliseconds` (-1: no limit). */
bool rf_child_wait(struct rf_child *child, int milliseconds);

/* Waits until the program has created `path`. Fails with its messages if it ends first. */
int rf_child_await(struct rf_child *child, const char *path, rf_error **err);

/* Kills it without waiting. May be called from another thread. */
void rf_child_kill(const struct rf_child *child);

/* The contents of `out` or `log` so far; the caller frees them. */
char *rf_child_text(int fd);

/* Kills and reaps it if it still runs, and zeroes the struct. */
void rf_child_close(struct rf_child *child);
#define rf_autochild RF_CLEANUP(rf_child_close)
