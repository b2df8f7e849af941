/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/cache/artefact_store.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/http/download.h"
#include "base/http/fetch.h"
#include "base/http/signature_fetch.h"
#include "base/tools/signature.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

/* Two: a build without network waits for each publisher once. */
enum { ATTEMPTS = 2, PAUSE_MAX = 4, TRANSFER_SECONDS = 3600 };

void rf_artefact_store_clear(struct rf_artefact_store *store)
{
    for (size_t i = 0; i < store->dead_count; i++)
        free(store->dead[i]);
    free(store->dead);
    store->dead = NULL;
    store->dead_count = 0;
}

const char *rf_artefact_state_name(enum rf_artefact_state state)
{
    static const char *const names[] = {[RF_ARTEFACT_READY] = "ready",
                                        [RF_ARTEFACT_BY_HAND] = "by hand",
                                        [RF_ARTEFACT_ABSENT] = "absent",
                                        [RF_ARTEFACT_UNPINNED] = "unpinned"};
    return names[state];
}

static void seal(const struct rf_artefact_store *store, const struct rf_artefact *artefact, const char *sha256,
                 struct rf_piece *ret_piece)
{
    rf_autofree char *name = rf_format("artefact-%s", artefact->name);
    *ret_piece = (struct rf_piece){0};
    rf_key_add(&ret_piece->key, "file", artefact->file);
    rf_key_add(&ret_piece->key, "sha256", sha256);
    rf_piece_seal(ret_piece, store->cache, name);
}

void rf_artefact_piece(const struct rf_artefact_store *store, const struct rf_artefact *artefact,
                       struct rf_piece *ret_piece)
{
    seal(store, artefact, artefact->sha256, ret_piece);
}

char *rf_artefact_path(const struct rf_artefact_store *store, const struct rf_artefact *artefact)
{
    RF_CLEANUP(rf_piece_clear) struct rf_piece piece = {0};
    rf_artefact_piece(store, artefact, &piece);
    return rf_piece_path(&piece, artefact->file);
}

static char *by_hand(const struct rf_artefact_store *store, const struct rf_artefact *artefact)
{
    rf_autofree char *path = store->folder ? rf_format("%s/%s", store->folder, artefact->file) : NULL;
    return path && rf_exists(path) ? RF_STEAL(path) : NULL;
}

enum rf_artefact_state rf_artefact_look(const struct rf_artefact_store *store, const struct rf_artefact *artefact)
{
    if (!artefact->sha256)
        return RF_ARTEFACT_UNPINNED;
    RF_CLEANUP(rf_piece_clear) struct rf_piece piece = {0};
    rf_artefact_piece(store, artefact, &piece);
    rf_autofree char *cached = rf_piece_path(&piece, artefact->file);
    if (rf_exists(cached))
        return RF_ARTEFACT_READY;
    rf_autofree char *file = by_hand(store, artefact);
    return file ? RF_ARTEFACT_BY_HAND : RF_ARTEFACT_ABSENT;
}

char *rf_artefact_advice(const struct rf_artefact_store *store, const struct rf_artefact *artefact)
{
    rf_autofree char *shown = rf_url_public(artefact->url);
    return rf_format("%s, or place %s in %s", shown, artefact->file, store->folder);
}

/* "https://host:port" of a URL: what answers or does not. */
static char *host_of(const char *url)
{
    const char *host = strstr(url, "://");
    return strndup(url, host ? (size_t)(host + 3 - url) + strcspn(host + 3, "/?#") : strlen(url));
}

/* Unreachable hosts are remembered, so that a build without network does not wait once for each file. */
static void mark_dead(void *data, const char *url)
{
    struct rf_artefact_store *store = data;
    *(char **)rf_array_add(&store->dead, &store->dead_count, sizeof(char *)) = host_of(url);
}

static int refuse_dead(const struct rf_artefact_store *store, const char *url, rf_error **err)
{
    rf_autofree char *host = host_of(url), *shown = rf_url_host(url);
    for (size_t i = 0; i < store->dead_count; i++)
        if (strcmp(store->dead[i], host) == 0)
            return rf_fail(err, RF_FAILED, "%s is unreachable", shown);
    return 0;
}

static void tell(void *data, uint64_t done, uint64_t total)
{
    if (done)
        rf_step_progress(data, done, total, "bytes");
}

