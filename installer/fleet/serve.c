/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/serve.h"

#include "base/core/file.h"
#include "base/core/lock.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "image/medium/signers.h"
#include "installer/fleet/job.h"
#include "installer/run/actor.h"
#include "installer/run/audit.h"
#include "postinstall/model/pool_room.h"

#include <errno.h>
#include <string.h>
#include <sys/statvfs.h>

enum { CHUNK = 1 << 20 };

/* *ret_key is the fingerprint of the key that has signed. */
static int verify(const rf_profile *profile, const char *user, const struct rf_fleet_envelope *envelope, char **ret_key,
                  rf_error **err)
{
    for (size_t i = 0; i < profile->node.admins_count; i++) {
        const struct rf_admin *admin = &profile->node.admins[i];
        if (!admin->name || strcmp(admin->name, user) != 0)
            continue;
        rf_autofree char *signers = rf_signers_of_keys(admin->ssh_keys, admin->ssh_keys_count);
        return rf_signers_verify_as(&rf_signed_request, signers, envelope->list, strlen(envelope->list),
                                    envelope->signature, ret_key, err);
    }
    return rf_fail(err, RF_BAD_MACHINE, "%s is not an admin in this node's profile", user);
}

static int prepare_upload(const struct rf_fleet_request *request, const char *path, rf_error **err)
{
    rf_autofree char *directory = rf_format("%.*s", (int)(strrchr(path, '/') - path), path);
    struct statvfs space;
    if (request->action->payload == RF_PAYLOAD_ISO &&
        (!rf_is_mounted(RF_POOL_DIR) || statvfs(RF_POOL_DIR, &space) < 0 ||
         space.f_bavail * space.f_frsize <
             (uint64_t)request->size + rf_pool_kept_free(space.f_blocks * space.f_frsize)))
        return rf_fail(err, RF_BAD_MACHINE, RF_POOL_DIR " is not mounted or has no space for the ISO");
    return rf_make_dirs(directory, 0700, err);
}

static int receive(const struct rf_fleet_request *request, const char *path, rf_error **err)
{
    if (prepare_upload(request, path, err) < 0)
        return -1;
    rf_autofile FILE *file = fopen(path, "we");
    rf_autofree char *chunk = rf_alloc(CHUNK);
    char digest[RF_SHA256_HEX];
    size_t left = (size_t)request->size, got;
    while (file && (got = fread(chunk, 1, left < CHUNK ? left : CHUNK, stdin)) && fwrite(chunk, 1, got, file) == got)
        left -= got;
    if (!file || fflush(file) != 0 || ferror(file))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", path);
    if (rf_sha256_file(path, digest, NULL, NULL, err) < 0)
        return -1;
    return strcmp(digest, request->payload) == 0
               ? 0
               : rf_fail(err, RF_BAD_MACHINE, "the payload is incomplete or was changed after it was signed");
}

/* One typing error in a shared file must not lock the sender out. `plan` and `apply` report all other problems. */
static int check_profile(const char *path, const char *user, const struct rf_fleet_envelope *envelope, rf_error **err)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *next = NULL;
    if (rf_profile_load(path, &next, &ignored, err) < 0)
        return -1;
    if (!next || !next->node.admins_count || verify(next, user, envelope, NULL, NULL) == 0)
        return 0;
    return rf_fail(
        err, RF_BAD_MACHINE,
        "the profile would lock you out: it lacks the key of %s that signed this request; apply it with a key "
        "that stays",
        user);
}

static int start_once(const struct rf_fleet_request *request, const char *user,
                      const struct rf_fleet_envelope *envelope, const json_t *actor, rf_error **err)
{
    rf_autofree char *name = rf_format(RF_RUN_DIR "/actors/%s.lock", request->action->reads ? "read" : request->id);
    rf_autolock struct rf_lock lock = {0};
    if (rf_make_dirs(RF_RUN_DIR "/actors", 0700, err) < 0 ||
        rf_lock_take(name, "richtfest fleet serve", NULL, NULL, &lock, NULL, err) < 0)
        return -1;
    if (rf_fleet_job_known(request))
        return 0;
    rf_autotemporary char *payload = rf_fleet_job_payload(request);
    rf_autofree char *message =
        rf_format("fleet %s%s%s", request->action->name, *request->payload ? " with SHA-256 " : "", request->payload);
    if ((request->action->payload != RF_PAYLOAD_NONE && receive(request, payload, err) < 0) ||
        (request->action->payload == RF_PAYLOAD_PROFILE && check_profile(payload, user, envelope, err) < 0))
        return -1;
    rf_audit_record(actor, "fleet", message);
    if (!request->action->reads && rf_fleet_job_start(request, actor, err) < 0)
        return -1;
    free(RF_STEAL(payload));
    return 0;
}

static int admit(const rf_profile *profile, const char *user, struct rf_fleet_request *ret_request, rf_error **err)
{
    rf_autoenvelope struct rf_fleet_envelope envelope = {0};
    rf_autojson json_t *actor = rf_actor();
    rf_autofree char *key = NULL;
    if (!profile->access.fleet)
        return rf_fail(err, RF_BAD_MACHINE, "this node's profile lacks `access.fleet: true`");
    if (rf_fleet_envelope_read(stdin, &envelope, err) < 0 || verify(profile, user, &envelope, &key, err) < 0 ||
        rf_fleet_envelope_open(&envelope, profile->node.id, time(NULL), ret_request, err) < 0)
        return -1;
    json_object_update_new(actor, json_pack("{s:s,s:s}", "admin", user, "key", key));
    return start_once(ret_request, user, &envelope, actor, err);
}

int rf_fleet_serve(const rf_profile *profile, const char *user, rf_error **err)
{
    rf_autoerror rf_error *refusal = NULL;
    struct rf_fleet_request request;
    if (admit(profile, user, &request, &refusal) == 0)
        return request.action->reads ? rf_fleet_job_read(&request, err) : rf_fleet_job_follow(&request, err);
    rf_autofree char *why = rf_error_text(refusal), *message = rf_format("refused a fleet request: %s", why);
    rf_audit_record(NULL, "fleet-refused", message);
    return rf_fail(err, rf_error_code(refusal), "%s", why);
}
