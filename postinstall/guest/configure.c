/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Telling a guest what has changed. */
#include "postinstall/guest/configure.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/guest/programs.h"
#include "postinstall/guest/stack.h"
#include "postinstall/health/condition_record.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/health/health.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/model/description.h"
#include "postinstall/model/mail.h"
#include "postinstall/model/record.h"
#include "postinstall/model/restoring.h"
#include "postinstall/secrets/ca.h"
#include "postinstall/secrets/guest_tls.h"
#include "postinstall/secrets/secret.h"

#include <errno.h>
#include <string.h>

enum {
    BACK_SECONDS = 60, /* for putting programs back: work of a moment, where the guest answers at all */
};

void rf_configure_digest(const struct rf_node_guest *guest, char ret_hex[RF_SHA256_HEX])
{
    rf_autojson json_t *description = rf_description_with_stack(guest);
    rf_autofree char *text = rf_json_text(description);
    rf_sha256(text, strlen(text), ret_hex);
}

static json_t *digests_of(const struct rf_node_guest *guest, const char *digest, const char *programs)
{
    char kept[RF_SHA256_HEX];
    rf_secret_kept_digest(guest, kept);
    return json_pack("{s:s,s:s,s:s}", "digest", digest, "kept", kept, "programs", programs);
}

static int record_configured(const struct rf_node_guest *guest, const char *digest, const char *programs,
                             rf_error **err)
{
    rf_autojson json_t *json = digests_of(guest, digest, programs);
    return rf_record_save(rf_guest_record(guest, RF_REC_CONFIGURED), json, err);
}

int rf_configure_seeded(const struct rf_node_guest *guest, rf_error **err)
{
    char digest[RF_SHA256_HEX], programs[RF_SHA256_HEX];
    rf_configure_digest(guest, digest);
    rf_programs_digest(guest, programs); /* its image has them: both are of one medium */
    rf_autojson json_t *json = digests_of(guest, digest, programs);
    json_object_set_new(json, "revision", json_integer(rf_configure_seed_revision(guest)));
    return rf_record_save(rf_guest_record(guest, RF_REC_SEEDED), json, err);
}

bool rf_configure_seed_outdated(const struct rf_node_guest *guest)
{
    char digest[RF_SHA256_HEX];
    rf_autofree char *seeded = rf_record_string(rf_guest_record(guest, RF_REC_SEEDED), "digest");
    if (!seeded || !json_array_size(guest->recipe->configure))
        return false;
    rf_configure_digest(guest, digest);
    return strcmp(seeded, digest) != 0;
}

unsigned rf_configure_seed_revision(const struct rf_node_guest *guest)
{
    rf_autojson json_t *seeded = rf_record_load(rf_guest_record(guest, RF_REC_SEEDED));
    return (unsigned)rf_json_integer(seeded, "revision", 0) + rf_configure_seed_outdated(guest);
}

/* The profile may have changed while the guest came up: it knows what its seed said. */
int rf_configure_settled(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *digest = rf_record_string(rf_guest_record(guest, RF_REC_SEEDED), "digest"),
                     *programs = rf_record_string(rf_guest_record(guest, RF_REC_SEEDED), "programs");
    return record_configured(guest, digest ? digest : "", programs ? programs : "", err);
}

/* Does it know the passwords that are kept for its probes? */
static bool knows_kept(const struct rf_node_guest *guest)
{
    char kept[RF_SHA256_HEX];
    rf_autofree char *known = rf_record_string(rf_guest_record(guest, RF_REC_CONFIGURED), "kept");
    rf_secret_kept_digest(guest, kept);
    return known && strcmp(known, kept) == 0;
}

bool rf_configure_programs(const struct rf_node_guest *guest, const char *known)
{
    char wanted[RF_SHA256_HEX];
    rf_programs_digest(guest, wanted);
    return !*wanted || (known && strcmp(known, wanted) == 0);
}

/* Have those failed in it as often as they are tried? */
static bool refused(const struct rf_node_guest *guest)
{
    rf_autofree char *programs = rf_programs_refused(guest->node->root, guest->asked->name);
    return programs && rf_configure_programs(guest, programs);
}