static int refuse_unsigned(const char *from, rf_error **err)
{
    return rf_fail(err, RF_BAD_MACHINE, "%s does not match the publisher's signature; file rejected", from);
}

static int check_signed_sum(const struct rf_artefact *artefact, const char *path, const char *from, rf_error **err)
{
    char sha512[RF_SHA512_HEX];
    if (rf_sha512_file(path, sha512, err) < 0)
        return -1;
    if (strcmp(sha512, artefact->signed_sha512) != 0)
        return refuse_unsigned(from, err);
    return 0;
}

/* The right bytes, or what is wrong with them. Without a checksum in the manifest: any, and which. */
static int check_sum(const struct rf_artefact *artefact, const char *path, const char *from,
                     char ret_sha256[RF_SHA256_HEX], rf_error **err)
{
    if (rf_sha256_file(path, ret_sha256, NULL, NULL, err) < 0 ||
        (artefact->signed_sha512 && check_signed_sum(artefact, path, from, err) < 0))
        return -1;
    if (!artefact->sha256 || strcmp(ret_sha256, artefact->sha256) == 0)
        return 0;
    return rf_fail(err, RF_FAILED, "the checksum of %s is wrong (SHA-256 %s instead of %s); file rejected", from,
                   ret_sha256, artefact->sha256);
}

/* One attempt to fill the new piece. */
struct attempt {
    struct rf_artefact_store *store;
    const struct rf_artefact *artefact;
    struct rf_step_env *env;
    char *file, *signature; /* in the new piece */
    char sha256[RF_SHA256_HEX];
    char *tried; /* why each place failed */
    bool forged; /* a file did not match the publisher's signature */
};

static void clear_attempt(struct attempt *attempt)
{
    free(attempt->file);
    free(attempt->signature);
    free(attempt->tried);
}

static void note_failure(struct attempt *attempt, rf_error *error)
{
    rf_autofree char *why = rf_error_text(error);
    attempt->forged |= attempt->artefact->signed_sha512 && rf_error_code(error) == RF_BAD_MACHINE;
    rf_error_free(error);
    rf_append(&attempt->tried, "%s%s", attempt->tried ? "; " : "", why);
}

static bool take_by_hand(struct attempt *attempt)
{
    rf_autofree char *path = by_hand(attempt->store, attempt->artefact);
    rf_error *error = NULL;
    if (!path)
        return false;
    if (rf_copy_file(path, attempt->file, 0644, tell, attempt->env, &error) == 0 &&
        check_sum(attempt->artefact, attempt->file, path, attempt->sha256, &error) == 0) {
        rf_autofree char *signature = rf_format("%s.asc", path);
        if (rf_exists(signature))
            rf_copy_file(signature, attempt->signature, 0644, NULL, NULL, NULL);
        return true;
    }
    note_failure(attempt, error);
    return false;
}

static int download_pinned(struct attempt *attempt, const char *url, rf_error **err)
{
    const char *const urls[] = {url, NULL};
    const struct rf_download download = {.urls = urls,
                                         .sha256 = attempt->artefact->sha256,
                                         .sha512 = attempt->artefact->signed_sha512,
                                         .path = attempt->file,
                                         .max = attempt->artefact->size,
                                         .pause_max = PAUSE_MAX,
                                         .seconds = ATTEMPTS * TRANSFER_SECONDS,
                                         .attempts = ATTEMPTS,
                                         .on_unreachable = mark_dead,
                                         .data = attempt->store};
    enum rf_fetch_fault fault;
    rf_autofree char *shown = rf_url_public(url);
    if (rf_download(&download, attempt->env, &fault, err) < 0) {
        if (download.sha256 || fault != RF_FETCH_WRONG)
            return -1;
        rf_error_free(RF_STEAL(*err));
        return refuse_unsigned(shown, err);
    }
    if (download.sha256)
        snprintf(attempt->sha256, sizeof(attempt->sha256), "%s", download.sha256);
    else if (rf_sha256_file(attempt->file, attempt->sha256, NULL, NULL, err) < 0)
        return -1;
    if (chmod(attempt->file, 0644) < 0) /* like every other file in the cache */
        return rf_fail_errno(err, RF_FAILED, errno, "cannot set the permissions of %s", attempt->file);
    return 0;
}

