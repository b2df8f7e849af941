/* SPDX-License-Identifier: GPL-3.0-or-later */
/* This program with its shared libraries, so that it runs on any x86-64 Linux without installing anything. */
#pragma once

#include "base/run/command.h"

/* The command that runs the program after the archive was unpacked into `directory` (a string literal). */
#define RF_TOOLKIT_COMMAND(directory)                                                                                  \
    directory "/ld-linux-x86-64.so.2 --library-path " directory " " directory "/richtfest"

/* Writes a tar archive to `fd`, using the private directory `scratch` for temporary files. */
int rf_toolkit_write(rf_runner *runner, const char *scratch, int fd, rf_error **err);
