/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The files that `make install` puts below the program's prefix. */
#pragma once

/* The manual on a node, and in the Debian package. */
#define RF_DOCS "/usr/share/doc/richtfest/docs"

/* PREFIX/share/richtfest/NAME if this program is PREFIX/bin/richtfest and that path exists; else NULL. The prefix is
 * found at run time, so an installation can be moved. The caller frees it. */
char *rf_installed_path(const char *name);
