/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Value formats of the `backup` section. */
#pragma once

#include "profiles/schema/schema.h"

extern const struct rf_pattern rf_pattern_repository, rf_pattern_hours;
extern const struct rf_choice rf_prune_choices[], rf_test_choices[], rf_restore_choices[];

/* Whether two valid repositories differ only in spelling, such as a final slash, capitals or a default port. */
bool rf_repository_same(const char *first, const char *second);

/* The domain of a valid S3 repository's host, which the caller frees; NULL for another kind of repository. */
char *rf_repository_s3_provider(const char *repository);

/* In lower case; "" for a path. The caller frees it. */
char *rf_repository_host(const char *repository);

/* The TCP port of its server; 0 for a path. */
unsigned rf_repository_port(const char *repository);
