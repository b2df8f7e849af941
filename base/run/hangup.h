/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Outliving a dropped SSH session. */
#pragma once

/* From now on, neither SIGHUP nor a write to a closed terminal or pipe ends this process. */
void rf_survive_hangup(void);
