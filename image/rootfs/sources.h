/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The apt sources of the finished node and guests. The build host's own are often unreachable from a server. */
#pragma once

#include "base/core/error.h"

#include <time.h>

#define RF_DEBIAN_ARCHIVE "http://deb.debian.org/debian"
#define RF_DEBIAN_SECURITY "http://deb.debian.org/debian-security"
#define RF_DEBIAN_KEYRING "/usr/share/keyrings/debian-archive-keyring.gpg"

/* Returns sources.list lines for Debian's public archives of `suite`. `security`, unless NULL, replaces the public
 * security archive. The caller frees the result. */
char *rf_sources_public(const char *suite, const char *security);

/* Returns `sources`, with non-free-firmware and contrib added to each line on request. The caller frees the result. */
char *rf_sources_for_node(const char *sources, bool firmware, bool contrib);

/* Replaces /etc/apt/sources.list below `root`. */
int rf_sources_install(const char *root, const char *sources, time_t date, rf_error **err);
