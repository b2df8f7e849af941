/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the libFuzzer targets share. */
#pragma once

#include "base/core/error.h"
#include "base/core/file.h"
#include "base/core/memory.h"

#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Called by libFuzzer with each input. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A property that holds for every input. A violation is a finding, like a crash. */
#define REQUIRE(condition) ((condition) ? (void)0 : fuzz_fail(#condition, __FILE__, __LINE__))

static inline void fuzz_fail(const char *condition, const char *file, int line)
{
    fprintf(stderr, "%s:%d: does not hold: %s\n", file, line, condition);
    abort();
}

/* A parser that fails says why. */
static inline bool fuzz_accepted(int result, rf_error **err)
{
    rf_autoerror rf_error *error = RF_STEAL(*err);
    REQUIRE((result < 0) == (error != NULL));
    return result >= 0;
}

/* The input as a C string, which the caller frees. */
static inline char *fuzz_text(const uint8_t *data, size_t size)
{
    return memcpy(rf_alloc(size + 1), data, size);
}

/* Stores the bytes at `offset` of the scratch file `number`, and returns its path, which the caller frees. */
static inline char *fuzz_file(unsigned number, off_t offset, const uint8_t *data, size_t size)
{
    const char *directory = getenv("TMPDIR");
    char *path = rf_format("%s/richtfest-fuzz-%d-%u", directory ? directory : "/tmp", (int)getpid(), number);
    rf_autofd int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    REQUIRE(fd >= 0 && pwrite(fd, data, size, offset) == (ssize_t)size);
    return path;
}
