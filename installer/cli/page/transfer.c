// SPDX-License-Identifier: GPL-3.0-or-later
#include "installer/cli/page/transfer.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/storage/pool.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

int rf_transfer_open(struct rf_transfer *transfer, rf_error **err)
{
    rf_autofree char *directory = rf_strdup(RF_TRANSFER_DIR "/XXXXXX");
    if (rf_pool_unmounted(""))
        return rf_fail(err, RF_BAD_MACHINE, "the data volume is not mounted; see 'richtfest status'");
    if (rf_make_dirs(RF_TRANSFER_DIR, 0700, err) < 0)
        return -1;
    if (!mkdtemp(directory))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create a directory in " RF_TRANSFER_DIR);
    *transfer = (struct rf_transfer){.lock = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    transfer->directory = RF_STEAL(directory);
    return flock(transfer->lock, LOCK_EX) < 0
               ? rf_fail_errno(err, RF_FAILED, errno, "cannot lock %s", transfer->directory)
               : 0;
}

void rf_transfer_close(struct rf_transfer *transfer)
{
    if (!transfer->directory)
        return;
    rf_remove_tree(transfer->directory, NULL);
    close(transfer->lock);
    free(RF_STEAL(transfer->directory));
}
