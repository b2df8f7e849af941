/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Steps: LUKS2 on the data array, and on a node its keys. */
#include "base/core/ident.h"
#include "base/core/memory.h"
#include "raid/disk/foreign.h"
#include "raid/disk/lost.h"
#include "raid/volume/encryption.h"
#include "raid/volume/key.h"
#include "raid/volume/luks.h"
#include "raid/volume/steps.h"

#include <string.h>

#define RECOVERY "the recovery key (`richtfest secrets show storage/data`)"

enum { ATTEMPTS = 8, PAUSE = 15 };

static enum rf_probe probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    rf_autoluks struct rf_luks_state state = {0};
    if (rf_luks_look(arg, &state, err) < 0)
        return RF_PROBE_ERROR;
    return state.content == RF_LUKS_COMPLETE && state.open ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* A wrong thumbprint looks as a server that is away does, and as a network that only comes up. */
static int try_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_layout_encryption *encryption = arg;
    const unsigned attempts = encryption->unlock == RF_UNLOCK_TANG ? ATTEMPTS : 1;
    for (unsigned attempt = 1; attempt < attempts; attempt++) {
        rf_autoerror rf_error *why = NULL;
        if (rf_keys_try(env, encryption, &why) == 0)
            return 0;
        rf_autofree char *text = rf_error_text(why);
        rf_emit_message(env->events, RF_WAITING, "for the Tang server: %s (attempt %u of %u, next in %u s)", text,
                        attempt, attempts, (unsigned)PAUSE);
        sleep(PAUSE);
    }
    if (rf_keys_try(env, encryption, err) == 0)
        return 0;
    return rf_wrap(err, "storage.encryption; nothing was written to this machine's disks");
}

const struct rf_step_ops rf_step_try_keys = {.name = "try keys", .apply = try_apply};

/* The first key is this run's alone, and gone when the others are there. The label comes last. */
static int make(struct rf_step_env *env, const struct rf_layout_encryption *encryption, bool open, rf_error **err)
{
    rf_autosecret char *key = rf_password(RF_KEY_LENGTH);
    if (open && rf_luks_close(env, encryption, err) < 0)
        return -1;
    if (rf_luks_format(env, encryption, key, err) < 0 || rf_luks_open(env, encryption, key, err) < 0 ||
        rf_keys_renew(env, encryption, err) < 0 || rf_luks_remove_slot(env, encryption, "0", err) < 0)
        return -1;
    return rf_luks_label(env, encryption, RF_LUKS_NEW, err);
}

static int refuse_lost(const struct rf_layout_encryption *encryption, const struct rf_luks_state *state, rf_error **err)
{
    rf_autofree char *what = rf_format("%sits LUKS2 header (UUID %s)",
                                       state->content == RF_LUKS_INTERRUPTED ? "the label of " : "", encryption->uuid);
    return rf_fail_lost(err, encryption->array, what);
}

/* Where no node runs that could unlock it. With the options of raid/volume/luks.c, for what the installation does with it later. */
static char *by_hand(const struct rf_layout_encryption *encryption)
{
    return rf_format("`cryptsetup open --allow-discards --disable-keyring %s %s` asks for " RECOVERY "; then try again",
                     encryption->array, encryption->name);
}

/* Without its key an interrupted installation's array is as good as blank: no node has run on it. */
static int reopen(struct rf_step_env *env, const struct rf_layout_encryption *encryption,
                  const struct rf_luks_state *state, rf_error **err)
{
    rf_error *why = NULL;
    if (rf_keys_open(env, encryption, &why) == 0)
        return 0;
    const enum rf_code code = rf_error_code(why);
    rf_autofree char *text = rf_error_text(why);
    rf_error_free(why);
    if (!encryption->committed && !state->used)
        return make(env, encryption, false, err);
    rf_autofree char *hand = by_hand(encryption);
    return rf_fail(
        err, code,
        "%s is encrypted, holds this node's data, and cannot be unlocked here (%s); nothing was written to it. Boot "
        "the node from its own disks and run `richtfest unlock` there, or unlock it in this system's shell: %s",
        encryption->array, text, hand);
}

static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_layout_encryption *encryption = arg;
    rf_autoluks struct rf_luks_state state = {0};
    if (rf_luks_look(encryption, &state, err) < 0)
        return -1;
    if (state.content == RF_LUKS_STRANGE)
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s holds %s, which encrypting would destroy; it was not written. Remove `storage.encryption`, "
                       "or wipe all of this node's disks (" RF_FOREIGN_EMPTY ") and try again",
                       encryption->array, state.strange);
    if (state.content == RF_LUKS_COMPLETE)
        return state.open ? 0 : reopen(env, encryption, &state, err);
    if (encryption->committed)
        return refuse_lost(encryption, &state, err);
    return make(env, encryption, state.open, err);
}

const struct rf_step_ops rf_step_encryption = {.name = "encryption", .probe = probe, .apply = apply};

static int refuse_locked(const struct rf_layout_encryption *encryption, rf_error **err)
{
    if (rf_luks_is_open("", encryption))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "%s, which holds the guests' disks, is encrypted and locked; see `richtfest status` for the cause, "
                   "and run `richtfest unlock` with " RECOVERY,
                   encryption->array);
}

static enum rf_probe keys_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    bool good = false;
    if (!rf_luks_is_open("", arg))
        return RF_PROBE_TODO;
    if (rf_keys_look(env, arg, &good, err) < 0)
        return RF_PROBE_ERROR;
    return good ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int keys_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    if (refuse_locked(arg, err) < 0)
        return -1;
    if (rf_keys_renew(env, arg, err) == 0)
        return 0;
    return rf_wrap(err, "the storage is unlocked, but the next boot would require the recovery key");
}

const struct rf_step_ops rf_step_keys = {.name = "keys", .probe = keys_probe, .apply = keys_apply};

int rf_encryption_open(struct rf_step_env *env, const struct rf_layout_encryption *encryption, const char *key,
                       rf_error **err)
{
    if (rf_luks_is_open("", encryption))
        return 0;
    if (!key)
        return rf_keys_open(env, encryption, err);
    return rf_luks_open(env, encryption, key, err);
}

int rf_encryption_open_live(struct rf_step_env *env, const struct rf_layout_encryption *encryption, rf_error **err)
{
    rf_error *why = NULL;
    if (rf_encryption_open(env, encryption, NULL, &why) == 0)
        return 0;
    const enum rf_code code = rf_error_code(why);
    rf_autofree char *text = rf_error_text(why), *hand = by_hand(encryption);
    rf_error_free(why);
    return rf_fail(err, code, "%s is encrypted and cannot be unlocked here (%s); nothing was written to it. %s",
                   encryption->array, text, hand);
}

int rf_encryption_use(struct rf_step_env *env, const struct rf_layout_encryption *encryption, rf_error **err)
{
    rf_autoluks struct rf_luks_state state = {0};
    if (rf_luks_look(encryption, &state, err) < 0)
        return -1;
    return state.used ? 0 : rf_luks_label(env, encryption, RF_LUKS_USED, err);
}
