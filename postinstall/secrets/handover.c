/* SPDX-License-Identifier: GPL-3.0-or-later */
/* age, by standard input and output. */
#include "postinstall/secrets/handover.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "base/tools/age.h"
#include "postinstall/model/record.h"
#include "postinstall/secrets/secret.h"

#include <libgen.h>
#include <string.h>
#include <sys/stat.h>

void rf_handover_check(const rf_profile *profile, rf_problems *problems)
{
    rf_autofree char *keys = rf_profile_recipients(profile, NULL);
    if (!keys)
        rf_profile_problem(
            profile, problems, "node.admins",
            "no admin has a key that passwords can be encrypted to; add an ssh-ed25519 or ssh-rsa key to "
            "`recipient_keys` (age does not support ecdsa or hardware-backed sk- keys)");
}

int rf_handover_encrypt(rf_runner *runner, const rf_node_model *model, const char *recipients, const char *secret,
                        char **ret_armored, rf_error **err)
{
    rf_autofree char *directory = rf_node_path(model, "%s", RF_RUN_DIR);
    if (!recipients)
        return rf_fail(err, RF_BAD_PROFILE, "no admin has an ssh-ed25519 or ssh-rsa key to encrypt passwords to");
    return rf_age_encrypt(runner, directory, recipients, secret, ret_armored, err);
}

int rf_handover_deliver(struct rf_step_env *env, const char *path, const char *kind, const char *name,
                        const char *armored, rf_error **err)
{
    rf_autofree char *directory = rf_strdup(path);
    rf_autofree char *message = rf_format("the password for %s %s, encrypted with age, is in %s; read it "
                                          "with: age -d -i YOUR-PRIVATE-KEY FILE",
                                          kind, name, path);
    rf_autojson json_t *extra = json_pack("{s:{s:s,s:s}}", "handover", kind, name, "age", armored);
    if (rf_make_dirs(dirname(directory), 0700, err) < 0)
        return -1;
    rf_emit(env->events, &(struct rf_event){.step = env->step ? env->step->id : NULL,
                                            .title = env->step ? env->step->title : NULL,
                                            .state = RF_PROGRESS,
                                            .seconds = rf_now() - env->started,
                                            .message = message,
                                            .extra = extra});
    return rf_write_file(path, armored, strlen(armored), 0600, err);
}

/* The keys of those that people get, as one text; NULL where nothing is pending for them. */
static char *pending_keys(const struct rf_node_guest *guest, const json_t *pending)
{
    char *text = NULL;
    size_t count;
    struct rf_secret *secrets = rf_secret_list(guest, &count);
    for (size_t i = 0; i < count; i++)
        if (secrets[i].title && json_object_get(pending, secrets[i].key))
            rf_append(&text, "%s\n", secrets[i].key);
    rf_secrets_free(secrets, count);
    return text;
}

/* Passwords that come later (of a new account) get a file of their own: the first one stays readable. So do those of an account that comes back,
 * whose keys are the same; but nothing of a password may be in a name. NULL: nothing is pending. */
static char *handover_path(const struct rf_node_guest *guest)
{
    char hex[RF_SHA256_HEX];
    struct stat generated;
    const char *name = guest->asked->name;
    rf_autofree char *file = rf_record_path(rf_guest_record(guest, RF_REC_SECRETS));
    rf_autojson json_t *pending = rf_secret_pending(guest);
    rf_autofree char *keys = pending_keys(guest, pending);
    if (!rf_guest_settled(guest))
        return rf_node_path(guest->node, "%s/%s.age", RF_STATE_HANDOVER, name);
    if (!keys || stat(file, &generated) < 0)
        return NULL;
    rf_append(&keys, "%lld.%09ld", (long long)generated.st_mtim.tv_sec, generated.st_mtim.tv_nsec);
    rf_sha256(keys, strlen(keys), hex);
    return rf_node_path(guest->node, "%s/%s.%.8s.age", RF_STATE_HANDOVER, name, hex);
}

static enum rf_probe handover_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    rf_autofree char *path = handover_path(arg);
    return !path || rf_exists(path) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* What the admins read after decryption. */
static char *guest_text(const struct rf_node_guest *guest, const json_t *pending)
{
    char *text = rf_format("guest: %s (%s)\nnode: %s\naddress: %s\n", guest->fqdn, guest->recipe->title,
                           guest->node->profile->node.hostname, guest->address);
    size_t count;
    struct rf_secret *secrets = rf_secret_list(guest, &count);
    if (guest->published)
        rf_append(&text, "web: https://%s/\n", guest->published);
    for (size_t i = 0; i < count; i++) {
        const char *value = rf_json_string(pending, secrets[i].key);
        if (secrets[i].title && value)
            rf_append(&text, "%s: %s\n", secrets[i].title, value);
    }
    rf_secrets_free(secrets, count);
    return text;
}

static int handover_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autojson json_t *pending = rf_secret_pending(guest);
    rf_autosecret char *text = guest_text(guest, pending);
    rf_autofree char *recipients = rf_profile_recipients(guest->node->profile, NULL);
    rf_autofree char *path = handover_path(guest), *armored = NULL;
    if (!pending || !path)
        return rf_fail(err, RF_FAILED, "the passwords of %s are no longer stored on this node", guest->asked->name);
    if (rf_handover_encrypt(env->runner, guest->node, recipients, text, &armored, err) < 0)
        return -1;
    return rf_handover_deliver(env, path, "guest", guest->asked->name, armored, err);
}

const struct rf_step_ops rf_step_handover = {"handover", handover_probe, handover_apply, NULL};
