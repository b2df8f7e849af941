/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The archive of `richtfest report`. */
#pragma once

#include "base/run/command.h"

/* What the archive contains, and which of that is personal data. It is also the archive's README.txt. */
extern const char rf_bug_report_notice[];

/* Collects this machine's description and logs, without secrets, as a tar.gz in ret_archive->out. A part that cannot be
 * collected holds the reason instead. */
int rf_bug_report(rf_runner *runner, struct rf_result *ret_archive, rf_error **err);
