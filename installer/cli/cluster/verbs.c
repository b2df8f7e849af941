/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/cluster/verbs.h"

#include "postinstall/cluster/update.h"

const struct rf_rpc_verb rf_member_verbs[] = {
    {.name = "version", .handle = rf_verb_version},
    {.name = "fetch", .handle = rf_verb_fetch},
    {.name = "store", .handle = rf_verb_store},
    {.name = "update", .handle = rf_verb_update},
    {.name = "share", .handle = rf_verb_share},
    /* end */
    {0},
};
