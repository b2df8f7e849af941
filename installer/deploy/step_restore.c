/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The backup of the node's identity (installer/system/identity.h), fetched, compared with its checksum and opened before the first write: a server with
 * another identity than it should have is not what was asked for. Neither the file at the URL nor the ISO has the keys in the clear: the one
 * is encrypted, the other carries what opens it. The step `state` writes it.
 */
#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/http/fetch.h"
#include "image/medium/region.h"
#include "installer/deploy/deploy.h"
#include "installer/deploy/recover_cluster.h"
#include "installer/deploy/restore_guests.h"
#include "installer/system/identity.h"

#include <string.h>

enum { ATTEMPTS = 40, PAUSE = 15, SECONDS = 60 }; /* ten minutes for a server that does not answer */

static enum rf_probe restore_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_deploy *deploy = arg;
    (void)env;
    (void)err;
    return *deploy->identity ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static bool tell(void *data, unsigned attempt, const char *why, unsigned pause)
{
    const struct rf_step_env *env = data;
    rf_emit_message(env->events, RF_WAITING, "for the node's identity backup: %s (attempt %u of %u, next in %u s)", why,
                    attempt, (unsigned)ATTEMPTS, pause);
    return true;
}

static int fetch(struct rf_step_env *env, const rf_profile *profile, char **ret_body, size_t *ret_size, rf_error **err)
{
    const struct rf_fetch request = {.url = profile->node.restore.url,
                                     .max = RF_IDENTITY_MAX,
                                     .seconds = SECONDS,
                                     .attempts = ATTEMPTS,
                                     .pause_max = PAUSE,
                                     .waiting = tell,
                                     .data = env};
    char found[RF_SHA256_HEX];
    if (rf_fetch(&request, ret_body, ret_size, err) < 0)
        return -1;
    rf_sha256(*ret_body, *ret_size, found);
    if (strcmp(found, profile->node.restore.sha256) == 0)
        return 0;
    return rf_fail(err, RF_BAD_PROFILE, "node.restore.sha256: the file's checksum is %s, but the profile specifies %s",
                   found, profile->node.restore.sha256);
}

static int read_key(const rf_deploy *deploy, char **ret_key, bool *ret_has_ticket, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_REGION_FILE, deploy->medium);
    rf_autoregion struct rf_region region = {0};
    if (rf_region_read(path, &region, err) < 0)
        return -1;
    if (!region.state_key)
        return rf_fail(err, RF_BAD_PROFILE,
                       "node.restore: the installation medium has no decryption key; add one with `richtfest image "
                       "customize --state-key FILE`, or remove node.restore to create a new identity");
    *ret_has_ticket = region.ticket != NULL;
    *ret_key = RF_STEAL(region.state_key);
    return 0;
}

/* The key by standard input, so that no file has it. */
static int open_identity(rf_runner *runner, const char *body, size_t size, const char *key, const rf_deploy *deploy,
                         rf_error **err)
{
    rf_autotemporary char *file = rf_format("%s.identity.age", deploy->target);
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv = RF_ARGV("age", "--decrypt", "--identity", "-", file),
                                       .input = key,
                                       .input_size = strlen(key),
                                       .secret = true};
    if (rf_write_file(file, body, size, 0600, err) < 0 || rf_run(runner, &command, &result, err) < 0)
        return -1;
    int parsed = rf_identity_parse_for(result.out, deploy->profile, deploy->identity, err);
    explicit_bzero(result.out, result.out_size);
    return parsed;
}

/* A ticket on the medium means that the cluster is still there. */
static int prepare(struct rf_step_env *env, const rf_deploy *deploy, const char *key, bool has_ticket, rf_error **err)
{
    const rf_profile *profile = deploy->profile;
    const char *owner = rf_json_string(*deploy->identity, "node");
    if (strcmp(owner, profile->node.id) != 0)
        rf_step_note(env, "the export is that of %s, so this node gets the cluster's keys and new host keys", owner);
    if (profile->cluster.id && !has_ticket)
        rf_recover_prepare(profile, key, *deploy->identity);
    if (profile->cluster.id && (has_ticket || !rf_recover_founds(profile)))
        return 0;
    return rf_restore_guests_verify(env, deploy, err);
}

static int restore_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_deploy *deploy = arg;
    rf_autosecret char *key = NULL;
    rf_autofree char *body = NULL;
    size_t size;
    bool has_ticket = false;
    if (read_key(deploy, &key, &has_ticket, err) < 0)
        return -1;
    if (fetch(env, deploy->profile, &body, &size, err) < 0 ||
        open_identity(env->runner, body, size, key, deploy, err) < 0 || prepare(env, deploy, key, has_ticket, err) < 0)
        return rf_wrap(err, "node.restore failed; nothing was written to this machine's disks");
    return 0;
}

const struct rf_step_ops rf_step_restore = {.name = "restore", .probe = restore_probe, .apply = restore_apply};
