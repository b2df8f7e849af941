/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Asks Nextcloud's update server and app store for the latest releases, and verifies their signatures. A recipe's
 * directory configures this with releases.json, release-key.pem and app-authority.pem.
 *
 * A release is {"version", "url", "sha512", "signature"}, for an app also "certificate", and is owned by the caller.
 * The server's also has "mirrors", and perhaps the day "end_of_support". The signature covers only "sha512", so the
 * version must be confirmed inside the archive. RF_FAILED: the publisher gave no usable answer. RF_BAD_MACHINE: it
 * offered a release that must be refused.
 */
#pragma once

#include "base/core/json.h"

typedef struct rf_feed rf_feed;

/* Whether that recipe follows its publisher. */
bool rf_feed_exists(const char *recipe_directory);

/* Reads the configuration; contacts nobody. NULL after a failure. */
rf_feed *rf_feed_open(const char *recipe_directory, rf_error **err);
void rf_feed_free(rf_feed *feed);
RF_GUARD(rf_feed, rf_feed_free);
#define rf_autofeed RF_CLEANUP(rf_guard_rf_feed)

/* The latest server release, a ZIP file, with the major version of `known`. One older than `known` is refused. */
json_t *rf_feed_server(rf_feed *feed, const char *known, rf_error **err);

/* Fetches the app store's catalog for the server version `platform`, and the revocation list; only once. */
int rf_feed_load_store(rf_feed *feed, const char *platform, rf_error **err);

/* Whether the publisher has signed the loaded revocation list. */
int rf_feed_check_revocations(const rf_feed *feed, rf_error **err);

/* The latest release of an app, a tar.gz file, for the server version `platform`, which must be the same in every call.
 * Returns 1 and sets *ret_release if it is newer than `known`, 0 if it is not or the store does not have the app. */
int rf_feed_app(rf_feed *feed, const char *platform, const char *app, const char *known, json_t **ret_release,
                rf_error **err);

/* Whether a release from an earlier run is signed by today's keys and, once the store is loaded, not
 * revoked. `app` is NULL for the server. Contacts nobody. */
int rf_feed_confirm(const rf_feed *feed, const char *app, const json_t *release, rf_error **err);

/* The file in the archive of an app, or of the server if `app` is NULL, that has its version. The caller frees it. */
char *rf_feed_version_file(const char *app);

/* The version in that file's text, with any suffix, or NULL. The caller frees it. */
char *rf_feed_version_in(const char *app, const char *text);
