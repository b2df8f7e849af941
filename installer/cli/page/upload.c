// SPDX-License-Identifier: GPL-3.0-or-later
#include "installer/cli/page/upload.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/model/pool_room.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>

enum { STALL_SECONDS = 60 }; /* Cockpit keeps the channel of a lost connection open while the session lasts */

static int check(const rf_node_model *model, const json_t *files, rf_error **err)
{
    uint64_t total = 0;
    for (size_t i = 0; i < json_array_size(files); i++) {
        const json_t *file = json_array_get(files, i);
        const char *name = rf_json_field(file, "name");
        if (!name[strspn(name, ".")] || strchr(name, '/') || strlen(name) > NAME_MAX ||
            rf_json_find(files, "name", name) != file)
            return rf_fail(err, RF_USAGE, "each upload needs a file name of its own, without a directory");
        if (rf_json_integer(file, "size", 0) <= 0)
            return rf_fail(err, RF_USAGE, "%s is empty", name);
        /* An ISO is copied within the volume. A VM may go to another pool, which the import checks. */
        total += (uint64_t)rf_json_integer(file, "size", 0) * (fnmatch("*.iso", name, FNM_CASEFOLD) == 0 ? 2 : 1);
    }
    const uint64_t left = rf_pool_room_left(model, RF_MAIN_POOL);
    rf_autofree char *needed = rf_size_text(total), *free_space = rf_size_text(left);
    return total <= left ? 0
                         : rf_fail(err, RF_BAD_MACHINE, "the upload needs %s, but the data volume has only %s to spare",
                                   needed, free_space);
}

static void report(const char *name, json_int_t done, json_int_t total)
{
    rf_autojson json_t *event =
        json_pack("{s:s+,s:s,s:s,s:I,s:I,s:s}", "step", "upload/", name, "title", name, "state",
                  done < total ? "progress" : "done", "done", done, "total", total, "unit", "bytes");
    json_dumpf(event, stdout, JSON_COMPACT);
    puts("");
    fflush(stdout);
}

static bool read_piece(char *buffer, size_t length)
{
    struct pollfd input = {STDIN_FILENO, POLLIN, 0};
    for (ssize_t got; length; buffer += got, length -= (size_t)got)
        if (TEMP_FAILURE_RETRY(poll(&input, 1, STALL_SECONDS * 1000)) <= 0 ||
            (got = read(STDIN_FILENO, buffer, length)) <= 0)
            return false;
    return true;
}

/* The space is allocated first, so that other writers see it as taken. */
static int receive(const char *directory, const char *name, json_int_t size, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/%s", directory, name), *buffer = rf_alloc(RF_MIB);
    rf_autofile FILE *file = fopen(path, "wxe");
    if (!file || (fallocate(fileno(file), 0, 0, size) < 0 && errno != EOPNOTSUPP))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", path);
    report(name, 0, size);
    for (json_int_t done = 0; done < size;) {
        const size_t length = (size_t)MIN(size - done, (json_int_t)RF_MIB);
        if (!read_piece(buffer, length))
            return rf_fail(err, RF_FAILED, "the upload of %s was interrupted; nothing was changed", name);
        if (fwrite(buffer, 1, length, file) != length || fflush(file) != 0)
            return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", path);
        report(name, done += (json_int_t)length, size);
    }
    return 0;
}

int rf_upload_receive(const rf_node_model *model, const json_t *files, struct rf_transfer *transfer, rf_error **err)
{
    if (rf_transfer_open(transfer, err) < 0 || check(model, files, err) < 0)
        return -1;
    fcntl(STDIN_FILENO, F_SETPIPE_SZ, (int)RF_MIB); /* fewer context switches, if it is a pipe */
    for (size_t i = 0; i < json_array_size(files); i++) {
        const json_t *file = json_array_get(files, i);
        if (receive(transfer->directory, rf_json_field(file, "name"), rf_json_integer(file, "size", 0), err) < 0)
            return -1;
    }
    return 0;
}