/* Does it know all that it can be told? */
static bool is_told(const struct rf_node_guest *guest)
{
    rf_autofree char *known = rf_record_string(rf_guest_record(guest, RF_REC_CONFIGURED), "digest"),
                     *certificate = rf_guest_certificate(guest),
                     *programs = rf_record_string(rf_guest_record(guest, RF_REC_CONFIGURED), "programs");
    rf_autojson json_t *pending = rf_secret_pending(guest);
    char digest[RF_SHA256_HEX];
    rf_configure_digest(guest, digest);
    return known && strcmp(known, digest) == 0 && !pending && knows_kept(guest) &&
           (rf_configure_programs(guest, programs) || refused(guest)) && rf_guest_certificate_good(guest, certificate);
}

bool rf_configure_postponed(const struct rf_node_guest *guest)
{
    rf_autofree char *known = rf_record_string(rf_guest_record(guest, RF_REC_CONFIGURED), "digest"),
                     *programs = rf_record_string(rf_guest_record(guest, RF_REC_CONFIGURED), "programs");
    char digest[RF_SHA256_HEX];
    if (!known || !rf_guest_restoring(guest))
        return false;
    rf_configure_digest(guest, digest);
    return strcmp(known, digest) != 0 || !rf_configure_programs(guest, programs);
}

bool rf_configure_owed(const struct rf_node_guest *guest)
{
    return json_array_size(guest->recipe->configure) && rf_guest_settled(guest) && !rf_secret_seeding(guest) &&
           !is_told(guest) && !rf_configure_postponed(guest);
}

static enum rf_probe configure_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    return is_told(arg) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* The document, with a new key and certificate where the guest's own no longer does; *ret_certificate is NULL where it does. */
static int document_of(const struct rf_node_guest *guest, char **ret_document, char **ret_certificate, rf_error **err)
{
    rf_autofree char *authority = rf_ca_certificate(guest->node), *certificate = rf_guest_certificate(guest);
    rf_autosecret char *key = NULL;
    rf_autojson json_t *description = rf_description_with_stack(guest), *loaded = rf_secret_load(guest);
    rf_autojson json_t *secrets = loaded ? json_incref(loaded) : json_object();
    if (!rf_guest_certificate_good(guest, certificate)) {
        free(RF_STEAL(certificate));
        if (rf_guest_certificate_issue(guest, &key, &certificate, err) < 0)
            return -1;
        json_object_set_new(secrets, RF_SECRET_TLS_KEY, json_string(key));
        *ret_certificate = rf_strdup(certificate);
    }
    rf_description_add(description, authority, certificate, secrets);
    *ret_document = json_dumps(description, JSON_COMPACT);
    return 0;
}

/* While a change is under way, the guest has neither its former description nor its former programs for certain: after
 * a failure the profile may be reverted, and after a kill the node may boot its former root. */
static int forget(const struct rf_node_guest *guest, const char *key, rf_error **err)
{
    rf_autojson json_t *known = rf_record_load(rf_guest_record(guest, RF_REC_CONFIGURED));
    if (!known)
        return 0;
    json_object_set_new(known, key, json_string(""));
    return rf_record_save(rf_guest_record(guest, RF_REC_CONFIGURED), known, err);
}

/* What the guest is told, and by whom. */
struct telling {
    struct rf_step_env *env;
    const struct rf_node_guest *guest;
    rf_agent *agent;
    const char *document;
    unsigned seconds;
};

static int tell(const struct telling *telling, rf_error **err)
{
    rf_guest_progress(telling->env, "running the recipe's configure script");
    return rf_guest_exec(telling->env, telling->agent, telling->guest->recipe->configure, telling->document,
                         telling->seconds, err);
}

/* `why` newer programs have failed. Where the former ones fail, too, it is not for the programs: the next run begins anew. */
static int tell_by_former(const struct telling *telling, const rf_error *why, rf_error **err)
{
    rf_autofree char *first = rf_error_text(why);
    const unsigned seconds = telling->seconds < BACK_SECONDS ? telling->seconds : BACK_SECONDS;
    if (rf_programs_back(telling->env, telling->guest, telling->agent, seconds, err) < 0 || tell(telling, err) < 0)
        return rf_wrap(err, "%s; the retry with the previous programs also failed", first);
    return 0;
}

