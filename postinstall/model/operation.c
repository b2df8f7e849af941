/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/operation.h"

#include "postinstall/model/placement.h"

#include <string.h>

enum {
    HERE = RF_PLACEMENT(RF_GUEST_HERE),
    MOVING = RF_PLACEMENT(RF_GUEST_MOVING),
    LOST = RF_PLACEMENT(RF_GUEST_LOST),
    AWAY = RF_PLACEMENT_AWAY,
    UNSURE = RF_PLACEMENT_UNSURE,
};

static const char letters[] = ".pwr"; /* run, preempt, wait, refuse */

/*
 * The columns are in the order of the rows, in four groups: read, change, power, replace.
 *
 * A running restore or recovery refuses instead of making others wait, because it needs the node lock. An operation
 * without refused placements checks the placement itself. An interrupted upgrade leaves a guest that is in use, so
 * its backups go on.
 */
/* clang-format off */
const struct rf_operation_rules rf_operations[RF_OPERATIONS] = {
    [RF_OP_BACKUP]    = {"backup",    "backup run",      "www wwwrw .. wwwwr.w", NULL,                   UNSURE | LOST,
                         RF_FAILED},
    [RF_OP_EXPORT]    = {"export",    "guest export",    "www wwwrw .. wwwwr.w", NULL,                   AWAY,
                         RF_FAILED},
    [RF_OP_REPLICATE] = {"replicate", "guest replicate", "wpw ppppp .. ppppp.p", NULL,                   ~HERE,
                         RF_FAILED},
    [RF_OP_SNAPSHOT]  = {"snapshot",  "guest snapshot",  "www wwwww ww wwwwwww", NULL,                   AWAY,
                         RF_FAILED},
    [RF_OP_ROLLBACK]  = {"rollback",  "guest rollback",  "www wwwww ww wwwwwww", "rrr r.rrr r. ...r...", UNSURE,
                         RF_FAILED},
    [RF_OP_RESIZE]    = {"resize",    "guest resize",    "www wwwww ww wwwwwww", NULL,                   AWAY,
                         RF_FAILED},
    [RF_OP_UPGRADE]   = {"upgrade",   "guest upgrade",   "www wwwww ww wwwwwww", "... r.r.r .. ...r...", UNSURE,
                         RF_BAD_MACHINE},
    [RF_OP_APPLY]     = {"apply",     "apply",           "www wwwww ww wwwwwww", NULL,                   0, RF_FAILED},
    [RF_OP_START]     = {"start",     "guest start",     "www wwwww ww wwwwwww", NULL,                   0, RF_FAILED},
    [RF_OP_SHUTDOWN]  = {"shutdown",  "guest shutdown",  "www wwwww ww wwwwwww", NULL,                   UNSURE,
                         RF_FAILED},
    [RF_OP_RESTORE]   = {"restore",   "backup restore",  "rrr rrrrr r. rrrrrrr", "rrr rrrrr r. ...r...", UNSURE,
                         RF_FAILED},
    [RF_OP_IMPORT]    = {"import",    "guest import",    "www wwwww ww wwwwwww", "rrr rrrrr r. ...r...", UNSURE,
                         RF_FAILED},
    [RF_OP_DELETE]    = {"delete",    "guest delete",    "www wwwww ww wwwwwww", NULL,                   MOVING,
                         RF_FAILED},
    [RF_OP_MOVE]      = {"move",      "guest move",      "rrr rrrrr rr rrrrrrr", NULL,                   0,
                         RF_BAD_MACHINE},
    [RF_OP_FAILOVER]  = {"failover",  "guest failover",  "www wwwww ww wwwwwww", NULL,                   0,
                         RF_BAD_MACHINE},
    [RF_OP_ABANDON]   = {"abandon",   "guest abandon",   "www wwwww ww wwwwwww", NULL,                   0, RF_FAILED},
    [RF_OP_RECOVER]   = {"recover",   "guest recover",   "rrr rrrrr rr rrrrrrr", NULL,                   MOVING,
                         RF_BAD_MACHINE},
};

const char rf_live_restore_row[] = "rrr rrrr. .. ...r...";
/* clang-format on */

enum rf_verdict rf_verdict_in(const char *row, enum rf_operation second)
{
    for (unsigned column = 0;; row++)
        if (*row != ' ' && column++ == second)
            return (enum rf_verdict)(strchr(letters, *row) - letters);
}

enum rf_operation rf_operation_named(const char *name)
{
    enum rf_operation operation = 0;
    while (operation < RF_OPERATIONS && !(name && strcmp(rf_operations[operation].name, name) == 0))
        operation++;
    return operation;
}