/* Never resumed: without a checksum, nothing would reveal that the parts are from different files. */
static int download_unpinned(struct attempt *attempt, const char *url, rf_error **err)
{
    rf_autofd int fd = open(attempt->file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (fd < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", attempt->file);
    const struct rf_fetch fetch = {.url = url,
                                   .max = attempt->artefact->size,
                                   .seconds = TRANSFER_SECONDS,
                                   .attempts = ATTEMPTS,
                                   .pause_max = PAUSE_MAX,
                                   .progress = tell,
                                   .data = attempt->env};
    if (rf_fetch_file(&fetch, fd, NULL, err) < 0) {
        if (rf_error_code(*err) == RF_FAILED)
            mark_dead(attempt->store, url);
        return -1;
    }
    if (fsync(fd) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", attempt->file);
    rf_autofree char *shown = rf_url_public(url);
    return check_sum(attempt->artefact, attempt->file, shown, attempt->sha256, err);
}

static bool take_url(struct attempt *attempt, const char *url)
{
    rf_error *error = NULL;
    if (refuse_dead(attempt->store, url, &error) == 0 &&
        (attempt->artefact->sha256 || attempt->artefact->signed_sha512 ? download_pinned
                                                                       : download_unpinned)(attempt, url, &error) == 0)
        return true;
    note_failure(attempt, error);
    return false;
}

static bool take_any(struct attempt *attempt)
{
    const struct rf_artefact *artefact = attempt->artefact;
    if (take_by_hand(attempt))
        return true;
    if (attempt->store->mirror) {
        rf_autofree char *url = rf_format("%s/%s", attempt->store->mirror, artefact->file);
        if (take_url(attempt, url))
            return true;
    }
    if (take_url(attempt, artefact->url))
        return true;
    for (size_t i = 0; artefact->mirrors[i]; i++)
        if (take_url(attempt, artefact->mirrors[i]))
            return true;
    return false;
}

static int check_signature(rf_runner *runner, const struct rf_artefact_store *store, const struct rf_artefact *artefact,
                           const char *signature, const char *file, char **ret_why, rf_error **err)
{
    return rf_signature_check(runner,
                              &(struct rf_signature){.file = file,
                                                     .name = artefact->file,
                                                     .signature = signature,
                                                     .keys = store->keys,
                                                     .fingerprint = artefact->signature_key},
                              ret_why, err);
}

char *rf_artefact_checks(const struct rf_artefact_store *store, const struct rf_artefact *artefact, rf_runner *runner)
{
    if (artefact->signed_sha512)
        return rf_strdup("the publisher's signature");
    if (!artefact->signature_key)
        return rf_strdup("SHA-256; no signature is configured");
    rf_autofree char *why = rf_signature_hindrance(runner, store->keys, artefact->signature_key);
    return why ? rf_format("SHA-256 only; cannot check the optional OpenPGP signature (%s)", why)
               : rf_format("SHA-256 and the signature of %s", artefact->signature_key);
}

static void say_unchecked(const struct attempt *attempt, const char *why)
{
    rf_step_note(attempt->env, "the signature of %s was not checked (%s)", attempt->artefact->file, why);
}

/* As rf_signature_check; fetches the signature where it did not come with the file. */
static int check_new_signature(struct attempt *attempt, char **ret_why, rf_error **err)
{
    const struct rf_artefact *artefact = attempt->artefact;
    if (!artefact->signature_key)
        return 0;
    rf_autoerror rf_error *error = NULL;
    const char *url = artefact->signature_url;
    if (!rf_exists(attempt->signature) && refuse_dead(attempt->store, url, &error) == 0 &&
        rf_signature_fetch(url, attempt->signature, ATTEMPTS, &error) < 0 && rf_error_code(error) == RF_FAILED)
        mark_dead(attempt->store, url);
    const int good = check_signature(attempt->env->runner, attempt->store, artefact, attempt->signature, attempt->file,
                                     ret_why, err);
    rf_autofree char *cause = rf_error_text(error);
    if (good == 0 && cause)
        rf_append(ret_why, "; %s", cause);
    return good;
}

static int fill(struct attempt *attempt, bool *ret_signed, rf_error **err)
{
    rf_autofree char *why = NULL;
    if (!take_any(attempt))
        return rf_fail(err, attempt->forged ? RF_BAD_MACHINE : RF_FAILED, "%s", attempt->tried);
    const int good = check_new_signature(attempt, &why, err);
    if (why)
        say_unchecked(attempt, why);
    *ret_signed = good > 0;
    return good < 0 ? -1 : 0;
}

static int begin(struct attempt *attempt, const struct rf_piece *piece, rf_error **err)
{
    attempt->file = rf_piece_new_path(piece, attempt->artefact->file);
    attempt->signature = rf_format("%s.asc", attempt->file);
    return rf_piece_begin(piece, err);
}

/* Repairing a piece keeps its other files. */
static int store_file(const struct rf_piece *piece, const char *file, const char *cached, rf_error **err)
{
    if (!rf_piece_done(piece))
        return rf_piece_commit(piece, err);
    if (rename(file, cached) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot replace %s", cached);
    rf_piece_abandon(piece);
    return 0;
}

int rf_artefact_fetch(struct rf_artefact_store *store, const struct rf_artefact *artefact, struct rf_step_env *env,
                      rf_error **err)
{
    if (!artefact->sha256)
        return rf_fail(err, RF_FAILED,
                       "the manifest has no checksum for it; enter the publisher's checksum there, or run `richtfest "
                       "artefact fetch --pin %s` to record that of the current download",
                       artefact->name);
    RF_CLEANUP(rf_piece_clear) struct rf_piece piece = {0};
    RF_CLEANUP(clear_attempt) struct attempt attempt = {.store = store, .artefact = artefact, .env = env};
    rf_artefact_piece(store, artefact, &piece);
    rf_autofree char *cached = rf_piece_path(&piece, artefact->file);
    if (rf_piece_done(&piece) && check_sum(artefact, cached, cached, attempt.sha256, NULL) == 0)
        return 0;
    bool is_signed;
    if (begin(&attempt, &piece, err) < 0)
        return -1;
    if (fill(&attempt, &is_signed, err) < 0 || store_file(&piece, attempt.file, cached, err) < 0) {
        rf_piece_abandon(&piece);
        return -1;
    }
    return 0;
}

/* Under the key of the checksum that it turned out to have. A piece is made in one place whatever its key. */
static int keep(const struct attempt *attempt, rf_error **err)
{
    RF_CLEANUP(rf_piece_clear) struct rf_piece piece = {0};
    seal(attempt->store, attempt->artefact, attempt->sha256, &piece);
    return rf_piece_commit(&piece, err);
}

int rf_artefact_fetch_unpinned(struct rf_artefact_store *store, const struct rf_artefact *artefact,
                               struct rf_step_env *env, char ret_sha256[RF_SHA256_HEX], bool *ret_signed,
                               rf_error **err)
{
    RF_CLEANUP(rf_piece_clear) struct rf_piece piece = {0};
    RF_CLEANUP(clear_attempt) struct attempt attempt = {.store = store, .artefact = artefact, .env = env};
    seal(store, artefact, "", &piece);
    if (begin(&attempt, &piece, err) < 0)
        return -1;
    if (fill(&attempt, ret_signed, err) < 0 || keep(&attempt, err) < 0) {
        rf_piece_abandon(&piece);
        return -1;
    }
    memcpy(ret_sha256, attempt.sha256, RF_SHA256_HEX);
    return 0;
}

int rf_artefact_verify(const struct rf_artefact_store *store, const struct rf_artefact *artefact, rf_runner *runner,
                       char **ret_note, rf_error **err)
{
    char sha256[RF_SHA256_HEX];
    rf_autofree char *path = rf_artefact_path(store, artefact), *signature = rf_format("%s.asc", path);
    rf_autofree char *why = NULL;
    if (check_sum(artefact, path, path, sha256, err) < 0)
        return rf_wrap(err, "the cached file is damaged; 'richtfest artefact fetch %s' replaces it", artefact->name);
    if (!artefact->signature_key) {
        *ret_note = rf_strdup(artefact->signed_sha512 ? "the checksum is the one that the publisher signed"
                                                      : "the checksum is correct; no signature is configured");
        return 0;
    }
    const int good = check_signature(runner, store, artefact, signature, path, &why, err);
    if (good < 0)
        return -1;
    *ret_note = good ? rf_strdup("the checksum and the signature are correct")
                     : rf_format("the checksum is correct; the signature was not checked (%s)", why);
    return 0;
}