/* *ret_why: it was told by its former programs, because the newer ones have failed; else NULL. */
static int tell_by_newer(const struct telling *telling, rf_error **ret_why, rf_error **err)
{
    if (forget(telling->guest, "programs", err) < 0)
        return -1;
    if (rf_programs_bring(telling->env, telling->guest, telling->agent, telling->seconds, ret_why) < 0 ||
        tell(telling, ret_why) < 0)
        return tell_by_former(telling, *ret_why, err);
    return rf_programs_keep(telling->env, telling->guest, telling->agent, telling->seconds, err);
}

/* All else is done. */
static int say_refused(const struct rf_node_guest *guest, const rf_error *why, rf_error **err)
{
    bool again;
    rf_autofree char *words = rf_error_text(why), *path = rf_record_path(rf_guest_record(guest, RF_REC_REFUSED));
    if (rf_programs_refuse(guest, why, &again, err) < 0 || (!again && rf_snapshot_spent(guest, "configure", err) < 0))
        return -1;
    rf_autofree char *next = again ? rf_strdup("the next run retries the new programs")
                                   : rf_format("the new programs are not retried: fix the cause in the guest, then run "
                                               "'sudo rm %s' and 'sudo richtfest apply --node'",
                                               path);
    return rf_fail(
        err, RF_FAILED,
        "%s was reconfigured with its previous programs because the new programs of recipe '%s' failed (%s); %s",
        guest->asked->name, guest->recipe->name, words, next);
}

/* In this order: a kill before the end only makes the guest be told once more. */
static int note_told(const struct rf_node_guest *guest, const char *certificate, const char *digest,
                     const char *programs, rf_error **err)
{
    if (certificate && rf_guest_certificate_keep(guest, certificate, err) < 0)
        return -1;
    if (record_configured(guest, digest, programs ? programs : "", err) < 0)
        return -1;
    return rf_secret_remove(guest, err);
}

int rf_configure_run(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, rf_error **err)
{
    rf_autosecret char *document = NULL;
    rf_autoerror rf_error *why = NULL;
    rf_autofree char *certificate = NULL,
                     *former = rf_record_string(rf_guest_record(guest, RF_REC_CONFIGURED), "programs");
    char digest[RF_SHA256_HEX], programs[RF_SHA256_HEX];
    const bool newer = !rf_configure_programs(guest, former) && !refused(guest);
    rf_configure_digest(guest, digest);
    rf_programs_digest(guest, programs);
    rf_autofree char *known = rf_record_string(rf_guest_record(guest, RF_REC_CONFIGURED), "digest");
    if (document_of(guest, &document, &certificate, err) < 0 ||
        (known && strcmp(known, digest) != 0 && forget(guest, "digest", err) < 0))
        return -1;
    const struct telling telling = {env, guest, agent, document,
                                    rf_guest_patience(guest, guest->recipe->health_seconds)};
    if ((newer ? tell_by_newer(&telling, &why, err) : tell(&telling, err)) < 0)
        return rf_wrap(err, "cannot reconfigure %s", guest->asked->name);
    if (note_told(guest, certificate, digest, newer && !why ? programs : former, err) < 0)
        return -1;
    if (why)
        return say_refused(guest, why, err);
    return newer ? rf_programs_taken(guest, err) : 0;
}

static int configure_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    char digest[RF_SHA256_HEX], programs[RF_SHA256_HEX];
    rf_configure_digest(guest, digest);
    rf_programs_digest(guest, programs);
    rf_autofree char *change = rf_format("%s%s", digest, programs);
    if (rf_snapshot_once(env, guest, "configure", change, err) < 0 || rf_configure_run(env, guest, agent, err) < 0)
        return -1;
    return rf_snapshot_spent(guest, "configure", err);
}

static int configure_verify(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    if (configure_probe(env, arg, err) != RF_PROBE_DONE)
        return rf_fail(err, RF_FAILED, "verification failed: %s was reconfigured, but the change is not recorded",
                       guest->asked->name);
    if (rf_guest_sends_mail(guest)) /* a wrong password shows at once, not at the hourly check */
        rf_condition_check(guest, agent, true, time(NULL));
    return rf_health_wait(env, guest, agent, err);
}

const struct rf_step_ops rf_step_guest_configure = {"configure", configure_probe, configure_apply, configure_verify};
