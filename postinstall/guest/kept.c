/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/kept.h"

#include "base/core/memory.h"
#include "postinstall/guest/exported_firmware.h"
#include "postinstall/model/lineage.h"

#include <stdio.h>

void rf_kept_describe(const rf_node_model *model, const char *name, const char *disk)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoerror rf_error *why = NULL;
    if (rf_lineage_export(model, name, disk, &why) == 0 &&
        rf_exported_firmware_write(runner, model, name, disk, true, &why) >= 0)
        return;
    rf_autofree char *text = rf_error_text(why);
    fprintf(stderr, "richtfest: warning: %s is kept without its lineage, UEFI variables or TPM state: %s\n", disk,
            text);
}
