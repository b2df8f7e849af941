/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/cache/artefact_release.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/version.h"
#include "image/cache/artefact_version.h"

#include <dirent.h>
#include <string.h>

enum { RECORD_MAX = 64 << 10 };

#define RECORD "release.json" /* in the piece: the release, with "name", "sha256", "major" and "pinned" */

/* Without a SHA-256, if the release has none yet. */
static char **mirrors_of(const json_t *release)
{
    const json_t *listed = json_object_get(release, "mirrors");
    char **mirrors = rf_alloc((json_array_size(listed) + 1) * sizeof(*mirrors));
    for (size_t i = 0; i < json_array_size(listed); i++)
        mirrors[i] = rf_strdup(json_string_value(json_array_get(listed, i)) ?: "");
    return mirrors;
}

static struct rf_artefact artefact_of(const struct rf_followed *followed, const json_t *release)
{
    const struct rf_artefact *pin = followed->artefact;
    const char *format = followed->app ? "tar.gz" : "zip", *version = rf_json_string(release, "version");
    return (struct rf_artefact){.name = rf_strdup(pin->name),
                                .title = rf_strdup(pin->title),
                                .licence = rf_strdup(pin->licence),
                                .version = rf_strdup(version),
                                .file = rf_format("%s-%s.%s", pin->name, version, format),
                                .url = rf_strdup(rf_json_string(release, "url")),
                                .mirrors = mirrors_of(release),
                                .sha256 = rf_strdup(rf_json_string(release, "sha256")),
                                .signed_sha512 = rf_strdup(rf_json_string(release, "sha512")),
                                .pinned = rf_strdup(rf_json_string(release, "pinned")),
                                .format = rf_strdup(format),
                                .strip = 1,
                                .size = pin->size};
}

static void adopt(const struct rf_followed *followed, const json_t *record)
{
    const struct rf_artefact newer = artefact_of(followed, record);
    rf_artefact_clear(followed->artefact);
    *followed->artefact = newer;
}

static bool supersedes(const json_t *record, const struct rf_followed *followed)
{
    const char *version = rf_json_string(record, "version");
    return rf_json_is(record, "name", followed->artefact->name) &&
           rf_json_integer(record, "major", -1) == followed->major && rf_version_is_final(version) &&
           rf_json_string(record, "url") && rf_json_string(record, "sha256") && rf_json_string(record, "sha512") &&
           rf_version_compare(version, followed->artefact->version) > 0;
}

void rf_artefact_use_cached(const struct rf_artefact_store *store, const rf_feed *feed,
                            const struct rf_followed *followed)
{
    rf_autodir DIR *cache = opendir(store->cache);
    for (struct dirent *entry; cache && (entry = readdir(cache));) {
        rf_autofree char *path = rf_format("%s/%s/" RECORD, store->cache, entry->d_name);
        rf_autojson json_t *record = rf_exists(path) ? rf_json_load(path, RECORD_MAX, NULL) : NULL;
        if (supersedes(record, followed) && rf_feed_confirm(feed, followed->app, record, NULL) == 0)
            adopt(followed, record);
    }
}

int rf_artefact_drop_refused(const struct rf_artefact_store *store, const rf_feed *feed,
                             const struct rf_followed *followed, rf_error **err)
{
    RF_CLEANUP(rf_piece_clear) struct rf_piece piece = {0};
    if (!followed->artefact->signed_sha512)
        return 0;
    rf_artefact_piece(store, followed->artefact, &piece);
    rf_autofree char *path = rf_piece_path(&piece, RECORD);
    rf_autojson json_t *record = rf_json_load(path, RECORD_MAX, NULL);
    if (rf_feed_confirm(feed, followed->app, record, err) == 0)
        return 0;
    rf_remove_tree(piece.path, NULL);
    return rf_wrap(err, "the cached release %s is refused", followed->artefact->version);
}

int rf_artefact_drop_damaged(struct rf_artefact_store *store, const struct rf_artefact *artefact,
                             struct rf_step_env *env, rf_error **err)
{
    RF_CLEANUP(rf_piece_clear) struct rf_piece piece = {0};
    rf_autoerror rf_error *error = NULL;
    if (!artefact->signed_sha512 || rf_artefact_fetch(store, artefact, env, &error) == 0)
        return 0;
    rf_artefact_piece(store, artefact, &piece);
    rf_remove_tree(piece.path, NULL);
    return rf_fail_from(err, RF_FAILED, error, "the cached release %s is damaged, and cannot be replaced",
                        artefact->version);
}

int rf_artefact_use_release(struct rf_artefact_store *store, const struct rf_followed *followed, const json_t *release,
                            struct rf_step_env *env, rf_error **err)
{
    RF_CLEANUP(rf_artefact_clear) struct rf_artefact newer = artefact_of(followed, release);
    RF_CLEANUP(rf_piece_clear) struct rf_piece piece = {0};
    char sha256[RF_SHA256_HEX];
    bool openpgp = false;
    if (rf_artefact_fetch_unpinned(store, &newer, env, sha256, &openpgp, err) < 0)
        return -1;
    newer.sha256 = rf_strdup(sha256);
    rf_artefact_piece(store, &newer, &piece);
    rf_autofree char *archive = rf_piece_path(&piece, newer.file), *path = rf_piece_path(&piece, RECORD);
    /* An old release has a valid signature too, whatever version the server announces for it. */
    if (rf_artefact_confirm_nextcloud(env->runner, followed->app, &newer, archive, err) < 0) {
        rf_remove_tree(piece.path, NULL);
        return -1;
    }
    rf_autofree char *today = rf_artefact_today();
    rf_autojson json_t *record = json_pack("{s:s,s:s,s:i,s:s}", "name", newer.name, "sha256", sha256, "major",
                                           (int)followed->major, "pinned", today);
    json_object_update(record, (json_t *)release);
    rf_autofree char *text = rf_json_text(record);
    if (rf_write_file(path, text, strlen(text), 0644, err) < 0)
        return -1;
    adopt(followed, record);
    return 0;
}
