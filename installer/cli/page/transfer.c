// SPDX-License-Identifier: GPL-3.0-or-later
#include "installer/cli/page/transfer.h"

#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/storage/pool.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

static int lock_directory(const char *path, int mode)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || flock(fd, mode) == 0)
        return fd;
    close(fd);
    return -1;
}

/* Those of killed commands would take the space that their repetition needs. */
static void remove_leftovers(void)
{
    for (rf_autolisting entry = rf_list_directory(RF_TRANSFER_DIR); rf_listing_next(&entry);) {
        rf_autofd int unused = lock_directory(entry.path, LOCK_EX | LOCK_NB);
        if (unused >= 0)
            rf_remove_tree(entry.path, NULL);
    }
}

int rf_transfer_open(struct rf_transfer *transfer, rf_error **err)
{
    rf_autofree char *directory = rf_strdup(RF_TRANSFER_DIR "/XXXXXX");
    if (rf_pool_unmounted(""))
        return rf_fail(err, RF_BAD_MACHINE, "the data volume is not mounted; see 'richtfest status'");
    if (rf_make_dirs(RF_TRANSFER_DIR, 0700, err) < 0)
        return -1;
    rf_autofd int alone = lock_directory(RF_TRANSFER_DIR, LOCK_EX);
    if (alone >= 0)
        remove_leftovers();
    if (!mkdtemp(directory))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create a directory in " RF_TRANSFER_DIR);
    *transfer = (struct rf_transfer){.lock = lock_directory(directory, LOCK_EX)};
    transfer->directory = RF_STEAL(directory);
    return transfer->lock < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot lock %s", transfer->directory) : 0;
}

void rf_transfer_close(struct rf_transfer *transfer)
{
    if (!transfer->directory)
        return;
    rf_remove_tree(transfer->directory, NULL);
    close(transfer->lock);
    free(RF_STEAL(transfer->directory));
}
