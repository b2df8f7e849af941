/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/node_lock.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/model/record.h"

static void say(void *data, const char *holder)
{
    (void)data;
    fprintf(stderr,
            "richtfest: waiting for %s, which holds the node lock; press Ctrl-C to cancel. To follow the service: "
            "journalctl -fu richtfest-apply\n",
            holder);
}

int rf_node_lock(const char *directory, const char *what, struct rf_lock *ret_lock, bool *ret_waited, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/%s", directory, rf_record_file(RF_LOCK_NODE));
    if (rf_make_dirs(directory, 0700, err) < 0)
        return -1;
    return rf_lock_take(path, what, say, NULL, ret_lock, ret_waited, err);
}

int rf_node_lock_try(const char *directory, const char *what, struct rf_lock *ret_lock, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/%s", directory, rf_record_file(RF_LOCK_NODE));
    return rf_make_dirs(directory, 0700, err) < 0 ? -1 : rf_lock_try(path, what, ret_lock, err);
}
