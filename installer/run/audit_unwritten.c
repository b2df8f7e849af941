/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/audit_unwritten.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "installer/run/audit.h"

#include <sys/stat.h>

/* The first survives a reboot, and usually fits on a full disk because it is empty. */
static const char *const marks[] = {RF_STATE_DIR "/audit.unwritten", RF_RUN_DIR "/audit.unwritten"};

void rf_audit_unwritten_mark(void)
{
    rf_make_dirs(RF_RUN_DIR, 0700, NULL);
    for (size_t i = 0; i < RF_COUNT(marks); i++)
        if (!rf_exists(marks[i]))
            rf_write_file(marks[i], "", 0, 0600, NULL);
}

static char *loss(void)
{
    struct stat status;
    if (stat(marks[0], &status) < 0 && stat(marks[1], &status) < 0)
        return NULL;
    rf_autofree char *date = rf_date_text(status.st_mtime);
    return rf_format("the audit log could not be written, and may lack actions from %s on", date);
}

char *rf_audit_unwritten(void)
{
    rf_autofree char *text = loss();
    return text ? rf_format("%s; check the free space of " RF_STATE_DIR
                            ", then run 'sudo richtfest audit --acknowledge' on the node",
                            text)
                : NULL;
}

void rf_audit_unwritten_acknowledge(void)
{
    rf_autofree char *text = loss(), *message = rf_format("acknowledged that %s", text ?: "");
    if (!text || !rf_audit_record(NULL, "loss-acknowledged", message))
        return;
    for (size_t i = 0; i < RF_COUNT(marks); i++)
        rf_remove_file(marks[i], NULL);
}
